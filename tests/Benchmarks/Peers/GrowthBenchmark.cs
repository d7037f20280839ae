namespace OrleansKv.Benchmarks.Peers;

/// <summary>
/// What requests cost, and how much memory the nodes take, with few keys and with many; and the memory after a restart. The two clusters
/// take turns, so that a machine that slows down slows both.
/// </summary>
internal static class GrowthBenchmark
{
    private const int Connections = 64;
    private const int ValueBytes = 100;
    private const int Rounds = 9;
    private const double MostCost = 1.15;
    private const double MostMemory = 1.3;
    private static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(1);

    public static Task<int> RunAsync() => PeersBenchmark.RunAsync(async (data, cancellationToken) =>
    {
        Console.WriteLine($"growth: three nodes as processes, n=3, synced logs, {ValueBytes}-byte values, {Connections} connections");
        Console.WriteLine();
        await using var many = new Cluster(data.CreateSubdirectory("many"), 1_000_000, cancellationToken);
        await using var few = new Cluster(data.CreateSubdirectory("few"), 100_000, cancellationToken);
        await many.FillAsync();
        await few.FillAsync();
        for (var round = 0; round < Rounds; round++)
            foreach (var cluster in new[] { few, many }) await cluster.MeasureAsync(round);

        Console.WriteLine("| keys | GET CPU µs | PUT CPU µs | memory MB | bytes a key and replica | start s | memory after it MB | errors |");
        Console.WriteLine("|---:|---:|---:|---:|---:|---:|---:|---:|");
        var memory = Math.Max(await few.RestartAsync(), await many.RestartAsync());
        var cost = Math.Max(Median(many.Gets.Zip(few.Gets, Ratio)), Median(many.Puts.Zip(few.Puts, Ratio)));
        Console.WriteLine();
        Console.WriteLine(FormattableString.Invariant($"CPU a request grows by {cost:0.00}; target: at most {MostCost:0.00}."));
        Console.WriteLine(FormattableString.Invariant(
            $"Memory after filling is {memory:0.00} of that after a restart; target: at most {MostMemory:0.0}."));
        return cost <= MostCost && memory <= MostMemory && few.Errors + many.Errors == 0 ? 0 : 1;
    });

    private static double Ratio(double one, double other) => one / other;

    private static double Median(IEnumerable<double> ofRounds) => ofRounds.Order().ElementAt(Rounds / 2);

    private sealed class Cluster(DirectoryInfo data, int keys, CancellationToken cancellationToken) : IAsyncDisposable
    {
        private const string Bucket = "growth";
        private KvNodes? _nodes;
        private double _empty;
        private double _filled;

        /// <summary>Microseconds of processor time for a read, in each round.</summary>
        public List<double> Gets { get; } = [];

        /// <summary>The same for a write of a new key.</summary>
        public List<double> Puts { get; } = [];

        public long Errors { get; private set; }

        private KvNodes Nodes => _nodes ?? throw new InvalidOperationException("The nodes have not been started.");

        private double Megabytes => Nodes.Servers.Sum(static server => server.MemoryBytes) / 1e6;

        private double Microseconds => Nodes.Servers.Sum(static server => server.ProcessorTime.TotalMicroseconds);

        public async Task FillAsync()
        {
            _nodes = await KvNodes.StartAsync(data, cancellationToken);
            _empty = Megabytes;
            await CostAsync(() => Nodes.PutAsync(Bucket, 0, ValueBytes, Connections, Timeout.InfiniteTimeSpan, keys));
            _filled = Megabytes;
            await CostAsync(() => Nodes.GetAsync(Bucket, keys, Connections, WarmUpTime));
        }

        public async Task MeasureAsync(int round)
        {
            Gets.Add(await CostAsync(() => Nodes.GetAsync(Bucket, keys, Connections, RoundTime)));
            Puts.Add(await CostAsync(() => Nodes.PutAsync($"more-{round}", 0, ValueBytes, Connections, RoundTime)));
        }

        /// <summary>Restarts the nodes, prints their row, and returns how many times the memory they had before.</summary>
        public async Task<double> RestartAsync()
        {
            // With the keys that the writes have added, which the restart has too.
            var before = Math.Max(_filled, Megabytes);
            await Nodes.StopAsync();
            await DisposeAsync();
            _nodes = await KvNodes.StartAsync(data, cancellationToken);
            await CostAsync(() => Nodes.GetAsync(Bucket, keys, Connections, WarmUpTime));
            var (after, perKey) = (Megabytes, (_filled - _empty) * 1e6 / keys / Nodes.Servers.Count);
            Console.WriteLine(
                FormattableString.Invariant($"| {keys:N0} | {Median(Gets):0} | {Median(Puts):0} | {before:0} | {perKey:0} ")
                + FormattableString.Invariant($"| {Nodes.StartTime.TotalSeconds:0.0} | {after:0} | {Errors} |"));
            return before / after;
        }

        public async ValueTask DisposeAsync()
        {
            if (_nodes is not null) await _nodes.DisposeAsync();
            _nodes = null;
        }

        private async Task<double> CostAsync(Func<Task<LoadReport>> load)
        {
            var before = Microseconds;
            var report = await load().WaitAsync(cancellationToken);
            Errors += report.Errors;
            return (Microseconds - before) / Math.Max(1, report.Answers);
        }
    }
}
