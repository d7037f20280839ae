using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.TestingHost;
using OrleansKv.Client;
using OrleansKv.Client.Api.Fakes;

namespace OrleansKv.GrainStorage.Applications;

/// <summary>The silos and the client of an application. Its clusters share a service id, and all that a test observes.</summary>
internal sealed class OrleansApp(string connectionString) : IAsyncDisposable
{
    private readonly List<InProcessTestCluster> _clusters = [];

    public string Service { get; } = Guid.NewGuid().ToString("N");

    public RecordingLogger Log { get; } = new();

    public Network Network { get; } = new();

    public Observations Seen { get; } = new();

    public Dictionary<string, string?> Settings { get; } = [];

    public IEnumerable<string> Warnings =>
        Log.Entries.Where(static entry => entry.Level >= LogLevel.Warning).Select(static entry => entry.Message);

    public bool HasLogged(int id) => Log.Entries.Any(entry => entry.Event.Id == id);

    public async Task<InProcessTestCluster> StartAsync(Action<ISiloBuilder> silo, Action<IClientBuilder>? client = null, short silos = 1)
    {
        var builder = new InProcessTestClusterBuilder(silos);
        (builder.Options.ServiceId, builder.Options.ConfigureFileLogging) = (Service, false);
        builder.ConfigureHost(host =>
        {
            host.Configuration.AddInMemoryCollection(Settings);
            host.Logging.AddProvider(Log).AddFilter(static (category, level) =>
                level >= LogLevel.Warning && category?.StartsWith("Orleans.Runtime.", StringComparison.Ordinal) != true);
            host.Services.AddSingleton(Seen).AddOrleansKvHttp(options => options with
            {
                ConnectionString = connectionString,
                CreateHttpHandler = Network.CreateHandler,
                MaxRetries = 2,
                RetryDelay = TimeSpan.FromMilliseconds(1),
            });
        });
        builder.ConfigureSilo((_, each) => silo(each.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 1_000)));
        builder.ConfigureClient(each => client?.Invoke(each));
        _clusters.Add(builder.Build());
        await _clusters[^1].DeployAsync();
        return _clusters[^1];
    }

    public async Task StopAsync(InProcessTestCluster cluster)
    {
        _clusters.Remove(cluster);
        await cluster.StopAllSilosAsync();
        await cluster.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        Network.OnAnswer = Network.OnRequest = null;
        foreach (var cluster in _clusters.ToList()) await StopAsync(cluster);
    }
}

/// <summary>What an application's grains tell a test, and what it tells them.</summary>
public sealed class Observations
{
    private readonly ConcurrentDictionary<string, ConcurrentQueue<object>> _lists = new();

    /// <summary>Runs before a consumer takes an event.</summary>
    public Func<object, Task> BeforeEvent { get; set; } = static _ => Task.CompletedTask;

    public void Add(string list, object item) => _lists.GetOrAdd(list, static _ => []).Enqueue(item);

    public List<T> Of<T>(string list) => [.. _lists.GetValueOrDefault(list, []).OfType<T>()];

    public void Clear() => _lists.Clear();
}

/// <summary>The way to the store. An exception in a hook breaks the connection.</summary>
internal sealed class Network
{
    private int _requests;

    public Func<HttpRequestMessage, Task>? OnRequest { get; set; }

    public Func<HttpRequestMessage, Task>? OnAnswer { get; set; }

    public int Requests => Volatile.Read(ref _requests);

    public static Task Break() => throw new HttpRequestException("The connection broke.");

    public static bool IsAppend(HttpRequestMessage request) =>
        request.Method == HttpMethod.Post && request.RequestUri!.AbsolutePath.Contains("/partitions/", StringComparison.Ordinal);

    public HttpMessageHandler CreateHandler() => new Handler(this);

    private sealed class Handler(Network network) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref network._requests);
            if (network.OnRequest is { } before) await before(request);
            var answer = await base.SendAsync(request, cancellationToken);
            if (network.OnAnswer is { } after) await after(request);
            return answer;
        }
    }
}
