using System.Diagnostics;
using System.Globalization;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>How soon three new processes reach their speed under the load of <see cref="PeersBenchmark"/>.</summary>
internal static class StartBenchmark
{
    private const int Connections = 64;
    private const double Least = 0.7;
    private static readonly TimeSpan Early = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Late = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan EarlyRound = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LateRound = TimeSpan.FromSeconds(10);

    public static Task<int> RunAsync() => PeersBenchmark.RunAsync(async (data, cancellationToken) =>
    {
        Console.WriteLine($"start: three processes, {Connections} connections from when they are ready; the target is {Least}");
        Console.WriteLine();
        Console.WriteLine("| | ready after, s | requests/s 5 s later | after a minute | ratio | errors |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|");
        // Other processes write the keys to read, so that those which are measured have run no request.
        await using (var first = await KvPeer.StartAsync(data, cancellationToken))
            await Task.WhenAll(first.Servers.Select(static server => server.StopAsync()));
        var isGetMet = await MeasureAsync(data, "GET", static kv => kv.GetAsync, cancellationToken);
        var isPutMet = await MeasureAsync(data.CreateSubdirectory("put"), "PUT", static kv => kv.PutAsync, cancellationToken);
        return isPutMet && isGetMet ? 0 : 1;
    });

    private static async Task<bool> MeasureAsync(
        DirectoryInfo data, string request, Func<KvPeer, Func<int, TimeSpan, Task<LoadReport>>> loadOf, CancellationToken cancellationToken)
    {
        var nodes = await KvNodes.StartAsync(data, cancellationToken);
        await using var kv = new KvPeer(nodes);
        var (ready, errors) = (Stopwatch.GetTimestamp(), 0L);
        await RateAsync(Early);
        var early = await RateAsync(EarlyRound);
        await RateAsync(Late - Stopwatch.GetElapsedTime(ready));
        var late = await RateAsync(LateRound);
        var ratio = early / late;
        var verdict = ratio < Least ? ": missed" : "";
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"| {request} | {nodes.StartTime.TotalSeconds:0.0} | {early:0} | {late:0} | {ratio:0.00}{verdict} | {errors} |"));
        return ratio >= Least && errors == 0;

        async Task<double> RateAsync(TimeSpan time)
        {
            var report = await loadOf(kv)(Connections, time).WaitAsync(cancellationToken);
            errors += report.Errors;
            return report.Rate;
        }
    }
}
