namespace OrleansKv.Benchmarks.Peers;

/// <summary>
/// How soon three new processes reach their speed under the load of <see cref="PeersBenchmark"/>. They take turns with three that have had
/// a minute of it, so that a machine that slows down slows both.
/// </summary>
internal static class StartBenchmark
{
    private const int Connections = 64;
    private const int Starts = 3;
    private static readonly TimeSpan Early = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Late = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(2);

    public static Task<int> RunAsync() => PeersBenchmark.RunAsync(async (data, cancellationToken) =>
    {
        Console.WriteLine($"start: three processes, {Connections} connections from when they are ready, {Starts} starts");
        Console.WriteLine();
        Console.WriteLine("| | ready after, s | requests/s 5 s later | of others after a minute | ratio | errors |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|");
        var get = await MeasureAsync(
            data, "GET", static (kv, time) => kv.GetAsync(KvNodes.Bucket, Workload.Keys, Connections, time), cancellationToken);
        var buckets = 0;
        var put = await MeasureAsync(
            data, "PUT", (kv, time) => kv.PutAsync($"new-{buckets++}", Workload.ValueBytes, Connections, time), cancellationToken);
        Console.WriteLine();
        Console.WriteLine(FormattableString.Invariant($"Medians: GET {get.Ratio:0.00}, PUT {put.Ratio:0.00}."));
        return get.Errors + put.Errors == 0 ? 0 : 1;
    });

    private static async Task<(double Ratio, long Errors)> MeasureAsync(
        DirectoryInfo data, string request, Func<KvNodes, TimeSpan, Task<LoadReport>> load, CancellationToken cancellationToken)
    {
        await using var warm = await KvNodes.StartAsync(data.CreateSubdirectory($"{request}-warm"), cancellationToken);
        var (ratios, errors) = (new List<double>(), 0L);
        await FillAsync(warm);
        await RateAsync(warm, Late);
        for (var start = 1; start <= Starts; start++)
        {
            var directory = data.CreateSubdirectory($"{request}-{start}");
            // Other processes write the keys to read, so that those which are measured have run no request.
            await using (var first = await KvNodes.StartAsync(directory, cancellationToken))
            {
                await FillAsync(first);
                await first.StopAsync();
            }

            await using var nodes = await KvNodes.StartAsync(directory, cancellationToken);
            await RateAsync(nodes, Early);
            var early = await RateAsync(nodes, RoundTime);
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

        static Task FillAsync(KvNodes kv) => kv.PutAsync(KvNodes.Bucket, Workload.ValueBytes, 1, Timeout.InfiniteTimeSpan, Workload.Keys);

        async Task<double> RateAsync(KvNodes kv, TimeSpan time)
        {
            var report = await load(kv, time).WaitAsync(cancellationToken);
            errors += report.Errors;
            return report.Rate;
        }
    }
}
