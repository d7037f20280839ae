using System.CommandLine;
using System.Diagnostics;
using System.Security.Cryptography;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Benchmarks.Size;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks;

/// <summary>Compares <c>kv backup</c> and <c>kv restore</c> with <c>kv import</c> of the same keys, on three nodes.</summary>
internal sealed class BackupBenchmark(string tool, int keys, CancellationToken token)
{
    private const int Samples = 1_000, ValueBytes = 100;

    public static async Task<int> RunAsync(string[] args)
    {
        var count = Symbols.Number("--keys", "How many keys.", 1_000_000, Samples, 1_000_000_000);
        var command = new RootCommand("kv backup and kv restore beside kv import.") { count };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync(async (data, stop) =>
        {
            var packed = (await PeersBenchmark.UnpackAsync(data, stop)).Tool;
            return await new BackupBenchmark(packed, parsed.GetValue(count), stop).MeasureAsync(data);
        }));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    /// <summary>Random hex digits. Equal values would compress to nothing.</summary>
    private static string ValueOf(int key) => Convert.ToHexString(SHA512.HashData(BitConverter.GetBytes(key)), 0, ValueBytes / 2);

    private static long PeakOf(Process process)
    {
        try
        {
            process.Refresh();
            return process.PeakWorkingSet64;
        }
        catch (InvalidOperationException)
        {
            // It has just ended.
            return 0;
        }
    }

    private async Task<int> MeasureAsync(DirectoryInfo data)
    {
        Console.WriteLine($"backup: three nodes on {Environment.ProcessorCount} cores, {keys:N0} keys, values of {ValueBytes} hex digits");
        var (rows, stream) = (Path.Combine(data.FullName, "keys.jsonl"), Path.Combine(data.FullName, "cluster.kvbackup"));
        await File.WriteAllLinesAsync(
            rows, Enumerable.Range(0, keys).Select(static i => $$"""{"key":"{{BulkLoad.KeyOf(i)}}","value":"{{ValueOf(i)}}"}"""), token);
        double import, backup;
        var stores = data.CreateSubdirectory("source");
        await using (var source = new KvNodes(stores, tool))
        {
            await source.StartAsync(token);
            import = await RateAsync(source, "import", rows, "--bucket", KvNodes.Bucket);
            File.Delete(rows);
            backup = await RateAsync(source, "backup", stream, "--stream");
        }

        stores.Delete(recursive: true);
        var bytes = new FileInfo(stream).Length;
        Console.WriteLine($"stream: {bytes / 1e6:N1} MB, {bytes / keys} bytes a key");
        await using var target = new KvNodes(data.CreateSubdirectory("target"), tool);
        await target.StartAsync(token);
        var restore = await RateAsync(target, "restore", stream);
        var isWell = await HasSamplesAsync(target);
        isWell &= Target.Judge("backup to import", backup / import, 1, isLeast: true);
        isWell &= Target.Judge("restore to import", restore / import, 1, isLeast: true);
        return isWell ? 0 : 1;
    }

    /// <summary>Runs a command of the tool, and returns its keys a second.</summary>
    private async Task<double> RateAsync(KvNodes nodes, params string[] args)
    {
        var (busy, watch, peak) = (nodes.ProcessorTime, Stopwatch.StartNew(), 0L);
        using var process = Process.Start("dotnet", [tool, .. args, "--url", nodes.Urls.First().ToString()]);
        await using var stop = token.Register(process.Kill);
        // The kernel's high-water mark goes with the process.
        for (var exit = process.WaitForExitAsync(token); !exit.IsCompleted; await Task.WhenAny(exit, Task.Delay(100, token)))
            peak = Math.Max(peak, PeakOf(process));
        token.ThrowIfCancellationRequested();
        if (process.ExitCode != 0) throw new InvalidOperationException($"kv {args[0]} ended with {process.ExitCode}.");
        var seconds = watch.Elapsed.TotalSeconds;
        Console.WriteLine(
            $"{args[0]}: {keys / seconds:N0} keys/s, {seconds:0.0} s, peak RSS of the tool {peak / 1e6:N0} MB, "
            + $"{(nodes.ProcessorTime - busy).TotalMicroseconds / keys:0} µs of server CPU a key");
        return keys / seconds;
    }

    private async Task<bool> HasSamplesAsync(KvNodes nodes)
    {
        using var http = Peer.NewHttp();
        var found = 0;
        for (var i = 0L; i < Samples; i++)
        {
            var key = (int)(i * (keys - 1) / (Samples - 1));
            using var answer = await http.GetAsync($"{nodes.Urls.Last()}v1/buckets/{KvNodes.Bucket}/keys/{BulkLoad.KeyOf(key)}", token);
            if (await answer.Content.ReadAsStringAsync(token) == ValueOf(key)) found++;
        }

        Console.WriteLine($"{found:N0} of {Samples:N0} sampled keys have their values after the restore");
        return found == Samples;
    }
}
