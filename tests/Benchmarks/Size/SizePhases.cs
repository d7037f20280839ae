using System.Diagnostics;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Size;

/// <summary>Fills a cluster to each size, gives it each kind of work there for a bounded time, and prints its memory.</summary>
internal sealed class SizePhases(SizedCluster cluster, SizeSettings settings, CancellationToken token)
{
    private const int KeysPerRow = 5_000_000, MostChangedKeys = 200_000;

    /// <summary>The fill leaves the log so many dead bytes short of compaction.</summary>
    private const int MarginBytes = 16 << 20;

    private static readonly byte[] Padding = new byte[512 << 10];
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(500);

    /// <summary>How long background work may take to begin.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(75);

    private readonly Random _random = new(1);
    private readonly List<double> _peaks = [];
    private (SizedNode Node, string Plan)? _joining;
    private double _longestRestart;
    private int _keys;
    private bool _isWell = true;

    private SizedNode First => cluster.Nodes[0];

    private int ChangedKeys => Math.Min(_keys / 10, MostChangedKeys);

    public async Task<bool> RunAsync(int[] sizes)
    {
        Console.WriteLine("| keys | phase | s | RSS MB | peak MB | work |\n|---:|---|---:|---:|---:|---|");
        foreach (var size in sizes)
        {
            if (_joining is { } spare) await RowAsync("undo of the join", () => UndoJoinAsync(spare.Node, spare.Plan));
            _peaks.Add(0);
            while (_keys < size) await RowAsync("fill", () => FillAsync(Math.Min(KeysPerRow, size - _keys)));
            await PhaseAsync("disk", DiskAsync);
            await PhaseAsync("reads", ReadAsync);
            await PhaseAsync("listing", ListAsync);
            await PhaseAsync("compaction", CompactAsync);
            await PhaseAsync("expiry", ExpireAsync);
            await PhaseAsync("backup", BackUpAsync);
            await RowAsync("restart after a kill", RestartAsync);
            await PhaseAsync("repair", settings.Nodes > 1 ? RepairAsync : JoinAsync);
        }

        Console.WriteLine();
        _isWell &= Target.Judge("peak MB of a node", _peaks.Max(), 1_000, isLeast: false);
        if (sizes.Length > 1)
            _isWell &= Target.Judge($"peak at {_keys:N0} keys to that at {sizes[0]:N0}", _peaks[^1] / _peaks[0], 1.5, isLeast: false);
        return Target.Judge("seconds of a restart after a kill", _longestRestart, 10, isLeast: false) && _isWell;
    }

    /// <summary>A phase that fails does not end the run, whose fill took long.</summary>
    private Task PhaseAsync(string name, Func<Task<string>> work) => RowAsync(name, async () =>
    {
        try
        {
            return await work();
        }
        catch (Exception failure) when (failure is InvalidOperationException or HttpRequestException or IOException)
        {
            return Expect(false, failure.Message);
        }
    });

    private async Task RowAsync(string name, Func<Task<string>> work)
    {
        var (clock, done) = (Stopwatch.StartNew(), await work());
        var resident = cluster.Nodes.Max(static node => node.Process.MemoryBytes) / 1e6;
        Console.WriteLine($"| {_keys:N0} | {name} | {clock.Elapsed.TotalSeconds:0.0} | {resident:N0} | {TakePeak():N0} | {done} |");
    }

    private double TakePeak()
    {
        var peak = cluster.Nodes.Max(static node => node.TakePeakBytes()) / 1e6;
        _peaks[^1] = Math.Max(_peaks[^1], peak);
        return peak;
    }

    private string Expect(bool holds, string text)
    {
        _isWell &= holds;
        return holds ? text : $"FAILED: {text}";
    }

