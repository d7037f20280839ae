using System.Net;
using OrleansKv.Infra;
using OrleansKv.Infra.Docker;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>The real control plane, with stand-ins for the workers. It enforces no network policy and no limits.</summary>
internal sealed class StandInCluster : ICluster
{
    private readonly ControlPlane _plane = new();
    private readonly Dictionary<string, Image> _images = [];
    private readonly PeriodicTimer _ticks = new(TimeSpan.FromMilliseconds(250));
    private readonly SemaphoreSlim _turn = new(1);
    private readonly Kubelet[] _workers;
    private readonly Machine _client;

    private StandInCluster()
    {
        _workers = [.. from zone in "abc" from i in "12" select new Kubelet(_plane, _images, $"worker-{zone}{i}", $"zone-{zone}")];
        _client = _plane.AddMachine();
        AddImages("latest", RepositoryFiles.PathOf("artifacts/bin"));
    }

    public KubeApi Api => _plane.Api;

    public string Image => "orleanskv/silo:latest";

    public Task Failure { get; private set; } = Task.CompletedTask;

    public static async Task<StandInCluster> StartAsync()
    {
        var cluster = new StandInCluster();
        await cluster._plane.AwaitReadyAsync();
        await Volumes.CreateDefaultClassAsync(cluster.Api);
        foreach (var worker in cluster._workers) await worker.RegisterAsync();
        cluster._plane.StartControllers(cluster._workers[0].Name);
        cluster.Failure = Task.Run(cluster.RunAsync);
        return cluster;
    }

    /// <param name="tag">The images' tag.</param>
    /// <param name="programs">The folder with the outputs of the projects.</param>
    public void AddImages(string tag, string programs)
    {
        foreach (var (name, project, file) in new[] { ("silo", "Silo", "Silo"), ("client-api", "Client.Api", "ClientApi") })
        {
            // Each release has its own, with the settings that its programs know.
            var dockerfile = Dockerfile.Load(Path.GetFullPath($"{programs}/../../infra/docker/{file}.Dockerfile"));
            _images[$"orleanskv/{name}:{tag}"] = new($"{programs}/{project}/release", dockerfile);
        }
    }

    public ValueTask<Stream> ConnectAsync(IPEndPoint to, CancellationToken cancellationToken) =>
        _client.Namespace.ConnectAsync(to, cancellationToken);

    public Task LoseZoneAsync(string zone) =>
        InTurnAsync(() => Task.WhenAll(_workers.Where(worker => worker.Zone == zone).Select(static worker => worker.PowerOffAsync())));

    public Task RestoreZoneAsync(string zone) =>
        InTurnAsync(() => Task.WhenAll(_workers.Where(worker => worker.Zone == zone).Select(static worker => worker.PowerOnAsync())));

    public Task<string> LogsAsync() =>
        new ChildProgram("sh", "-c", "tail -n 100 logs/* 2>&1 || true") { Directory = _plane.Folder }.SucceedAsync();

    public async ValueTask DisposeAsync()
    {
        _ticks.Dispose();
        try
        {
            await Failure;
        }
        finally
        {
            using (_plane) await Task.WhenAll(_workers.Select(static worker => worker.PowerOffAsync()));
        }
    }

    private async Task RunAsync()
    {
        while (await _ticks.WaitForNextTickAsync()) await InTurnAsync(SyncAsync);
    }

    private async Task SyncAsync()
    {
        _plane.ThrowIfEnded();
        await Volumes.ProvisionAsync(Api, _plane.Folder);
        var (pods, names) = (await Api.ListAsync("/api/v1/pods"), await Names.ReadAsync(Api));
        foreach (var worker in _workers) await worker.SyncAsync(pods, names);
    }

    private async Task InTurnAsync(Func<Task> work)
    {
        await _turn.WaitAsync();
        try
        {
            await work();
        }
        finally
        {
            _turn.Release();
        }
    }
}
