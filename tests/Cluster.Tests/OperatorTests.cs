using System.Diagnostics;
using System.Text.RegularExpressions;
using OrleansKv.Tool.Drill;
using Xunit.Abstractions;

namespace OrleansKv.Cluster;

/// <summary>What operators do to the processes, and what happens to them, under the load of <c>kv drill</c> at the front door.</summary>
[Collection(ProcessCollection.Name)]
[Trait("Part", "slow")]
public partial class OperatorTests(ProcessCluster cluster, ITestOutputHelper output) : IAsyncLifetime
{
    /// <summary>A request without an answer after so long is an error: longer than any of the cluster's own time-outs.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    private readonly DrillSettings _settings = new();

    /// <summary>Each step: what is done to a process, and for how long the load runs on.</summary>
    private static readonly (string Action, string Process, int Seconds)[] Steps =
    [
        ("kill", "node-5", 10), ("restart", "node-5", 10),
        ("freeze", "node-4", 20), ("thaw", "node-4", 10),
        ("stop", "node-3", 10), ("restart", "node-3", 10),
        ("kill", "postgres", 60), ("restart", "postgres", 10),
        ("add", "node-6", 10), ("remove", "node-6", 10),
        .. Enumerable.Range(1, ProcessCluster.Nodes).Select(static node => ("restart", $"node-{node}", 5)),
    ];

    /// <summary>
    /// What tells an operator of that: a node is down (1402), or was taken for it (1405); a coordinator does not answer (5013). One that
    /// was frozen says so (86528487).
    /// </summary>
    protected virtual string[] Needed => ["1402", "1405", "5013", "86528487"];

    public Task InitializeAsync() => cluster.AwaitWholeAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task No_failure_and_no_change_costs_a_client_an_error_or_a_write_and_no_warning_is_needless()
    {
        using var http = new HttpClient(new SocketsHttpHandler { MaxConnectionsPerServer = _settings.Connections }) { BaseAddress = cluster.FrontDoor, Timeout = RequestTimeout };
        var logs = Logs().ToDictionary(static log => log.Name, static log => log.Lines.Length);
        var load = new DrillLoad(http, _settings);
        var running = load.RunAsync(CancellationToken.None);
        var errors = new List<string>();
        try
        {
            foreach (var (action, process, seconds) in Steps.Where(step => step.Process != "postgres" || cluster.RunsDatabase).ToArray())
            {
                var figures = load.Figures = new StepFigures($"{action} {process}");
                await load.Disturbances.RunAsync(() => cluster.DoAsync(action, process));
                // With a database the others have declared it dead: it ends itself, and is started again.
                if (action == "thaw") await cluster.AwaitWholeAsync();
                var watch = Stopwatch.StartNew();
                await ProcessCluster.EventuallyAsync($"{seconds} s have passed", () => Task.FromResult(watch.Elapsed.TotalSeconds > seconds));
                output.WriteLine(DrillText.Line(figures));
                errors.AddRange(DrillText.Errors(figures).Select(error => $"{figures.Name}: {error}"));
            }
        }
        finally
        {
            load.Stop();
            await running;
        }

        Assert.True(errors.Count == 0, string.Join('\n', errors));
        var reading = new StepFigures("reading back");
        var readBack = new ReadBack(new KvConnection(http), reading);
        await readBack.RunAsync(load.Keys, CancellationToken.None);
        Assert.Empty(DrillText.Errors(reading));
        Assert.Empty(readBack.Wrong);
        var needless = Logs().SelectMany(log => log.Lines.Skip(logs.GetValueOrDefault(log.Name)).Select(line => $"{log.Name}: {line}")).Where(IsNeedless).ToArray();
        Assert.True(needless.Length == 0, string.Join('\n', needless));
    }

    /// <summary>The warnings and errors of all processes, each with its message.</summary>
    private IEnumerable<(string Name, string[] Lines)> Logs() =>
        Directory.EnumerateFiles(cluster.Data, "*.log").Select(static path => (Path.GetFileName(path), Trouble().Matches(File.ReadAllText(path)).Select(static match => match.Value).ToArray()));

    private bool IsNeedless(string warning) => !Needed.Any(needed => warning.Contains($"[{needed}]", StringComparison.Ordinal));

    /// <summary>A warning or an error, and the line with its message.</summary>
    [GeneratedRegex(@"^[0-9:.]+ (warn|fail|crit): .*\n.*", RegexOptions.Multiline)]
    private static partial Regex Trouble();
}
