using System.Globalization;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo;

namespace OrleansKv.Benchmarks.Http;

/// <summary>
/// GET and PUT of 1 KiB values over HTTPS beside plain HTTP, at the same front door, and over HTTPS with an access key, on a second cluster that asks for one. Rounds are interleaved.
/// </summary>
internal static class HttpsBenchmark
{
    private const string CertificateSetting = "Kestrel__Certificates__Default__Path";
    private const string KeySetting = "Kestrel__Certificates__Default__KeyPath";

    /// <summary>So much of the rate without a key is to be left with one.</summary>
    private const double TargetRatio = 0.85;
    private const int Rounds = 5;
    private const int Connections = 64;
    private const int Keys = 1_000;
    private const int ValueBytes = 1024;
    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(6);

    public static async Task<int> RunAsync()
    {
        var directory = Directory.CreateTempSubdirectory("orleanskv-bench-");
        try
        {
            await KvCommandLine.RunAsync(["certs", directory.FullName, "--nodes", "bench"], TextWriter.Null, Console.Error);
            Environment.SetEnvironmentVariable(CertificateSetting, Path.Combine(directory.FullName, "bench", "tls.crt"));
            Environment.SetEnvironmentVariable(KeySetting, Path.Combine(directory.FullName, "bench", "tls.key"));
            await using var open = await StartAsync(directory.CreateSubdirectory("open"), hasKeys: false);
            await using var locked = await StartAsync(directory.CreateSubdirectory("locked"), hasKeys: true);
            return await MeasureAsync([new("HTTP", open.Urls[0], null), new("HTTPS", open.Urls[1], null), new("HTTPS with a key", locked.Urls[1], locked.Key)]);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static async Task<UpApplication> StartAsync(DirectoryInfo data, bool hasKeys)
    {
        var settings = new UpSettings(Nodes: 5, Port: 0, new StoreSettings(StoreKind.Log) { Data = data }) { OtherUrl = "https://127.0.0.1:0", HasKeys = hasKeys };
        var up = await UpApplication.StartAsync(settings, CancellationToken.None);
        await HttpBenchmark.FillAsync(up.Urls[0], up.Key);
        return up;
    }

    private static async Task<int> MeasureAsync(List<Side> sides)
    {
        Console.WriteLine($"https: 5 nodes, n=3, r=2, w=2, log store with fsync always, {Connections} connections, {ValueBytes}-byte values, {Rounds} interleaved rounds of {RoundTime.TotalSeconds:0} s");
        Console.WriteLine();
        var loads = sides.SelectMany(static side => new[] { ("GET", false), ("PUT", true) }.Select(kind => (Side: side, Load: new Load($"{kind.Item1} over {side.Name}", kind.Item1, "/v1/buckets/bench/keys/", kind.Item2) { Key = side.Key }))).ToList();
        foreach (var (side, load) in loads) await RunAsync(side, load, WarmUpTime);
        var runs = loads.ToDictionary(static each => each.Load, static _ => new List<WrkRun>());
        for (var round = 0; round < Rounds; round++)
            foreach (var (side, load) in loads) runs[load].Add(await RunAsync(side, load, RoundTime));

        Console.WriteLine("| medians | requests/s | of the one before | p50 ms | p99 ms | errors |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|");
        var least = double.MaxValue;
        foreach (var (side, load) in loads)
        {
            var (rate, place) = (Median(runs[load], static run => run.RequestsPerSecond), sides.IndexOf(side));
            var before = loads.First(other => other.Load.Method == load.Method && other.Side == sides[Math.Max(0, place - 1)]).Load;
            var ratio = rate / Median(runs[before], static run => run.RequestsPerSecond);
            if (side.Key is not null) least = Math.Min(least, ratio);
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"| {load.Name} | {rate:0} | {ratio:0.00} | {Median(runs[load], static run => run.P50.TotalMilliseconds):0.00} | {Median(runs[load], static run => run.P99.TotalMilliseconds):0.00} | {runs[load].Sum(static run => run.Errors)} |"));
        }

        Console.WriteLine();
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"Target: HTTPS with a key at least {TargetRatio} of HTTPS without."));
        return least >= TargetRatio && runs.Values.SelectMany(static each => each).Sum(static run => run.Errors) == 0 ? 0 : 1;
    }

    private static Task<WrkRun> RunAsync(Side side, Load load, TimeSpan time) => WrkRun.RunAsync(side.Url, load.Script(Keys, ValueBytes), Connections, time);

    private static double Median(List<WrkRun> runs, Func<WrkRun, double> of) => runs.Select(of).Order().ElementAt(runs.Count / 2);

    /// <summary>A way to a cluster.</summary>
    private sealed record Side(string Name, string Url, string? Key);
}
