// Two silos whose only database is OrleansKv. Start a store with `./kv cluster up --nodes 3`, and each silo in a terminal of its own:
//   dotnet run --project samples/OrleansSample -c Release -- --port 5100
//   dotnet run --project samples/OrleansSample -c Release --no-build -- --port 5200
//   curl -X POST http://127.0.0.1:5100/pages/home
//   curl http://127.0.0.1:5200/pages/home
//   curl http://127.0.0.1:5200/pages/home/history
// Another store: --ConnectionStrings:kv URL,URL
using System.Net;
using OrleansKv.Samples.Silos;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Microsoft.Hosting", LogLevel.Information);
var port = builder.Configuration.GetValue("port", 5100);
builder.UseOrleans(silo =>
{
    silo.UseOrleansKv(builder.Configuration.GetConnectionString("kv") ?? "http://127.0.0.1:8080");
    silo.AddOrleansKvStreams(History.Provider);
    silo.AddOrleansKvJournalAsDefault();
    silo.ConfigureEndpoints(IPAddress.Loopback, siloPort: port + 1, gatewayPort: port + 2);
    // Orleans' minimum of a minute is too long to watch.
    silo.Configure<ReminderOptions>(options => options.MinimumReminderPeriod = Page.Period);
});

var app = builder.Build();
app.MapPost("/pages/{name}", (string name, IGrainFactory grains) => grains.GetGrain<IPage>(name).VisitAsync());
app.MapGet("/pages/{name}", (string name, IGrainFactory grains) => grains.GetGrain<IPage>(name).ReadAsync());
app.MapGet("/pages/{name}/history", (string name, IGrainFactory grains) => grains.GetGrain<IHistory>(name).LastTenAsync());
app.MapGet("/silos", async (IGrainFactory grains) =>
    (await grains.GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true)).Keys.Select(silo => $"{silo.Endpoint}"));
app.Run($"http://127.0.0.1:{port}");