    /// <summary>Overwrites of a few large values leave dead records between the keys, so that compaction is almost due.</summary>
    private async Task<string> FillAsync(int count)
    {
        var (load, clock) = (new BulkLoad(cluster.Nodes, settings.ValueBytes, token), Stopwatch.StartNew());
        var (busy, filling) = (cluster.ProcessorTime, load.RunAsync(Enumerable.Range(_keys, count)));
        for (var isLast = false; !isLast;)
        {
            isLast = await Task.WhenAny(filling, Task.Delay(Look, token)) == filling;
            var log = await First.MetricsAsync("kv_store_live_bytes", "kv_store_data_bytes");
            await Parallel.ForAsync(
                0, (int)(((2 * log[0]) - log[1] - MarginBytes) / Padding.Length), new ParallelOptions { MaxDegreeOfParallelism = 4 },
                async (i, _) => await First.SendAsync(HttpMethod.Put, $"buckets/{BulkLoad.Bucket}/keys/padding-{i % 4}?w=all", Padding));
        }

        await filling;
        _keys += count;
        var cost = (cluster.ProcessorTime - busy).TotalMicroseconds / count;
        return $"{count / clock.Elapsed.TotalSeconds:N0} keys/s, {cost:0} µs of CPU each{load.Retries}";
    }

    private async Task<string> DiskAsync()
    {
        var (all, index) = (SizedNode.BytesIn(First.Store), First.Store.GetDirectories("index").Sum(SizedNode.BytesIn));
        var live = await First.MetricAsync("kv_store_live_bytes");
        return $"log {(all - index) / 1e6:N0} MB with {live / 1e6:N0} MB live; index {index / 1e6:N0} MB, {index / _keys} bytes a key";
    }

    private async Task<string> ReadAsync()
    {
        var read = await cluster.ReadAsync(_keys);
        return Expect(read.Errors == 0, $"{read.Rate:N0} reads/s, p99 {read.P99.TotalMilliseconds:0.0} ms, {read.Errors} failed");
    }

    private async Task<string> ListAsync()
    {
        var (clock, listed, after) = (Stopwatch.StartNew(), 0, (string?)null);
        do
        {
            var page = await First.SendAsync(HttpMethod.Get, $"buckets/{BulkLoad.Bucket}/keys?prefix=user-&limit=10000{after}");
            listed += page["keys"]!.AsArray().Count;
            after = (string?)page["next"] is { } next ? $"&after={Uri.EscapeDataString(next)}" : null;
        }
        while (after is not null && clock.Elapsed < settings.PhaseTime);
        return after is null ? Expect(listed == _keys, $"all {listed:N0} keys") : Expect(listed > 0, $"the first {listed:N0} keys");
    }

    private async Task<string> CompactAsync()
    {
        const string Metric = "kv_store_compaction_written_bytes_total";
        using var stop = new CancellationTokenSource();
        var (before, load) = (await First.MetricAsync(Metric), new BulkLoad(cluster.Nodes, settings.ValueBytes, token));
        var writing = load.RunAsync(RandomKeys(int.MaxValue), stop.Token);
        double copied;
        try
        {
            copied = await WatchAsync(async () => await First.MetricAsync(Metric) - before);
        }
        finally
        {
            await stop.CancelAsync();
            await writing;
        }

        return Expect(copied > 0, $"{copied / 1e6:N1} MB copied during {load.Written:N0} overwrites{load.Retries}");
    }

    private async Task<string> ExpireAsync()
    {
        var before = await cluster.SumAsync("kv_reaped_total");
        var load = new BulkLoad(cluster.Nodes, settings.ValueBytes, token) { Members = ",\"ttl\":\"1s\"" };
        // The fill never reaches these numbers.
        await load.RunAsync(Enumerable.Range(-_peaks.Count * MostChangedKeys, Math.Min(_keys, MostChangedKeys)));
        var reaped = await WatchAsync(async () => await cluster.SumAsync("kv_reaped_total") - before, load.Written);
        return Expect(reaped > 0, $"{reaped:N0} of {load.Written:N0} new keys reaped{load.Retries}");
    }

    private async Task<string> BackUpAsync()
    {
        var target = new DirectoryInfo(Path.Combine(cluster.Data.FullName, "backup"));
        string[] command = [cluster.Tool, "backup", target.FullName, "--data", First.Store.FullName, "--port", $"{First.Port}"];
        using var backup = Process.Start(new ProcessStartInfo("dotnet", command) { RedirectStandardOutput = true })!;
        var said = await backup.StandardOutput.ReadToEndAsync(token);
        await backup.WaitForExitAsync(token);
        if (backup.ExitCode != 0) return Expect(false, $"kv backup ended with {backup.ExitCode}. {said}");
        var bytes = SizedNode.BytesIn(target);
        target.Delete(recursive: true);
        return $"{bytes / 1e6:N0} MB, by hard links";
    }

