using OrleansKv.Services.Indexes;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Postgres;

[Collection(PostgresCollection.Name)]
public sealed class PostgresIndexTests(PostgresServer server)
{
    private const int Keys = 2 * ListedRange.KeysPerPage;

    [Fact]
    public async Task An_index_that_was_filled_during_writes_equals_one_filled_after_a_restart_and_drops_damaged_rows()
    {
        await using var stores = new PostgresStores(server);
        var (store, range, indexes) = await OpenAsync();
        await WriteAllAsync(static _ => LogStores.SetOf("first"));
        await Task.WhenAll(
            indexes.GetKeysAsync().AsTask(), WriteAllAsync(static _ => VersionSet.Empty),
            WriteAllAsync(static i => i % 4 < 2 ? LogStores.Ending[i % 4] : LogStores.SetOf($"last {i}")));
        var followed = (await indexes.GetKeysAsync()).Buckets.OrderBy(static bucket => bucket.Name).ToList();
        Assert.Equal(Keys / 4, followed.Sum(static bucket => bucket.Totals.Tombstones));

        await (await store.OpenRangeAsync(3, default)).WriteAsync(("b", "k"), LogStores.SetOf("v"));
        Assert.Equal([3, 200], await store.ListRangesAsync());

        await store.DisposeAsync();
        (_, range, indexes) = await OpenAsync();
        Assert.Equal(followed, (await indexes.GetKeysAsync()).Buckets.OrderBy(static bucket => bucket.Name));
        Assert.Equal(Keys, (await range.ListAsync()).Count);

        await server.ExecuteAsync($"UPDATE {stores.SchemaOf()}.records SET checksum = checksum # 1 WHERE bucket = 'b0'");
        Assert.Equal((Keys / 2, Keys / 2), (await indexes.VerifyAsync([]), await indexes.CountAsync()));
        Assert.Equal(Keys / 2, ((IReadsListed)range).Unlisted.Count(static key => key.Bucket == "b0"));

        Task WriteAllAsync(Func<int, VersionSet> setOf) =>
            Task.WhenAll(Enumerable.Range(0, Keys).Select(i => range.WriteAsync(($"b{i % 2}", $"k{i}"), setOf(i)).AsTask()));

        async Task<(PostgresNodeStore, IRangeStore, ReplicaIndexes)> OpenAsync()
        {
            var opened = await stores.OpenAsync();
            var records = await opened.OpenRangeAsync(200, default);
            return (opened, records, new ReplicaIndexes(new NodeIndex(opened), 200, records));
        }
    }
}
