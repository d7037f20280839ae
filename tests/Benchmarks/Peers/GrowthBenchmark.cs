namespace OrleansKv.Benchmarks.Peers;

/// <summary>
/// What requests cost, and how much memory the nodes take, with few keys and with many; and the memory after a restart. The two clusters
/// take turns, so that a machine that slows down slows both.
/// </summary>
internal static class GrowthBenchmark
{
    private const int Connections = 64;
    private const int ValueBytes = 100;
    private const int Rounds = 10;
    private const double MostCost = 1.15;
    private const double MostMemory = 1.3;
    private static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(1);

    public static Task<int> RunAsync() => PeersBenchmark.RunAsync(async (data, cancellationToken) =>
    {
        Console.WriteLine($"growth: three nodes as processes, n=3, synced logs, {ValueBytes}-byte values, {Connections} connections");
        Console.WriteLine();
        await using var few = new Cluster(data.CreateSubdirectory("few"), 100_000, cancellationToken);
        await using var many = new Cluster(data.CreateSubdirectory("many"), 1_000_000, cancellationToken);
        await few.FillAsync();
        await many.FillAsync();
        foreach (var cluster in new[] { few, many }) await cluster.GetAsync(WarmUpTime);
        var gets = await CostsAsync(few, many, static (cluster, _) => cluster.GetAsync(RoundTime));
        var puts = await CostsAsync(few, many, static (cluster, round) => cluster.PutAsync($"more-{round}"));

        Console.WriteLine("| keys | GET CPU µs | PUT CPU µs | memory MB | bytes a key and replica | start s | memory after it MB | errors |");
        Console.WriteLine("|---:|---:|---:|---:|---:|---:|---:|---:|");
        var memory = Math.Max(await few.RestartAsync(gets.Few, puts.Few), await many.RestartAsync(gets.Many, puts.Many));
        var cost = Math.Max(gets.Many / gets.Few, puts.Many / puts.Few);
        Console.WriteLine();
        Console.WriteLine(FormattableString.Invariant($"CPU a request grows by {cost:0.000}; target: at most {MostCost:0.00}."));
        Console.WriteLine(FormattableString.Invariant(
            $"Memory after filling is {memory:0.00} of that after a restart; target: at most {MostMemory:0.0}."));
        return cost <= MostCost && memory <= MostMemory && few.Errors + many.Errors == 0 ? 0 : 1;
    });

    /// <summary>Microseconds of processor time for a request. What a cluster does in the background between its rounds counts.</summary>
    private static async Task<(double Few, double Many)> CostsAsync(Cluster few, Cluster many, Func<Cluster, int, Task> load)
    {
        var (ofFew, ofMany) = (few.Used, many.Used);
        for (var round = 0; round < Rounds; round++)
        {
            await load(round % 2 == 0 ? few : many, round);
            await load(round % 2 == 0 ? many : few, round);
        }

        return (few.CostSince(ofFew), many.CostSince(ofMany));
    }

    private sealed class Cluster(DirectoryInfo data, int keys, CancellationToken cancellationToken) : IAsyncDisposable
    {
        private const string Bucket = "growth";
        private KvNodes? _nodes;
        private double _empty;
        private double _filled;
        private long _answers;

        public long Errors { get; private set; }

        /// <summary>Processor time and answers so far.</summary>
        public (double Microseconds, long Answers) Used =>
            (Nodes.Servers.Sum(static server => server.ProcessorTime.TotalMicroseconds), _answers);

        private KvNodes Nodes => _nodes ?? throw new InvalidOperationException("The nodes have not been started.");

        private double Megabytes => Nodes.Servers.Sum(static server => server.MemoryBytes) / 1e6;

        public double CostSince((double Microseconds, long Answers) before) =>
            (Used.Microseconds - before.Microseconds) / Math.Max(1, _answers - before.Answers);

        public async Task FillAsync()
        {
            _nodes = await KvNodes.StartAsync(data, cancellationToken);
            _empty = Megabytes;
            await CountAsync(Nodes.PutAsync(Bucket, ValueBytes, Connections, Timeout.InfiniteTimeSpan, keys));
            _filled = Megabytes;
        }

        public Task GetAsync(TimeSpan time) => CountAsync(Nodes.GetAsync(Bucket, keys, Connections, time));

        public Task PutAsync(string bucket) => CountAsync(Nodes.PutAsync(bucket, ValueBytes, Connections, RoundTime));

        /// <summary>Restarts the nodes, prints their row, and returns how many times the memory they had before.</summary>
        public async Task<double> RestartAsync(double getCost, double putCost)
        {
            // With the keys that the writes have added, which the restart has too.
            var before = Math.Max(_filled, Megabytes);
            await Nodes.StopAsync();
            await DisposeAsync();
            _nodes = await KvNodes.StartAsync(data, cancellationToken);
            await GetAsync(WarmUpTime);
            var (after, perKey) = (Megabytes, (_filled - _empty) * 1e6 / keys / Nodes.Servers.Count);
            Console.WriteLine(
                FormattableString.Invariant($"| {keys:N0} | {getCost:0} | {putCost:0} | {before:0} | {perKey:0} ")
                + FormattableString.Invariant($"| {Nodes.StartTime.TotalSeconds:0.0} | {after:0} | {Errors} |"));
            return before / after;
        }

        public async ValueTask DisposeAsync()
        {
            if (_nodes is not null) await _nodes.DisposeAsync();
            _nodes = null;
        }

        private async Task CountAsync(Task<LoadReport> load)
        {
            var report = await load.WaitAsync(cancellationToken);
            Errors += report.Errors;
            _answers += report.Answers;
        }
    }
}
