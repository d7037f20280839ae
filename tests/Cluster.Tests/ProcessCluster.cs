using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using OrleansKv.Infra;

namespace OrleansKv.Cluster;

/// <summary>
/// Five silos and a front door, each a process, started and ended by <c>kv cluster</c>. Tests that share it leave all
/// processes running.
/// </summary>
public partial class ProcessCluster : IAsyncLifetime
{
    public const int Nodes = 5;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("orleanskv-cluster-");
    private int _port;
    private int _gatewayPort;
    private string[] _up = [];

    /// <summary>The outputs of an earlier release, while its programs are those that are started.</summary>
    public string? Released { get; set; }

    /// <summary>The administrator's key in the settings of all nodes; null for an open cluster.</summary>
    public string? Key { get; init; }

    /// <summary>The limit of each process' heap; null for none.</summary>
    public long? HeapBytes { get; init; }

    /// <summary>The options of <c>up</c> that say how the processes find each other. Without any, a new cluster uses seeds.</summary>
    public string[] Clustering { get; set; } = [];

    /// <summary>Whether a PostgreSQL of the cluster's own runs.</summary>
    public bool RunsDatabase => File.Exists(Path.Combine(Data, "postgres", "data", "postmaster.pid"));

    public int Size { get; init; } = Nodes;

    public Uri FrontDoor => UrlOf(0);

    /// <summary>How long it took until all processes were ready.</summary>
    public TimeSpan StartTime { get; private set; }

    /// <summary>Where the nodes keep their data.</summary>
    public string Data => _data.FullName;

    /// <summary>Where a node listens; they are numbered from 1.</summary>
    public Uri UrlOf(int node) => new($"http://127.0.0.1:{_port + node}");

    /// <summary>A node's gateway, for Orleans clients.</summary>
    public string GatewayOf(int node) => $"127.0.0.1:{Text(_gatewayPort + node - 1)}";

    public async Task InitializeAsync()
    {
        // PostgreSQL, run by another user where this is root, must get to its own directory.
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(_data.FullName, (UnixFileMode)Convert.ToInt32("755", 8));
        // With room for nodes that are added.
        (_port, _gatewayPort) = (TestPorts.Free(3 * Nodes), TestPorts.Free(3 * Nodes));
        _up =
        [
            "up", "--detach", "--nodes", Text(Size), "--port", Text(_port), "--silo-port", Text(TestPorts.Free(3 * Nodes)),
            "--gateway-port", Text(_gatewayPort),
        ];
        var watch = Stopwatch.StartNew();
        await RunAsync([.. _up, .. Clustering]);
        StartTime = watch.Elapsed;
    }

    /// <summary>Stops everything, and starts it again at the same ports.</summary>
    public async Task StopAndStartAsync()
    {
        await RunAsync("stop");
        await RunAsync([.. _up, .. Clustering]);
    }

    public async Task DisposeAsync()
    {
        await RunAsync("stop");
        _data.Delete(recursive: true);
    }

    /// <summary>Does something to a process: add, remove, kill, restart, freeze, thaw or stop.</summary>
    public Task DoAsync(string action, string process) => RunAsync(action, process);

    /// <summary>Gives all nodes a variable from their next restart on; null removes it.</summary>
    public void Configure(string variable, string? value)
    {
        foreach (var file in Directory.GetFiles(Data, "node-*.env"))
        {
            var others = File.ReadAllLines(file).Where(line => !line.StartsWith($"{variable}=", StringComparison.Ordinal));
            File.WriteAllLines(file, value is null ? others : others.Append($"{variable}={value}"));
        }
    }

    /// <summary>What a command that starts no process says; it may fail.</summary>
    public Task<(int Code, string Output, string Error)> AskAsync(params string[] arguments) => Command(arguments).RunAsync();

    /// <summary>Runs a command of the nodes' program against a front door, and returns what it said.</summary>
    public static Task<string> CommandAsync(Uri at, params string[] arguments) =>
        new ChildProgram(["dotnet", Program("Silo", "OrleansKv.Silo"), .. arguments, "--port", Text(at.Port)]).SucceedAsync();

