// Starts a cluster, and a web application that counts visits in it:
//   ./kv pack
//   dotnet run --project samples/AspireSample/AppHost
//   curl -X POST http://localhost:5090/visits/home
var builder = DistributedApplication.CreateBuilder(args);

var kv = builder.AddOrleansKv("kv").WithDataDirectory("../data");
builder.AddProject<Projects.Web>("web").WithReference(kv).WaitFor(kv);

builder.Build().Run();
