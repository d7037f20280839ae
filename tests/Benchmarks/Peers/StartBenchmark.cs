using System.CommandLine;
using System.Diagnostics;
using OrleansKv.Commands;
using OrleansKv.Commands.Processes;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>
/// What a newcomer sees of the packed tool: how soon three new nodes take writes and reach their speed, how long a command takes, and what
/// idle nodes cost. Two tools take turns, so that a machine that slows down slows both.
/// </summary>
internal static class StartBenchmark
{
    private const int Connections = 64, Rounds = 3, Commands = 15;

    private static readonly TimeSpan FirstSeconds = TimeSpan.FromSeconds(10), WarmUp = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(3), IdleTime = TimeSpan.FromSeconds(10);

    public static async Task<int> RunAsync(string[] args)
    {
        var before = Symbols.Value<FileInfo>("--before", "FILE", "A package to compare with.").AcceptExistingOnly();
        var command = new RootCommand("The first write, the warm-up, one command, and idle nodes.") { before };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync((data, token) => CompareAsync(parsed.GetValue(before), data, token)));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private static async Task<int> CompareAsync(FileInfo? before, DirectoryInfo data, CancellationToken token)
    {
        await using var now = new Side("now", (await PeersBenchmark.UnpackAsync(data, token)).Tool, data, token);
        await using var earlier = before is null
            ? null
            : new Side("before", await PeersBenchmark.UnpackAsync(before.FullName, data.CreateSubdirectory("package"), token), data, token);
        Side[] sides = earlier is null ? [now] : [now, earlier];
        Console.WriteLine($"start: three nodes on {Environment.ProcessorCount} cores, {Connections} connections. Figures are medians.\n");
        Console.WriteLine($"| | {string.Join(" | ", sides.Select(static side => side.Name))} |");

        var firstWrite = await RowAsync("to the first write, s", Rounds, static side => side.StartColdAsync());
        var early = Row("puts/s in the first 10 s", [.. sides.Select(static side => side.EarlyRates)]);
        foreach (var side in sides) await side.StartWarmAsync();
        var warm = await RowAsync("puts/s when warm", (2 * Rounds) + 1, static side => side.PutAsync(RoundTime));
        var get = await RowAsync("kv get, ms", Commands, static side => side.TimeGetAsync());
        // Compaction and repair follow the load for a while, so idle nodes are new ones.
        foreach (var side in sides) await side.StartAsync();
        await Task.Delay(3 * IdleTime, token);
        var idle = await RowAsync("idle, % of a core", Rounds, static side => side.IdleAsync());

        Console.WriteLine();
        Target.Judge("s to the first write", firstWrite[0], 4, isLeast: false);
        Target.Judge("the first 10 s, of the warm rate", early[0] / warm[0], 0.6, isLeast: true);
        if (earlier is not null)
        {
            Target.Judge("the warm rate, of that before", warm[0] / warm[1], 0.9, isLeast: true);
            Target.Judge("kv get, of the time before", get[0] / get[1], 0.33, isLeast: false);
            Target.Judge("idle, of the cost before", idle[0] / idle[1], 0.5, isLeast: false);
        }

        Console.WriteLine($"failed puts: {string.Join(", ", sides.Select(static side => $"{side.Name} {side.Errors}"))}");
        return now.Errors == 0 ? 0 : 1;

        async Task<double[]> RowAsync(string name, int rounds, Func<Side, Task<double>> measure)
        {
            var figures = Array.ConvertAll(sides, static _ => new List<double>());
            for (var round = 0; round < rounds; round++)
                foreach (var (side, own) in sides.Zip(figures)) own.Add(await measure(side));
            return Row(name, figures);
        }
    }

    private static double[] Row(string name, List<double>[] figures)
    {
        var medians = Array.ConvertAll(figures, static own => own.Order().ElementAt(own.Count / 2));
        Console.WriteLine($"| {name} | {string.Join(" | ", medians.Select(static median => $"{median:N1}"))} |");
        return medians;
    }

    private sealed class Side(string name, string tool, DirectoryInfo data, CancellationToken token) : IAsyncDisposable
    {
        private KvNodes? _nodes;
        private int _count;

        public string Name => name;

        public List<double> EarlyRates { get; } = [];

        public long Errors { get; private set; }

        private Uri Url => _nodes!.Urls.First();

        /// <summary>Replaces its nodes by new, empty ones. Returns the seconds until all are ready, and a write has succeeded.</summary>
        public async Task<double> StartAsync()
        {
            await DisposeAsync();
            _nodes = new KvNodes(data.CreateSubdirectory($"{name}-{++_count}"), tool);
            using var http = Peer.NewHttp();
            var watch = Stopwatch.StartNew();
            await _nodes.StartAsync(token);
            await _nodes.Servers[0].AwaitAsync(WritesAsync, token);
            return watch.Elapsed.TotalSeconds;

            async Task<bool> WritesAsync()
            {
                using var value = new StringContent("value");
                using var answer = await http.PutAsync(new Uri(Url, "v1/buckets/first/keys/key"), value, token);
                return answer.IsSuccessStatusCode;
            }
        }

        /// <summary>The nodes end afterwards: they may still compile, which would slow the other side.</summary>
        public async Task<double> StartColdAsync()
        {
            var seconds = await StartAsync();
            EarlyRates.Add(await PutAsync(FirstSeconds));
            await DisposeAsync();
            return seconds;
        }

        public async Task StartWarmAsync()
        {
            await StartAsync();
            await PutAsync(WarmUp);
        }

        public async Task<double> PutAsync(TimeSpan time)
        {
            var report = await _nodes!.PutAsync($"new-{++_count}", Workload.ValueBytes, Connections, time).WaitAsync(token);
            Errors += report.Errors;
            return report.Rate;
        }

        public async Task<double> TimeGetAsync()
        {
            var watch = Stopwatch.StartNew();
            var (code, said) = await Programs.RunAsync(Programs.Piped("dotnet", tool, "get", "first", "key", "--url", $"{Url}"), token);
            return code == 0 ? watch.Elapsed.TotalMilliseconds : throw new InvalidOperationException($"kv get failed: {said}");
        }

        public async Task<double> IdleAsync()
        {
            var used = _nodes!.ProcessorTime;
            await Task.Delay(IdleTime, token);
            return 100 * ((_nodes.ProcessorTime - used) / IdleTime);
        }

        public async ValueTask DisposeAsync()
        {
            if (_nodes is not null) await _nodes.DisposeAsync();
            _nodes = null;
        }
    }
}
