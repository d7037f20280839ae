using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Serve;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Seeds;

/// <summary>Nodes as <c>serve</c> sets them up, in the test's process. Each place has its own ports and data directory.</summary>
internal sealed class SeedNodes : IAsyncDisposable
{
    private readonly DataDirectory _data = new();
    private readonly ConcurrentDictionary<int, WebApplication> _running = new();

    public NodePorts[] Ports { get; } = NodePorts.Find(4);

    public RecordingLogger Log { get; } = new();

    public string Directory => _data.Info.FullName;

    public string SeedAt(int place) => $"--Kv:Clustering:Seeds=localhost:{Ports[place].Silo}";

    public T Service<T>(int place) where T : notnull => _running[place].Services.GetRequiredService<T>();

    public async Task StartAsync(int place, string name, params string[] settings)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Configuration.AddOrleansLogLevels();
        builder.Configuration.AddCommandLine(
        [
            $"--Kv:Node:Name={name}", "--Kv:Members=a,b,c", $"--Kv:Store:Directory={Directory}/{place}",
            $"--Kv:Node:SiloPort={Ports[place].Silo}", $"--Kv:Node:GatewayPort={Ports[place].Gateway}", .. settings,
        ]);
        builder.Logging.ClearProviders().AddProvider(Log);
        var read = ServeConfiguration.Read(builder.Configuration);
        ServeProtection.Add(builder, read);
        ServeSilo.Add(builder, read, null, null, static (_, reason) => Assert.Fail(reason));
        var node = builder.Build();
        try
        {
            await node.StartAsync();
            _running[place] = node;
        }
        catch
        {
            await node.Services.GetRequiredService<ISiloLifecycleSubject>().OnStop(CancellationToken.None);
            throw;
        }
    }

    /// <summary>A stop that is not in order tells nobody.</summary>
    public async Task StopAsync(int place, bool isInOrder)
    {
        _running.Remove(place, out var node);
        await using (node) await node!.StopAsync(new CancellationToken(canceled: !isInOrder));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var place in _running.Keys.ToArray()) await StopAsync(place, isInOrder: true);
        _data.Dispose();
    }
}