    /// <summary>Waits until a node says that it is ready, and returns how long that took.</summary>
    public async Task<TimeSpan> AwaitReadyAsync(int node)
    {
        using var http = new HttpClient { BaseAddress = UrlOf(node), Timeout = TimeSpan.FromSeconds(2) };
        var watch = Stopwatch.StartNew();
        await EventuallyAsync($"node-{node} is ready", async () => await StatusAsync(http) == HttpStatusCode.OK);
        return watch.Elapsed;
    }

    /// <summary>Waits until every node is ready, and sees every other one alive.</summary>
    public async Task AwaitWholeAsync()
    {
        for (var node = 1; node <= Size; node++)
        {
            await AwaitReadyAsync(node);
            using var http = new HttpClient { BaseAddress = UrlOf(node) };
            if (Key is not null) http.DefaultRequestHeaders.Authorization = new("Bearer", Key);
            await EventuallyAsync($"node-{node} sees all others alive",
                async () => AliveMembers().Match(await http.GetStringAsync("/metrics")).Groups[1].Value == Text(Size));
        }
    }

    /// <summary>Looks again and again until it holds.</summary>
    public static async Task EventuallyAsync(string what, Func<Task<bool>> holds)
    {
        using var look = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        var watch = Stopwatch.StartNew();
        while (!await holds())
        {
            if (watch.Elapsed > Patience) throw new TimeoutException($"Not within {Patience}: {what}.");
            await look.WaitForNextTickAsync();
        }
    }

    internal static async Task<HttpStatusCode?> StatusAsync(HttpClient http)
    {
        try
        {
            using var answer = await http.GetAsync("/health/ready");
            return answer.StatusCode;
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }

    internal ChildProgram Command(string[] arguments) => new(["dotnet", Program("Tool", "kv"), "cluster", .. arguments, "--data", Data])
    {
        Environment =
        {
            ["KV_COMMAND"] = "./kv",
            ["Kv__Access__AdminKey"] = Key,
            ["KV_READY_SECONDS"] = Text((int)Patience.TotalSeconds),
            ["DOTNET_GCHeapHardLimit"] = HeapBytes?.ToString("x", CultureInfo.InvariantCulture),
            ["KV_SILO"] = Program("Silo", "OrleansKv.Silo", Released),
            ["KV_CLIENT_API"] = Program("Client.Api", "OrleansKv.Client.Api", Released),
        },
    };

    private async Task RunAsync(params string[] arguments)
    {
        using var process = Command(arguments).Start();
        // A process that stays keeps the pipes open: what was said before the command ended is all that counts.
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        // The command gives up by itself when a process is not ready in time, and then leaves none behind.
        await process.WaitForExitAsync();
        if (process.ExitCode != 0) throw new InvalidOperationException($"kv cluster {string.Join(' ', arguments)} ended with {process.ExitCode}: {await output} {await error}");
    }

    /// <summary>The directory of the solution.</summary>
    public static string Root => RepositoryFiles.Root;

    /// <summary>A program of an earlier release, the published one, or else the one among the outputs of the same configuration.</summary>
    internal static string Program(string project, string name, string? released = null)
    {
        if (released is not null) return Path.Combine(released, project, "release", $"{name}.dll");
        if (project is "Tool" or "Silo" or "Client.Api" && Environment.GetEnvironmentVariable("KV_TEST_PROGRAMS") is { } published)
            return Path.Combine(published, $"{name}.dll");
        var own = new DirectoryInfo(AppContext.BaseDirectory);
        return Path.Combine(own.Parent!.Parent!.FullName, project, own.Name, $"{name}.dll");
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    [GeneratedRegex("""^kv_members\{(?=[^}]*kv_membership_status="alive")[^}]*\} (\S+)""", RegexOptions.Multiline)]
    private static partial Regex AliveMembers();
}
