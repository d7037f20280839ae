using System.Diagnostics;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Client;

namespace OrleansKv.Benchmarks.Changes;

/// <summary>What the change feed costs, and how soon it tells. The two sides of each ratio take turns on one cluster.</summary>
internal sealed class ChangesBenchmark(KvNodes nodes, KvHttpClient[] clients, CancellationToken token)
{
    private const int Rounds = 3, Watchers = 1_000, Changes = 1_000, FewKeys = 2_000, ManyKeys = 100_000, WritesPerSecond = 200;
    private const string Plain = "plain", Busy = "busy", Quiet = "quiet", Small = "small", Large = "large";

    /// <summary>As long as a watcher's long poll, so that each one polls once in it.</summary>
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(5);

    public static Task<int> RunAsync() => PeersBenchmark.RunAsync(async (data, token) =>
    {
        await using var nodes = new KvNodes(data, (await PeersBenchmark.UnpackAsync(data, token)).Tool);
        Console.WriteLine($"changes: three nodes on {Environment.ProcessorCount} cores, synced logs, {Workload.ValueBytes}-byte values, "
            + $"{PeerRow.Many} writers, medians of {Rounds} rounds\n");
        await nodes.StartAsync(token);
        foreach (var bucket in new[] { Plain, Busy, Quiet, Small, Large })
            await nodes.ConfigureAsync(bucket, "\"conflict\":\"lww\"" + (bucket == Plain ? "" : ",\"changes\":true"), token);
        var clients = nodes.Urls.Select(static url => new KvHttpClient(new KvClientOptions { Endpoints = [url] })).ToArray();
        try
        {
            return await new ChangesBenchmark(nodes, clients, token).MeasureAsync() ? 0 : 1;
        }
        finally
        {
            foreach (var client in clients) await client.DisposeAsync();
        }
    });

    private async Task<bool> MeasureAsync()
    {
        // All of this is the warm-up too.
        await FillAsync(Small, FewKeys);
        await FillAsync(Large, ManyKeys);
        await HearAsync();
        await CatchUpAsync(Small);
        await WriteBesideWatchersAsync(Busy);
        await WriteAsync(Plain);

        var rounds = new List<Round>();
        Func<Task<double>>[] loads =
            [() => WriteAsync(Plain), () => WriteAsync(Busy), () => WriteBesideWatchersAsync(Quiet), () => WriteBesideWatchersAsync(Busy)];
        while (rounds.Count < Rounds)
        {
            // There and back, so that a drift of the machine cancels out.
            var rates = new double[loads.Length];
            foreach (var (index, load) in loads.Index().Concat(loads.Index().Reverse())) rates[index] += await load() / 2;
            var (small, large) = (await CatchUpAsync(Small), await CatchUpAsync(Large));
            rounds.Add(new(rates[0], rates[1], rates[2], rates[3], small, large, await HearAsync()));
        }

        Console.WriteLine("| figure | median | rounds |\n|---|---:|---|");
        Print("writes/s, feed off", static round => round.Off);
        Print("writes/s, feed on", static round => round.On);
        Print($"writes/s, {Watchers} watchers of a quiet bucket", static round => round.QuietBucket);
        Print($"writes/s, {Watchers} watchers of a quiet prefix", static round => round.QuietPrefix);
        Print($"ms to read {Changes} changes of {FewKeys} keys", static round => round.SmallMs);
        Print($"ms to read {Changes} changes of {ManyKeys} keys", static round => round.LargeMs);
        Print($"ms from sending a write to hearing it at {WritesPerSecond}/s, p50", static round => round.Heard.P50.TotalMilliseconds);
        Print("the same, p99", static round => round.Heard.P99.TotalMilliseconds);
        var (alone, watched) = (await RestAsync(), await BesideWatchersAsync(Quiet, RestAsync));
        Console.WriteLine($"\nWithout writes the nodes use {alone:0.0}% of a core, and {watched:0.0}% with {Watchers} watchers.\n");
        return Target.Judge("ms until a watcher hears, p99", Median(static round => round.Heard.P99.TotalMilliseconds), 50, isLeast: false)
            & Target.Judge("write rate, feed on to off", Median(static round => round.On / round.Off), 0.9, isLeast: true)
            & Target.Judge("catching up, large to small bucket", Median(static round => round.LargeMs / round.SmallMs), 2, isLeast: false)
            & Target.Judge("write rate, quiet bucket watched", Median(static round => round.QuietBucket / round.On), 0.95, isLeast: true)
            & Target.Judge("write rate, quiet prefix watched", Median(static round => round.QuietPrefix / round.On), 0.95, isLeast: true);

        double Median(Func<Round, double> figure) => rounds.Select(figure).Order().ElementAt(Rounds / 2);

        void Print(string name, Func<Round, double> figure) =>
            Console.WriteLine($"| {name} | {Median(figure):0.0} | {string.Join(", ", rounds.Select(round => $"{figure(round):0.0}"))} |");
    }

