namespace OrleansKv.Benchmarks.Peers;

/// <summary>
/// How soon three new processes reach their speed under the load of <see cref="PeersBenchmark"/>. They take turns with three that have had
/// a minute of it, so that a machine that slows down slows both.
/// </summary>
internal static class StartBenchmark
{
    private const int Connections = 64;
    private const int Starts = 3;
    private const double Least = 0.7;
    private static readonly TimeSpan Early = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Late = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(2);

    public static Task<int> RunAsync() => PeersBenchmark.RunAsync(async (data, cancellationToken) =>
    {
        Console.WriteLine($"start: three processes, {Connections} connections from when they are ready, {Starts} starts");
        Console.WriteLine();
        Console.WriteLine("| | ready after, s | requests/s 5 s later | of others after a minute | ratio | errors |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|");
        var get = await MeasureAsync(data, "GET", static (kv, time) => kv.GetAsync(Connections, time), cancellationToken);
        var put = await MeasureAsync(data, "PUT", static (kv, time) => kv.PutAsync(Connections, time), cancellationToken);
        Console.WriteLine();
        Console.WriteLine(FormattableString.Invariant($"Medians: GET {get.Ratio:0.00}, PUT {put.Ratio:0.00}; target: at least {Least}."));
        return Math.Min(get.Ratio, put.Ratio) >= Least && get.Errors + put.Errors == 0 ? 0 : 1;
    });

    private static async Task<(double Ratio, long Errors)> MeasureAsync(
        DirectoryInfo data, string request, Func<KvPeer, TimeSpan, Task<LoadReport>> load, CancellationToken cancellationToken)
    {
        await using var warm = await KvPeer.StartAsync(data.CreateSubdirectory($"{request}-warm"), cancellationToken);
        var (ratios, errors) = (new List<double>(), 0L);
        await RateAsync(warm, Late);
        for (var start = 1; start <= Starts; start++)
        {
            var directory = data.CreateSubdirectory($"{request}-{start}");
            // Other processes write the keys to read, so that those which are measured have run no request.
            await using (var first = await KvPeer.StartAsync(directory, cancellationToken)) await first.StopAsync();
            var nodes = await KvNodes.StartAsync(directory, cancellationToken);
            await using var fresh = new KvPeer(nodes);
            await RateAsync(fresh, Early);
            var early = await RateAsync(fresh, RoundTime);
            // They may still compile, which would slow the others.
            await nodes.StopAsync();
            // The others have been idle, and get the same lead-in.
            await RateAsync(warm, Early);
            var late = await RateAsync(warm, RoundTime);
            ratios.Add(early / late);
            Console.WriteLine(FormattableString.Invariant(
                $"| {request} | {nodes.StartTime.TotalSeconds:0.0} | {early:0} | {late:0} | {early / late:0.00} | {errors} |"));
        }

        return (ratios.Order().ElementAt(Starts / 2), errors);

        async Task<double> RateAsync(KvPeer kv, TimeSpan time)
        {
            var report = await load(kv, time).WaitAsync(cancellationToken);
            errors += report.Errors;
            return report.Rate;
        }
    }
}
