using System.Collections.Concurrent;
using System.Diagnostics;

namespace OrleansKv.Cluster.Restarts;

/// <summary>One of three <c>kv serve</c> with default settings and a Redis port. The index after theirs is a front door.</summary>
internal sealed class ServedNode(int index, int firstPort, string data) : IAsyncDisposable
{
    public const int Count = 3, Ports = 4 * (Count + 1);

    private Process? _process;
    private volatile int _phase;

    public string Name => index < Count ? $"node-{index + 1}" : "front-door";

    public HttpClient Http { get; } = new() { BaseAddress = new($"http://127.0.0.1:{firstPort + (4 * index)}") };

    /// <inheritdoc cref="ProcessCluster.Released"/>
    public string? Released { get; set; }

    /// <summary>More variables for the next start.</summary>
    public Dictionary<string, string> Settings { get; } = [];

    /// <summary>Flags for the next start.</summary>
    public string[] Arguments { get; set; } = [];

    public string Store => Path.Combine(data, Name);

    public int ProcessId => _process!.Id;

    public int RedisPort => Http.BaseAddress!.Port + 1;

    /// <summary>Rises when the node is ready, and when it is told to stop. So it is odd while every request must be answered.</summary>
    public int Phase => _phase;

    /// <summary>The lines that all its processes have written.</summary>
    public ConcurrentQueue<string> Log { get; } = [];

    public async Task StartAsync()
    {
        Launch();
        await ProcessCluster.EventuallyAsync($"{Name} is ready", async () =>
        {
            if (_process!.HasExited) Assert.Fail(string.Join('\n', Log));
            return await ProcessCluster.StatusAsync(Http) == System.Net.HttpStatusCode.OK;
        });
        _phase++;
    }

    /// <summary>Starts the process, and does not wait for it.</summary>
    public void Launch()
    {
        _process?.Dispose();
        _process = Program().Start();
        _process.OutputDataReceived += Note;
        _process.ErrorDataReceived += Note;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();

        void Note(object sender, DataReceivedEventArgs line) => Log.Enqueue($"{Name}: {line.Data}");
    }

    public async Task StopAsync()
    {
        _phase++;
        await new ChildProgram("sh", "-c", $"kill {_process!.Id}").SucceedAsync();
        await _process.WaitForExitAsync();
        Assert.Equal(0, _process.ExitCode);
    }

    public async Task KillAsync()
    {
        _phase++;
        _process!.Kill();
        await _process.WaitForExitAsync();
    }

    /// <summary>Starts a process that must refuse to run, and returns its reason.</summary>
    public async Task<string> FailToStartAsync()
    {
        var (code, _, error) = await Program().RunAsync();
        Assert.Equal(1, code);
        return error;
    }

    public async ValueTask DisposeAsync()
    {
        using var process = _process;
        Http.Dispose();
        if (process is null) return;
        process.Kill();
        await process.WaitForExitAsync();
    }

    private ChildProgram Program()
    {
        var program = index < Count
            ? Node()
            : new ChildProgram("dotnet", ProcessCluster.Program("Client.Api", "OrleansKv.Client.Api", Released));
        program.Environment["Kv__Clustering__Seeds"] =
            string.Join(',', Enumerable.Range(0, Count).Select(node => $"127.0.0.1:{firstPort + (4 * node) + 2}"));
        program.Environment["ASPNETCORE_URLS"] = $"{Http.BaseAddress}";
        return program.With(Settings);
    }

    private ChildProgram Node() => new([
        "dotnet", Released is null ? ProcessCluster.Program("Tool", "kv") : ProcessCluster.Program("Silo", "OrleansKv.Silo", Released),
        "serve", .. Arguments])
    {
        Timeout = Eventually.Patience,
        Environment =
        {
            ["Kv__Members"] = "node-1,node-2,node-3",
            ["Kv__Node__Name"] = Name,
            ["Kv__Redis__Port"] = $"{RedisPort}",
            ["Kv__Node__SiloPort"] = $"{RedisPort + 1}",
            ["Kv__Node__GatewayPort"] = $"{RedisPort + 2}",
            ["Kv__Store__Directory"] = Store,
        },
    };
}
