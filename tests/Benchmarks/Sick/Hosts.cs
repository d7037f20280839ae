using System.Net;
using System.Net.Sockets;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Sick;

/// <summary>A server in a network namespace of its own. Its clients are in there too, so no network fault lies between them.</summary>
internal sealed class Host : IOnMachine
{
    public const int HttpPort = 8080;

    public Host(string name, Machine machine)
    {
        (Name, Machine) = (name, machine);
        var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, token) => ConnectAsync(HttpPort, token) };
        Http = new HttpClient(handler) { BaseAddress = new Uri($"http://127.0.0.1:{HttpPort}") };
    }

    public string Name { get; }

    public Machine Machine { get; }

    public HttpClient Http { get; }

    public ServerProcess Server { get; set; } = null!;

    public SlowDisk? Disk { get; set; }

    public ValueTask<Stream> ConnectAsync(int port, CancellationToken token) =>
        Machine.Namespace.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), token);
}

/// <summary>The servers of a store, joined by a router that leads nowhere else.</summary>
internal abstract class Hosts : IAsyncDisposable
{
    protected Hosts(string prefix, int size, DirectoryInfo data)
    {
        Data = data;
        All = [.. Enumerable.Range(1, size).Select(number => new Host($"{prefix}-{number}", Router.AddMachine()))];
    }

    public Router Router { get; } = new();

    public Host[] All { get; }

    /// <summary>How long all servers get requests before the first trial.</summary>
    public abstract TimeSpan WarmUp { get; }

    public abstract RequestKind[] Kinds { get; }

    protected DirectoryInfo Data { get; }

    protected abstract string ReadyPath { get; }

    public async Task StartAsync(CancellationToken token)
    {
        foreach (var host in All) host.Server = Start(host);
        foreach (var host in All) await AwaitAsync(host, token);
        await FillAsync(token);
    }

    public async Task RestartAsync(Host host, CancellationToken token)
    {
        await StopAsync(host);
        host.Server = Start(host);
        await AwaitAsync(host, token);
    }

    /// <summary>The server that gets the next ailment.</summary>
    public abstract Task<Host> ChooseAsync(CancellationToken token);

    /// <summary>Whom a server calls sick.</summary>
    public virtual Task<NodeCondition[]> AskAsync(Host host, CancellationToken token) => Task.FromResult<NodeCondition[]>([]);

    /// <summary>Compares what is stored with what was acknowledged, while no load runs. Null if the store is not checked.</summary>
    public virtual Task<Damage?> CheckAsync(CancellationToken token) => Task.FromResult<Damage?>(null);

    public virtual async ValueTask DisposeAsync()
    {
        foreach (var host in All)
        {
            await StopAsync(host);
            host.Http.Dispose();
            host.Disk?.Dispose();
        }

        Router.Dispose();
    }

    protected abstract string[] CommandOf(Host host);

    protected abstract Task FillAsync(CancellationToken token);

    protected string DirectoryOf(Host host) => Path.Combine(Data.FullName, host.Name);

    private static async Task StopAsync(Host host)
    {
        if (host.Server is { } server) await server.DisposeAsync();
        host.Server = null!;
    }

    private ServerProcess Start(Host host) => ServerProcess.Start(
        $"{DirectoryOf(host)}.{DateTime.UtcNow:HHmmss}.log", ["nsenter", $"--net={host.Machine.Namespace.Path}", .. CommandOf(host)]);

    private async Task AwaitAsync(Host host, CancellationToken token)
    {
        await host.Server.AwaitAsync(IsReadyAsync, token);

        async Task<bool> IsReadyAsync()
        {
            try
            {
                using var answer = await host.Http.GetAsync(ReadyPath, token);
                return answer.IsSuccessStatusCode;
            }
            catch (HttpRequestException exception) when (exception.InnerException is SocketException or IOException)
            {
                return false;
            }
        }
    }
}
