using Microsoft.Extensions.Hosting;
using OrleansKv.Cluster;
using OrleansKv.Hosting;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Storage;

/// <summary>Stores fail in a write that no replica waits for, as compaction and the node's own states make them.</summary>
[Collection(PostgresCollection.Name)]
public sealed class StoreFailureTests(PostgresServer server)
{
    [Fact]
    public async Task An_idle_node_stops_when_its_log_fails()
    {
        var directory = new FakeDirectory();
        await using var kv = await KvTestCluster.StartAsync(1, configureSilo: (_, silo) => silo.UseLogStore(directory));
        await AssertStopsAsync(kv, () =>
        {
            directory.BeforeSync = static () => throw new IOException("the disk is gone");
            return Task.CompletedTask;
        });
    }

    [Fact]
    public async Task An_idle_node_stops_when_its_database_fails()
    {
        await using var stores = new PostgresStores(server);
        await using var kv = await KvTestCluster.StartAsync(1, configureSilo: (_, silo) => silo.UsePostgresStore(stores.Options));
        await AssertStopsAsync(kv, () => server.ExecuteAsync($"ALTER TABLE {stores.SchemaOf("Silo_0")}.records RENAME TO moved"));
    }

    private static async Task AssertStopsAsync(KvTestCluster kv, Func<Task> breakStore)
    {
        var stopping = kv.Service<IHostApplicationLifetime>().ApplicationStopping;
        var range = await kv.Service<INodeStore>().OpenRangeAsync(0, CancellationToken.None);
        Assert.False(stopping.IsCancellationRequested);

        await breakStore();

        await Assert.ThrowsAsync<StoreFailedException>(async () => await range.WriteAsync(LogStores.Key(1), LogStores.SetOf("v")));
        await Eventually.TrueAsync(() => Task.FromResult(stopping.IsCancellationRequested), "the node stops");
    }
}
