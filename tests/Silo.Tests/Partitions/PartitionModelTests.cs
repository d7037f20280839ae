using OrleansKv.Client;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Linearizable;
using OrleansKv.Silo.Up;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Silo.Partitions;

public sealed class PartitionModelTests
{
    [Fact]
    [Trait("Part", "long")]
    public async Task Pages_equal_a_sorted_model_with_replicas_dead_stale_and_moving_on_log_stores()
    {
        using var data = new DataDirectory();
        await RunAsync(data.Settings);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Pages_equal_a_sorted_model_with_replicas_dead_stale_and_moving_on_postgres_stores()
    {
        var server = new PostgresServer();
        await server.InitializeAsync();
        try
        {
            await RunAsync(new StoreSettings(StoreKind.Postgres) { ConnectionString = server.ConnectionString });
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    private static async Task RunAsync(StoreSettings store)
    {
        var settings = new UpSettings(3, 0, store)
        {
            Configure = static node => PromptMoves.Configure(node) with { Ring = node.Ring with { KeyRanges = 8 } },
        };
        await using var up = await UpApplication.StartAsync(settings, default);
        await using var client = new KvClient(new KvClientOptions { Endpoints = [new Uri(up.Url)] });
        // The database of KV_TEST_POSTGRES keeps the keys of earlier runs.
        var (plain, linearizable) = ($"plain-{Guid.NewGuid():n}", $"linearizable-{Guid.NewGuid():n}");
        await up.SucceedAsync($"PUT {plain}", """{"partitionBy":"/","conflict":"lww","consistency":"strong"}""");
        await up.SucceedAsync($"PUT {linearizable}", PartitionCalls.Linearizable);
        SortedModel[] models = [new(client, plain, isLinearizable: false), new(client, linearizable, isLinearizable: true)];
        await ChangeAsync(250);
        await Task.WhenAll(models.Select(static model => model.ExpireSomeAsync()));

        // Each node misses changes, and is then one of the two that must answer.
        await up.SucceedAsync("POST /v1/cluster/anti-entropy/pause");
        foreach (var node in up.Nodes)
        {
            await up.Cluster.KillAsync(node);
            await ChangeAsync(40);
            await up.Cluster.RestartAsync(node);
            await up.AwaitAllUpAsync();
        }

        await up.SucceedAsync("POST /v1/cluster/anti-entropy/resume");
        await up.Cluster.StartNewAsync("node-4", weight: null, zone: null);
        await up.AwaitAllUpAsync();
        var plan = await up.SucceedAsync("POST /v1/cluster/plans", """{"changes":[{"change":"replace","node":"node-1","by":"node-4"}]}""");
        await up.SucceedAsync($"POST {plan.Headers.Location}/commit");
        await Eventually.TrueAsync(
            async () =>
            {
                await ChangeAsync(10);
                return (string?)(await up.SucceedAsync($"GET {plan.Headers.Location}")).Json["status"] == "done";
            },
            "the partitions have moved");
        await up.Cluster.KillAsync("node-2");
        await ChangeAsync(10);

        Task ChangeAsync(int changes) => Task.WhenAll(models.Select(model => model.ChangeAndCheckAsync(changes)));
    }
}
