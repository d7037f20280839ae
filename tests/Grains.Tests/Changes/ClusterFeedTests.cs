using System.Text;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Hosting;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Storage.Postgres;
using OrleansKv.Versioning;

namespace OrleansKv.Changes;

/// <summary>The feed on real silos and stores. The simulator's scenarios have the faults.</summary>
[Collection(PostgresCollection.Name)]
[Trait("Part", "long")]
public sealed class ClusterFeedTests(PostgresServer server) : IDisposable
{
    private static readonly BucketProperties Fed =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.LastWriteWins, Consistency.Eventual) { Changes = true };

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-feed-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task Nodes_with_each_kind_of_store_report_concurrent_writes_once_and_end_cancelled_waits()
    {
        await using var postgres = new PostgresStores(server);
        await using var kv = await StartAsync(3, (node, silo) =>
        {
            if (node == "Silo_0") silo.UseLogStore(_directory.FullName);
            if (node == "Silo_1") silo.UsePostgresStore(postgres.Options);
        });
        var since = (await ReadAsync(kv, new(ChangesRequest.Now))).Next;
        var keys = await WriteAsync(kv, 400);
        Assert.Equal(keys, await DrainAsync(kv, since));
        Assert.Equal(keys, await DrainAsync(kv, null));

        using var cancellation = new CancellationTokenSource();
        var waiting = ReadAsync(kv, new(since, "new", Wait: ChangesRequest.MaxWait));
        var idle = ReadAsync(kv, new(since, "other", Wait: ChangesRequest.MaxWait), cancellation.Token);
        await ReadersAsync(2);
        await kv.PutAsync(("b", "new"), "");
        Assert.Equal("new", Assert.Single((await waiting).Changes).Key);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => idle);
        await ReadersAsync(0);

        Task ReadersAsync(int count) => Eventually.TrueAsync(
            () => Task.FromResult(Enumerable.Range(0, 3).Sum(i => kv.ServiceOf<NodeJournals>($"Silo_{i}").Readers) == count),
            $"{count} readers wait");
    }

    [Fact]
    public async Task Watchers_that_began_at_different_times_get_each_change_once_and_come_to_share_their_reads()
    {
        await using var kv = await StartAsync(3, static (_, _) => { });
        var cursors = new List<string?>();
        for (var i = 0; i < 10; i++)
        {
            await kv.PutAsync(("b", $"early{i}"), "");
            cursors.Add((await ReadAsync(kv, new(ChangesRequest.Now))).Next);
        }

        var (seen, written) = (cursors.ConvertAll(static _ => new List<string>()), new List<string>());
        await Eventually.TrueAsync(async () =>
        {
            written.Add($"late{written.Count}");
            await Task.WhenAll(Enumerable.Range(0, cursors.Count).Select(FollowAsync).Append(kv.PutAsync(("b", written[^1]), "")));
            return cursors.Distinct().Count() == 1;
        }, "all watchers have the same cursor");
        Assert.All(seen, keys => Assert.Equal(written, keys));

        async Task FollowAsync(int watcher)
        {
            while (!seen[watcher].Contains(written[^1]))
            {
                var page = await ReadAsync(kv, new(cursors[watcher], "late", Wait: ChangesRequest.MaxWait));
                seen[watcher].AddRange(page.Changes.Select(static change => change.Key));
                cursors[watcher] = page.Next;
            }
        }
    }

    [Theory]
    [Trait("Part", "slow")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cursor_outlives_the_only_node(bool isPostgres)
    {
        await using var postgres = new PostgresStores(server);
        string? since;
        List<string> keys;
        await using (var before = await StartAsync(1, Configure))
        {
            await before.PutAsync(("b", "old"), "old");
            since = (await ReadAsync(before, new(ChangesRequest.Now))).Next;
            keys = await WriteAsync(before, 2_000);
        }

        await using var after = await StartAsync(1, Configure);
        Assert.Equal(keys, await DrainAsync(after, since));

        void Configure(string node, ISiloBuilder silo) =>
            _ = isPostgres ? silo.UsePostgresStore(postgres.Options) : silo.UseLogStore(_directory.FullName);
    }

    private static async Task<KvTestCluster> StartAsync(int nodes, Action<string, ISiloBuilder> configure)
    {
        var kv = await KvTestCluster.StartAsync(nodes, static all => all with { Ring = KvTestCluster.SmallRing }, configureSilo: configure);
        var bucket = Fed with { N = nodes };
        Assert.Equal(new BucketResult(null, bucket), await kv.Coordinator.PutBucketAsync("b", bucket, default));
        return kv;
    }

    private static async Task<List<string>> WriteAsync(KvTestCluster kv, int count)
    {
        var keys = Enumerable.Range(0, count).Select(static i => $"ключ-{i:d4}").ToList();
        await Parallel.ForEachAsync(
            keys, new ParallelOptions { MaxDegreeOfParallelism = 16 },
            async (key, _) => Assert.Null((await kv.PutAsync(("b", key), key)).Error));
        return keys;
    }

    private static async Task<ChangePage> ReadAsync(KvTestCluster kv, ChangesRequest request, CancellationToken token = default)
    {
        var page = await kv.Grains.GetGrain<IChangesGrain>(0).ReadAsync("b", request, token);
        Assert.Null(page.Error);
        return page;
    }

    private static async Task<List<string>> DrainAsync(KvTestCluster kv, string? since)
    {
        var values = new List<string>();
        for (var more = true; more;)
        {
            (_, var changes, since, more) = await ReadAsync(kv, new(since, Limit: 37, WithValues: true));
            values.AddRange(changes.Select(static change => Encoding.UTF8.GetString(change.Versions.Single().Value.AsSpan())));
        }
        return [.. values.Order(StringComparer.Ordinal)];
    }
}