    private Task<double> FillAsync(string bucket, int keys) =>
        RateAsync(nodes.PutAsync(bucket, 100, PeerRow.Many, Timeout.InfiniteTimeSpan, keys));

    private Task<double> WriteAsync(string bucket) =>
        RateAsync(new SocketLoad(nodes.Doors, () => new HttpWire(bucket), Workload.Uniform(Operation.Put)).RunAsync(PeerRow.Many, Turn));

    private async Task<double> RateAsync(Task<LoadReport> load)
    {
        var report = await load.WaitAsync(token);
        return report.Errors == 0 ? report.Rate : throw new InvalidOperationException($"{report.Errors} writes failed.");
    }

    /// <summary>Percent of one core that the nodes use without writes. It is far less noisy than a ratio of rates.</summary>
    private async Task<double> RestAsync()
    {
        var before = Used();
        await Task.Delay(2 * Turn, token);
        return 100 * (Used() - before) / (2 * Turn).TotalSeconds;

        double Used() => nodes.Servers.Sum(static server => server.ProcessorTime.TotalSeconds);
    }

    private Task<double> WriteBesideWatchersAsync(string bucket) => BesideWatchersAsync(bucket, () => WriteAsync(Busy));

    private async Task<double> BesideWatchersAsync(string bucket, Func<Task<double>> measure)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(token);
        var watchers = new List<Task>();
        for (var number = 0; number < Watchers; number++)
        {
            var options = new KvWatchOptions { Since = KvWatchOptions.Now, Prefix = bucket == Busy ? $"quiet/{number}/" : null };
            var pages = clients[number % clients.Length].WatchPagesAsync(bucket, options, stop.Token).GetAsyncEnumerator();
            await pages.MoveNextAsync();
            watchers.Add(IdleAsync(pages));
        }
        // A turn must not pay for opening or closing their connections.
        await Task.Delay(1_000, token);
        var figure = await measure();
        if (watchers.Find(static watcher => watcher.IsCompleted) is { } failed) await failed;
        await stop.CancelAsync();
        await Task.WhenAll(watchers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(500, token);
        return figure;

        static async Task IdleAsync(IAsyncEnumerator<KvChangePage> pages)
        {
            await using var owned = pages;
            while (await pages.MoveNextAsync())
                if (pages.Current.Changes.Count > 0) throw new InvalidOperationException("An idle watcher heard of a change.");
        }
    }

    /// <summary>Milliseconds to read the changes since a cursor: the median of nine readings.</summary>
    private async Task<double> CatchUpAsync(string bucket)
    {
        var start = await NowAsync(bucket);
        await FillAsync(bucket, Changes);
        var times = new List<double>();
        while (times.Count < 9)
        {
            var (clock, keys) = (Stopwatch.StartNew(), new HashSet<string>());
            await foreach (var page in clients[times.Count % clients.Length].WatchPagesAsync(bucket, start, token))
            {
                keys.UnionWith(page.Changes.Select(static change => change.Key));
                if (!page.More) break;
            }
            if (keys.Count < Changes) throw new InvalidOperationException($"The feed had {keys.Count} of {Changes} changes.");
            times.Add(clock.Elapsed.TotalMilliseconds);
        }
        return times.Order().ElementAt(times.Count / 2);
    }

    /// <summary>Writes new keys at two nodes at a fixed rate, and watches at the third.</summary>
    private async Task<LoadReport> HearAsync()
    {
        var (sent, delays, prefix) = (new long[Changes], new Dictionary<int, TimeSpan>(), $"{Guid.NewGuid():N}/");
        var start = await NowAsync(Busy, prefix);
        await Task.WhenAll(ListenAsync(), SendAsync()).WaitAsync(10 * Turn, token);
        return LoadReport.Of(Turn, [.. delays.Values], 0, 0);

        async Task SendAsync()
        {
            var (writes, clock) = (new List<Task>(), Stopwatch.StartNew());
            for (var number = 0; number < Changes; number++)
            {
                while (clock.Elapsed.TotalSeconds * WritesPerSecond < number) await Task.Delay(1, token);
                sent[number] = Stopwatch.GetTimestamp();
                writes.Add(clients[1 + (number % 2)].PutAsync(Busy, $"{prefix}{number}", Workload.Value, null, token));
            }
            await Task.WhenAll(writes);
        }

        async Task ListenAsync()
        {
            await foreach (var change in clients[0].WatchAsync(Busy, start, token))
            {
                var number = int.Parse(change.Key.AsSpan(prefix.Length), provider: null);
                if (delays.TryAdd(number, Stopwatch.GetElapsedTime(sent[number])) && delays.Count == Changes) return;
            }
        }
    }

    private async Task<KvWatchOptions> NowAsync(string bucket, string? prefix = null)
    {
        var now = new KvWatchOptions { Since = KvWatchOptions.Now, Prefix = prefix };
        return now with { Since = (await clients[0].ReadChangesAsync(bucket, now, TimeSpan.Zero, token)).Next };
    }

    private sealed record Round(
        double Off, double On, double QuietBucket, double QuietPrefix, double SmallMs, double LargeMs, LoadReport Heard);
}
