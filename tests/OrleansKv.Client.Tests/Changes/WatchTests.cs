using OrleansKv.Client.Fixtures;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Changes;

[Collection(ClientClusters.Name)]
public sealed class WatchTests(ClientCluster cluster) : IClassFixture<ClientCluster>, IDisposable
{
    private readonly string _bucket = "b-" + Guid.NewGuid().ToString("N");
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromSeconds(60));

    public void Dispose() => _patience.Dispose();

    [Theory]
    [InlineData(Way.Http, Consistency.Eventual)]
    [InlineData(Way.Orleans, Consistency.Linearizable)]
    public async Task A_watcher_of_a_dropped_bucket_is_told_that_it_is_gone(Way way, Consistency consistency)
    {
        await using var client = cluster.Client(way);
        Assert.Contains("Switch it on", (await RefusalAsync(client, new())).Message);
        await client.PutBucketAsync(_bucket, await client.GetBucketAsync(_bucket) with { Consistency = consistency, Changes = true });
        var watching = RefusalAsync(client, new() { Since = (await client.ReadChangesAsync(_bucket)).Next });
        await client.StartDeletionAsync(_bucket, KvDeletionScope.Bucket, null, _patience.Token);
        Assert.StartsWith("The bucket was dropped", (await watching).Message);
        Assert.StartsWith("The bucket was dropped", (await RefusalAsync(client, new())).Message);
    }

    [Theory]
    [InlineData(Way.Http)]
    [InlineData(Way.Orleans)]
    public async Task The_cursor_of_any_change_resumes_without_a_gap(Way way)
    {
        await using var client = cluster.Client(way);
        var keys = Enumerable.Range(0, 7).Select(static number => $"ä +&/{number}").ToArray();
        foreach (var key in keys.Append("other")) await client.PutAsync(_bucket, key, "v"u8.ToArray());
        Assert.Equal(KvCodes.ChangesOff, (await RefusalAsync(client, new())).Code);
        await SwitchOnAsync(client);
        Assert.Equal(KvCodes.InvalidArgument, (await RefusalAsync(client, new() { Since = "no cursor" })).Code);

        var options = new KvWatchOptions { Prefix = "ä +&/", PageSize = 3, WithValues = true };
        var all = await CatchUpAsync(client, options);
        Assert.All(all, static change => Assert.Equal("v"u8.ToArray(), change.Value.Bytes.ToArray()));
        Assert.Equal(keys, all.Select(static change => change.Key).Distinct().Order());
        foreach (var (index, last) in all.Index())
        {
            var resumed = all.Take(index + 1).Concat(await CatchUpAsync(client, options with { Since = last.Cursor }));
            Assert.Equal(keys, resumed.Select(static change => change.Key).Distinct().Order());
        }
    }

    [Theory]
    [InlineData(Way.Http)]
    [InlineData(Way.Orleans)]
    public async Task A_typed_watch_tells_of_values_siblings_bad_values_and_deletions(Way way)
    {
        await using var client = cluster.Client(way);
        await SwitchOnAsync(client);
        var bucket = client.Bucket<int>(_bucket).WithMerge(static values => values.Sum());
        await using var changes = bucket.WatchAsync().GetAsyncEnumerator(_patience.Token);
        await HearAsync(() => client.PutAsync(_bucket, "k", "1"u8.ToArray()), static change => change.Value == 1);
        await HearAsync(() => client.PutAsync(_bucket, "k", "2"u8.ToArray()), static change => change.Value == 3);
        await HearAsync(() => client.PutAsync(_bucket, "bad", "x"u8.ToArray()), static change => change.Error is not null);
        await HearAsync(() => client.DeleteAsync(_bucket, "k"), static change => change is { Key: "k", IsDeleted: true });

        async Task HearAsync(Func<Task> write, Func<KvChange<int>, bool> isIt)
        {
            await Task.WhenAll(changes.MoveNextAsync().AsTask(), write());
            while (!isIt(changes.Current)) Assert.True(await changes.MoveNextAsync());
        }
    }

    [Fact]
    public async Task A_watch_that_resumes_after_its_first_key_hears_of_that_keys_deletion()
    {
        await using var client = cluster.Client(Way.Http);
        await SwitchOnAsync(client);
        foreach (var key in new[] { "a", "b", "c" }) await client.PutAsync(_bucket, key, "v"u8.ToArray());
        var first = await client.WatchAsync(_bucket).FirstAsync(_patience.Token);
        await client.DeleteAsync(_bucket, first.Key);
        var rest = await CatchUpAsync(client, new() { Since = first.Cursor });
        Assert.Equal(["a", "b", "c"], rest.Select(static change => change.Key).Distinct().Order());
        Assert.True(rest.Last(change => change.Key == first.Key).IsDeleted);
    }

    [Fact]
    public async Task A_page_may_wait_for_up_to_a_minute()
    {
        await using var client = cluster.Client(Way.Http);
        await SwitchOnAsync(client);
        var start = new KvWatchOptions { Since = (await client.ReadChangesAsync(_bucket, new() { Since = KvWatchOptions.Now })).Next };
        await Assert.ThrowsAsync<KvException>(() => client.ReadChangesAsync(_bucket, start, TimeSpan.FromSeconds(60.001)));
        var waiting = client.ReadChangesAsync(_bucket, start, TimeSpan.FromSeconds(60));
        await client.PutAsync(_bucket, "k", "v"u8.ToArray());
        Assert.Equal("k", Assert.Single((await waiting).Changes).Key);
    }

    private async Task SwitchOnAsync(KvClient client) =>
        Assert.True((await client.PutBucketAsync(_bucket, await client.GetBucketAsync(_bucket) with { Changes = true })).Changes);

    private Task<KvException> RefusalAsync(KvClient client, KvWatchOptions options) =>
        Assert.ThrowsAsync<KvException>(async () => await client.WatchAsync(_bucket, options).FirstAsync(_patience.Token));

    private async Task<List<KvChange>> CatchUpAsync(KvClient client, KvWatchOptions options)
    {
        var changes = new List<KvChange>();
        await foreach (var page in client.WatchPagesAsync(_bucket, options, _patience.Token))
        {
            changes.AddRange(page.Changes);
            if (!page.More) break;
        }
        return changes;
    }
}
