// --port N         the HTTP port. A silo also takes --silo-port and --gateway-port, or the next two.
// --service NAME   the service id and the cluster id.
// --kv URLS        the store.
// --client true    an Orleans client instead of a silo.
// --postgres TEXT  streams go through Orleans' ADO.NET provider, with this connection string.
// --streams false  no stream provider.
// --ledger FILE    what the consumers have had, shared by all processes.
using System.Net;
using Npgsql;
using Orleans.Configuration;
using OrleansKv.OrleansHost;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddSimpleConsole(static console => console.SingleLine = true);
var settings = builder.Configuration;
var port = settings.GetValue<int>("port");
builder.Services.Configure<ClusterOptions>(cluster => cluster.ServiceId = cluster.ClusterId = settings["service"] ?? "host");
builder.Services.AddSingleton(_ => new Ledger(settings["ledger"]!)).AddSingleton<StreamLoad>().AddSingleton<JournalLoad>();
if (settings.GetValue<bool>("client"))
{
    builder.UseOrleansClient(client => client.UseOrleansKv(settings["kv"]).AddOrleansKvStreams(StreamLoad.Provider));
}
else
{
    builder.UseOrleans(silo =>
    {
        silo.UseOrleansKv(settings["kv"]).AddOrleansKvJournalAsDefault();
        silo.ConfigureEndpoints(IPAddress.Loopback, settings.GetValue("silo-port", port + 1), settings.GetValue("gateway-port", port + 2));
        if (settings["postgres"] is { } postgres)
        {
            silo.AddOrleansKvGrainStorage("PubSubStore", static storage => storage.Client = "Orleans");
            silo.AddAdoNetStreams(StreamLoad.Provider, (AdoNetStreamOptions ado) =>
                (ado.Invariant, ado.DataSource) = ("Npgsql", NpgsqlDataSource.Create(postgres)));
        }
        else if (settings.GetValue("streams", true))
        {
            silo.AddOrleansKvStreams(StreamLoad.Provider);
        }
    });
}

var app = builder.Build();
app.MapGet("/silos", static async (IGrainFactory grains) => (await grains.GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true)).Count);
app.MapPost("/send", static (int events, StreamLoad load) => load.SendAsync(events));
app.MapPost("/measure", static (int senders, double seconds, int pauseMs, StreamLoad load) =>
    load.MeasureAsync(senders, TimeSpan.FromSeconds(seconds), TimeSpan.FromMilliseconds(pauseMs)));
app.MapPost("/journal", static (int events, double seconds, JournalLoad load) => load.MeasureAsync(events, TimeSpan.FromSeconds(seconds)));
app.Run($"http://127.0.0.1:{port}");
