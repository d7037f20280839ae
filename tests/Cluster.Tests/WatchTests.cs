using System.Collections.Concurrent;
using OrleansKv.Client;

namespace OrleansKv.Cluster;

[Collection(ProcessCollection.Name)]
[Trait("Part", "slow")]
public sealed class WatchTests(ProcessCluster cluster)
{
    private const string Bucket = "watched";
    private const int ColdKeys = 1_000;

    [Fact]
    public async Task Mirrors_stay_right_while_their_nodes_are_killed_and_frozen_and_old_keys_are_not_replayed()
    {
        await cluster.AwaitWholeAsync();
        await using var writer = new KvClient(new KvClientOptions { Endpoints = [cluster.UrlOf(5)] });
        await writer.PutBucketAsync(
            Bucket, await writer.GetBucketAsync(Bucket) with { Conflict = KvConflict.LastWriteWins, Changes = true });
        var (expected, random) = (new Dictionary<string, int>(), new Random(1));
        for (var number = 0; number < ColdKeys; number++) await PutAsync($"cold/{number}");

        await using Mirror moving = new(cluster.UrlOf(1), cluster.UrlOf(2)), waiting = new(cluster.UrlOf(1)), door = new(cluster.FrontDoor);
        Mirror[] all = [moving, waiting, door];
        await WriteAndCompareAsync(all);
        foreach (var mirror in all) mirror.Cold = 0;

        foreach (var (fault, cure, node) in new[] { ("kill", "restart", 1), ("kill", "restart", 2), ("freeze", "thaw", 1) })
        {
            try
            {
                await Task.WhenAll(WriteAndCompareAsync(), cluster.DoAsync(fault, $"node-{node}"));
                await WriteAndCompareAsync(moving, door);
            }
            finally
            {
                await cluster.DoAsync(cure, $"node-{node}");
            }
            await cluster.AwaitWholeAsync();
            await WriteAndCompareAsync(all);
        }
        Assert.All(all, static mirror => Assert.InRange(mirror.Cold, 0, ColdKeys / 10));

        Task PutAsync(string key) => writer.PutAsync(Bucket, key, BitConverter.GetBytes(expected[key] = random.Next()));

        async Task WriteAndCompareAsync(params Mirror[] mirrors)
        {
            for (var count = 0; count < 200; count++)
            {
                var key = $"hot/{random.Next(300)}";
                await (random.Next(3) == 0 && expected.Remove(key) ? writer.DeleteAsync(Bucket, key) : PutAsync(key));
            }
            foreach (var (index, mirror) in mirrors.Index())
                await ProcessCluster.EventuallyAsync($"mirror {index} of {mirrors.Length} is right", () => mirror.HasAsync(expected));
        }
    }

    private sealed class Mirror : IAsyncDisposable
    {
        public int Cold;

        private readonly ConcurrentDictionary<string, int> _values = new();
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _following;

        public Mirror(params Uri[] urls) => _following = FollowAsync(urls);

        public async Task<bool> HasAsync(Dictionary<string, int> expected)
        {
            if (_following.IsCompleted) await _following;
            return _values.Count == expected.Count && expected.All(pair => _values.Contains(pair));
        }

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await Task.WhenAny(_following);
            _stop.Dispose();
        }

        private async Task FollowAsync(Uri[] urls)
        {
            await using var client = new KvClient(new KvClientOptions { Endpoints = urls });
            await foreach (var change in client.WatchAsync(Bucket, new() { WithValues = true }, _stop.Token))
            {
                if (change.Key.StartsWith("cold/", StringComparison.Ordinal)) Interlocked.Increment(ref Cold);
                if (change.IsDeleted) _values.TryRemove(change.Key, out _);
                else _values[change.Key] = BitConverter.ToInt32(change.Value.Bytes.Span);
            }
        }
    }
}
