using OpenTelemetry;
using OrleansKv.Client;

var builder = WebApplication.CreateBuilder(args);
builder.AddOrleansKvClient("kv");
builder.Services.AddOpenTelemetry().WithTracing().WithMetrics().UseOtlpExporter();

var app = builder.Build();

// The AppHost has waited for the cluster, so it can be used at once.
var kv = app.Services.GetRequiredService<IKvClient>();
await kv.UpdateBucketAsync("visits", b => b with { Conflict = KvConflict.Merge, Type = KvDataType.Counter });

app.MapPost("/visits/{page}", (string page) => kv.IncrementAndGetAsync("visits", page));
app.MapHealthChecks("/health");
app.Run();
