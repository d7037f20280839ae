using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Access;
using OrleansKv.Catalog;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replication;
using OrleansKv.Ring;
using OrleansKv.Services.Access;
using OrleansKv.Services.Replication;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Upgrade;

public sealed class CatalogImportTests
{
    private static readonly AccessKey Key = new("id", "k", "hash", DateTimeOffset.UnixEpoch, null, []);
    private static readonly BucketProperties Locks = BucketLookup.Linearizable, Plain = Locks with { Consistency = Consistency.Eventual };

    private readonly ConcurrentDictionary<string, MemoryNodeStore> _stores = [];

    [Fact]
    public void What_a_node_has_missed_does_not_come_back()
    {
        var link = new ClusterLink("west", "id", 1, null, []);
        var stale = new CatalogChange
        {
            Buckets = [new("dropped", Plain, 1), new("locks", Plain, 9), new("tuned", Plain, 1)],
            Keys = [Key],
            Links = [new(link, [])],
        };
        var current = new CatalogChange
        {
            Buckets = [new("locks", Locks, 2), new("tuned", Plain with { N = 2 }, 2)],
            Keys = [Key with { WithdrawnAt = DateTimeOffset.UnixEpoch }],
            Deletions = [new("d", "dropped", DeletionScope.Bucket, null, 5)],
            Links = [new(link with { Version = 2 }, [])],
        };
        foreach (var joined in new[] { OldMetadata.Join([stale, current], 0), OldMetadata.Join([current, stale], 0) })
            Assert.Equal(CatalogChange.Write(current with { Level = FeatureLevel.Catalog }), CatalogChange.Write(joined));
    }

    [Fact]
    public async Task A_new_cluster_that_is_held_at_level_1_runs_at_level_2()
    {
        await using var kv = await StartAsync(1);
        await AwaitCatalogAsync(kv, 0);
        var node = await kv.Service<IGrainFactory>().GetGrain<IRingAgreementGrain>("Silo_0").IntroduceAsync();
        Assert.Equal((2, 2), (node.ClusterLevel, node.AllowedLevel));
    }

    [Fact]
    public async Task A_first_member_with_a_new_store_imports_what_the_others_have()
    {
        await MakeOldAsync(1, 2);
        await using var kv = await StartAsync(3);
        await AssertImportedAsync(kv, 0, 1, 2);
    }

    [Fact]
    public async Task A_rise_of_the_level_that_was_stopped_halfway_is_finished()
    {
        await MakeOldAsync(0, 1, 2);
        var begun = new CatalogRecord("begun", 0, 1, CatalogChange.Write(new CatalogChange { Level = FeatureLevel.BeforeCatalog }));
        await SaveAsync(1, RingJournal.StateName, new RingRecord { Catalog = begun });
        await using var kv = await StartAsync(3);
        await AssertImportedAsync(kv, 0, 1, 2);
        Assert.Equal("begun", kv.Service<NodeCatalog>().State.Cluster);
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task Two_of_three_nodes_import_also_after_a_stop_in_the_middle_of_the_vote()
    {
        await MakeOldAsync(0, 1);
        var accepted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (var stopped = await StartAsync(2, absent: 1, LoseAnswer))
        {
            await accepted.Task.WaitAsync(Eventually.Patience);
            Assert.Equal(AccessState.Unknown, stopped.Service<AccessLookup>().State);
        }

        await using var kv = await StartAsync(2, absent: 1);
        await AssertImportedAsync(kv, 0, 1);

        void LoseAnswer(string method)
        {
            if (method != nameof(IRingAgreementGrain.AcceptAsync)) return;
            accepted.TrySetResult();
            throw new IOException("The answer is lost.");
        }
    }

    [Theory]
    [InlineData(2, new[] { 0, 1, 2 })]
    [InlineData(1, new[] { 1, 2 })]
    [InlineData(1, new[] { 0, 1, 2 }, true)]
    [Trait("Part", "long")]
    public async Task A_majority_serves_nothing_while_two_stores_are_absent_new_or_copied(int absent, int[] old, bool hasCopy = false)
    {
        await MakeOldAsync(old);
        if (hasCopy) await SaveAsync(1, "replication", new ReplicationJournal.Kept { IsCopy = true }, "replicator");
        await using var kv = await StartAsync(3, absent);
        // Longer than the wait for a last node.
        var error = await kv.Service<ClusterCatalog>().ChangeAsync(static _ => new CatalogChange(), DateTimeOffset.UtcNow.AddSeconds(8));
        Assert.Equal(ClusterCatalog.NotKnown.NotDone(), error);
        Assert.All(_stores.Keys, node => Assert.Equal(AccessState.Unknown, kv.ServiceOf<AccessLookup>(node).State));
    }

    [Fact]
    public async Task A_node_whose_catalog_is_damaged_does_not_import_again()
    {
        await MakeOldAsync(0);
        await SaveAsync(0, RingJournal.StateName, new RingRecord { Catalog = new("damaged", 6, 7, CatalogChange.Write()) });
        await using var kv = await StartAsync(1);
        Assert.True(kv.Service<NodeCatalog>() is { AwaitsImport: false, Known.IsCompleted: false });
    }

    private static Task AwaitCatalogAsync(KvTestCluster kv, int node) => Eventually.TrueAsync(
        () => Task.FromResult(kv.ServiceOf<NodeCatalog>($"Silo_{node}") is { Known.IsCompleted: true, State.Version: > 0 }),
        "it has a catalog");

    private static async Task AssertImportedAsync(KvTestCluster kv, params int[] nodes)
    {
        foreach (var node in nodes)
        {
            await AwaitCatalogAsync(kv, node);
            var state = kv.ServiceOf<NodeCatalog>($"Silo_{node}").State;
            Assert.Equal((Locks, Key.Id), (state.EntryOf("locks").Properties, Assert.Single(state.Keys).Key));
        }
    }

    private Task MakeOldAsync(params int[] nodes) => Task.WhenAll(nodes.Select(node =>
        SaveAsync(node, "buckets", new OldMetadata.Cache { IsAll = true, Buckets = [new("locks", Locks, 1)], AccessKeys = [Key] })));

    private async Task SaveAsync<T>(int node, string name, T state, string grain = "ring") where T : class, new()
    {
        var clock = new HybridLogicalClock(TimeProvider.System, TimeSpan.FromMinutes(1));
        var states = new NodeStates(StoreOf($"Silo_{node}"), clock, TimeProvider.System, NullLogger<NodeStates>.Instance);
        Assert.True(await states.KeeperOf<T>(name, GrainId.Create(grain, $"Silo_{node}")).SaveAsync(_ => state));
    }

    private MemoryNodeStore StoreOf(string node) => _stores.GetOrAdd(node, static node => new(new Actor(node, 1)));

    private Task<KvTestCluster> StartAsync(int nodes, int absent = 0, Action<string>? afterCall = null) => KvTestCluster.StartAsync(
        nodes,
        options => options with
        {
            Members = [.. Enumerable.Range(0, nodes + absent).Select(static i => new RingMember($"Silo_{i}", 1, $"zone-{i}"))],
            Coordination = options.Coordination with { MaxFeatureLevel = 1 },
        },
        StoreOf, isFormed: false, hasClient: false, configureSilo: (_, silo) => silo.AddIncomingGrainCallFilter(async call =>
        {
            await call.Invoke();
            afterCall?.Invoke(call.MethodName);
        }));
}
