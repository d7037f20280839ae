using System.Diagnostics;
using OrleansKv.Benchmarks.Http;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Silo;

namespace OrleansKv.Benchmarks;

/// <summary>Compares <c>kv import</c> with single PUTs of new keys, on three <c>kv serve</c> and on <c>kv up</c>.</summary>
internal static class BulkBenchmark
{
    private const int Keys = 1_000_000;
    private const int ValueBytes = 100;
    private const int Connections = 64;
    private static readonly TimeSpan PutTime = TimeSpan.FromSeconds(15);
    private static readonly string Tool = typeof(KvCommandLine).Assembly.Location;

    public static async Task<int> RunAsync()
    {
        var data = Directory.CreateTempSubdirectory("kv-bulk-");
        try
        {
            var (file, value) = (Path.Combine(data.FullName, "keys.jsonl"), new string('v', ValueBytes));
            await File.WriteAllLinesAsync(file, Enumerable.Range(0, Keys).Select(i => $$"""{"key":"{{i}}","value":"{{value}}"}"""));
            bool isMet;
            await using (var nodes = await KvNodes.StartAsync(data, CancellationToken.None))
                isMet = await CompareAsync("three kv serve", nodes.Urls.First().ToString(), nodes.Servers, file);

            var (port, log) = (ServerProcess.FreePorts(1)[0], Path.Combine(data.FullName, "up.log"));
            var url = $"http://127.0.0.1:{port}";
            await using var up = ServerProcess.Start(
                log, ["dotnet", Tool, "up", "--port", $"{port}", "--data", Path.Combine(data.FullName, "up")]);
            await up.AwaitAsync(
                async () => File.Exists(log) && (await File.ReadAllTextAsync(log)).Contains(url, StringComparison.Ordinal),
                CancellationToken.None);
            return await CompareAsync("kv up", url, [up], file) && isMet ? 0 : 1;
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    private static async Task<bool> CompareAsync(string name, string url, IReadOnlyList<ServerProcess> servers, string file)
    {
        await PutAsync("warm-up");
        var before = Microseconds();
        var puts = await PutAsync("single");
        if (puts.Errors > 0) throw new InvalidOperationException($"{puts.Errors} single PUTs failed.");
        var (between, watch) = (Microseconds(), Stopwatch.StartNew());
        using var import = Process.Start("dotnet", [Tool, "import", file, "--bucket", "bulk", "--url", url]);
        await import.WaitForExitAsync();
        if (import.ExitCode != 0) throw new InvalidOperationException("The import failed.");
        var rate = Keys / watch.Elapsed.TotalSeconds;
        Console.WriteLine($"{name}: PUT {puts.RequestsPerSecond:N0} keys/s, {(between - before) / puts.Requests:0} µs of server CPU each");
        Console.WriteLine($"{name}: import {rate:N0} keys/s, {(Microseconds() - between) / Keys:0} µs of server CPU each");
        return Target.Judge($"import to single PUTs, {name}", rate / puts.RequestsPerSecond, 5, isLeast: true);

        double Microseconds() => servers.Sum(static server => server.ProcessorTime.TotalMicroseconds);

        Task<WrkRun> PutAsync(string bucket) => WrkRun.RunAsync(
            url, new Load(bucket, "PUT", $"/v1/buckets/{bucket}/keys/", Body: true).Script(int.MaxValue, ValueBytes), Connections, PutTime);
    }
}