    /// <summary>The kill directly follows writes, so the start has a log to replay. Strict writes leave repair no hints.</summary>
    private async Task<string> RestartAsync()
    {
        var (node, others) = (cluster.Nodes[^1], cluster.Nodes[..^1]);
        await new BulkLoad(cluster.Nodes, settings.ValueBytes, token).RunAsync(RandomKeys(ChangedKeys));
        var peak = TakePeak();
        await node.KillAsync();
        var missed = new BulkLoad(others, settings.ValueBytes, token) { Query = $"w={others.Length}&sloppy=false" };
        if (others.Length > 0) await missed.RunAsync(RandomKeys(ChangedKeys));
        var clock = Stopwatch.StartNew();
        await node.StartAsync();
        var path = $"{node.Http.BaseAddress}v1/buckets/{BulkLoad.Bucket}/keys/{BulkLoad.KeyOf(_keys - 1)}?r=all";
        await node.Process.AwaitAsync(() => Peer.AnswersAsync(path, token), token);
        _longestRestart = Math.Max(_longestRestart, clock.Elapsed.TotalSeconds);
        return $"ready and a key read in {clock.Elapsed.TotalSeconds:0.0} s; peak {peak:N0} MB before the kill";
    }

    private async Task<string> RepairAsync()
    {
        const string Metric = "kv_antientropy_keys_total";
        var before = await cluster.SumAsync(Metric) - await cluster.Nodes[^1].MetricAsync(Metric);
        var keys = await WatchAsync(async () => await cluster.SumAsync(Metric) - before);
        var left = await cluster.Nodes[^1].MetricAsync("kv_antientropy_outofdate");
        return Expect(keys > 0, $"{keys:N0} keys repaired after {ChangedKeys:N0} missed writes; {left} ranges left");
    }

    /// <summary>A single node has no peer to repair. A node that joins copies from it by the same exchanges.</summary>
    private async Task<string> JoinAsync()
    {
        var spare = cluster.AddSpare();
        await spare.StartAsync();
        _joining = (spare, await CommitAsync("join", spare));
        var copied = await WatchAsync(() => spare.MetricAsync("kv_antientropy_keys_total"));
        return Expect(copied > 0, $"{copied:N0} keys copied to a joining node, whose peak is {spare.TakePeakBytes() / 1e6:N0} MB");
    }

    private async Task<string> UndoJoinAsync(SizedNode spare, string plan)
    {
        using var cancelled = await First.Http.DeleteAsync($"/v1/{plan}", token);
        // A join that is done cannot be cancelled.
        if (!cancelled.IsSuccessStatusCode) await CommitAsync("leave", spare);
        await spare.Process.AwaitAsync(IsSpareAsync, token);
        await spare.Process.StopAsync();
        await spare.KillAsync();
        spare.Store.Delete(recursive: true);
        _joining = null;
        return cancelled.IsSuccessStatusCode ? "cancelled" : "the node has left";

        async Task<bool> IsSpareAsync() => (await First.SendAsync(HttpMethod.Get, "cluster/nodes"))["nodes"]!.AsArray()
            .All(node => (string?)node!["node"] != spare.Name || (string?)node["role"] == "spare");
    }

    private async Task<string> CommitAsync(string change, SizedNode node)
    {
        var plan = await First.SendAsync(HttpMethod.Post, "cluster/plans", new { changes = new[] { new { change, node = node.Name } } });
        await First.SendAsync(HttpMethod.Post, $"cluster/plans/{plan["id"]}/commit");
        return $"cluster/plans/{plan["id"]}";
    }

    private IEnumerable<int> RandomKeys(int count) => Enumerable.Range(0, count).Select(_ => _random.Next(_keys));

    /// <summary>Returns the progress of background work when it is complete, or has run for the time of a phase.</summary>
    private async Task<double> WatchAsync(Func<Task<double>> progress, double all = double.MaxValue)
    {
        var (waiting, working) = (Stopwatch.StartNew(), new Stopwatch());
        for (; ; await Task.Delay(Look, token))
        {
            var done = await progress();
            if (done > 0) working.Start();
            if (done >= all || (working.IsRunning ? working.Elapsed > settings.PhaseTime : waiting.Elapsed > Patience)) return done;
        }
    }
}
