using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Deletions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Replicas;

/// <summary>Writes by the coordinator of a node that is home of the key: its replica makes the version.</summary>
[Trait("Part", "long")]
public sealed class MintingTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<string, FaultyNodeStore> _stores = new();
    private readonly TaskCompletionSource _gate = new();
    private KvTestCluster? _kv;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        // A test that has failed may still hold a write.
        _gate.TrySetResult();
        if (_kv is not null) await _kv.DisposeAsync();
    }

    [Fact]
    public async Task A_write_is_acknowledged_by_others_while_the_node_that_made_the_version_still_stores_it()
    {
        var (kv, _) = await StartAsync(3);
        var (key, _) = await kv.FindKeyAsync(static homes => homes[0] == "Silo_0");
        // Only a replica that is active tells of a version early.
        await ReadAsync(kv, key, "Silo_0");
        var (gate, hasBegun) = HoldWrites(key);
        var result = await Coordinator(kv).PutAsync(Put(key, "v"), CancellationToken.None);
        Assert.Null(result.Error);
        Assert.True(hasBegun.IsCompleted);
        // A coordinator that had waited for this replica would have given it up, and had another one make the version.
        Assert.Equal("Silo_0", Assert.Single((await ReadAsync(kv, key, "Silo_1")).Set!.Siblings).Dot.Actor.Node);

        gate.SetResult();
        kv.EntersByNode = "Silo_0";
        await Eventually.SoonAsync(
            async () => (await ReadAsync(kv, key, "Silo_0")).Status == ReadStatus.Found, "the node has stored it as well");
        // One write is one version, wherever it was stored first.
        Assert.Equal(["v"], await kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_last_write_goes_to_all_replicas_at_once_and_its_answer_waits_for_its_maker()
    {
        var (kv, _) = await StartAsync(3, ConflictPolicy.LastWriteWins);
        var (key, homes) = await kv.FindKeyAsync(static homes => homes[0] == "Silo_0");
        await ReadAsync(kv, key, "Silo_0");
        var (gate, _) = HoldWrites(key);
        var put = Coordinator(kv).PutAsync(Put(key, "v"), CancellationToken.None).AsTask();
        foreach (var other in homes.Skip(1))
            await Eventually.TrueAsync(async () => (await ReadAsync(kv, key, other)).Status == ReadStatus.Found, $"{other} has stored it");
        // Both others answer this later write, so their answers to the first one have come too.
        var later = Put(key with { Key = "later" }, "v") with { W = 3 };
        Assert.Null((await Coordinator(kv).PutAsync(later, CancellationToken.None)).Error);
        Assert.False(put.IsCompleted);

        gate.SetResult();
        Assert.Null((await put).Error);
        Assert.Equal("Silo_0", Assert.Single((await ReadAsync(kv, key, "Silo_0")).Set!.Siblings).Dot.Actor.Node);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_last_write_is_acknowledged_by_the_others_when_its_maker_fails_or_the_deadline_comes(bool fails)
    {
        var (kv, _) = await StartAsync(3, ConflictPolicy.LastWriteWins);
        var (key, homes) = await kv.FindKeyAsync(static homes => homes[0] == "Silo_0");
        await ReadAsync(kv, key, "Silo_0");
        var (gate, _) = HoldWrites(key);
        var timeout = kv.Service<CoordinationOptions>().ReplicaTimeout - TimeSpan.FromSeconds(1);
        var put = Coordinator(kv).PutAsync(Put(key, "v") with { Timeout = timeout }, CancellationToken.None).AsTask();
        await Eventually.TrueAsync(async () => (await ReadAsync(kv, key, homes[1])).Status == ReadStatus.Found, "another has stored it");
        if (fails) gate.SetException(new StoreFullException("full"));
        Assert.Null((await put).Error);
        Assert.Equal("Silo_0", Assert.Single((await ReadAsync(kv, key, homes[1])).Set!.Siblings).Dot.Actor.Node);
        gate.TrySetResult();
    }

    [Fact]
    public async Task A_conditional_write_that_its_maker_has_told_of_and_then_forgotten_is_not_acknowledged()
    {
        var (kv, _) = await StartAsync(3);
        var (key, homes) = await kv.FindKeyAsync(static homes => homes[0] == "Silo_0");
        var (gate, _) = HoldWrites(key);

        var put = Coordinator(kv).PutAsync(Put(key, "v") with { Precondition = new(true, []) }, CancellationToken.None).AsTask();
        await Eventually.TrueAsync(async () => (await ReadAsync(kv, key, homes[1])).Status == ReadStatus.Found, "another has stored it");
        gate.SetException(new StoreFullException("full"));

        Assert.Equal(KvErrorCode.QuorumNotMet, (await put).Error?.Code);
    }

    [Fact]
    public async Task In_a_strong_last_write_wins_bucket_no_version_is_acknowledged_that_its_maker_has_not_stored()
    {
        var (kv, _) = await StartAsync(3, ConflictPolicy.LastWriteWins, Consistency.Strong);
        var (key, homes) = await kv.FindKeyAsync(static homes => homes[0] == "Silo_0");
        await ReadAsync(kv, key, "Silo_0");
        var (gate, hasBegun) = HoldWrites(key);
        Assert.Null((await Coordinator(kv).PutAsync(Put(key, "v"), CancellationToken.None)).Error);
        Assert.True(hasBegun.IsCompleted);
        Assert.Equal(homes[1], Assert.Single((await ReadAsync(kv, key, homes[1])).Set!.Siblings).Dot.Actor.Node);
        gate.SetResult();
    }

    [Theory]
    [InlineData(ConflictPolicy.LastWriteWins, 0, true)]
    [InlineData(ConflictPolicy.LastWriteWins, 1, false)]
    [InlineData(ConflictPolicy.Siblings, 1, true)]
    public async Task A_last_write_whose_time_is_ahead_of_the_clock_is_told_of_only_when_it_is_durable(
        ConflictPolicy conflict, int hoursAhead, bool isToldEarly)
    {
        var (kv, key) = await StartAsync(1);
        var (gate, hasBegun) = HoldWrites(key);
        var seen = new HybridTimestamp(DateTimeOffset.UtcNow.AddHours(hoursAhead).ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);
        var context = CausalContext.Empty.With(new Dot(new Actor("elsewhere", 1), 1), seen);
        var minted = new TaskCompletionSource<WriteReply>();
        var own = kv.Service<OwnReplicas>().Find(0)!;
        var stored = own.MintAsync(Command(key, "v") with { Context = context, Conflict = conflict }, isOperation: false, minted);
        await hasBegun;
        // This call's turn comes after the one in which the write began.
        await kv.Service<IGrainFactory>().GetGrain<IKeyRangeGrain>("0@Silo_0").ReadAsync(key, 1);
        Assert.Equal(isToldEarly, minted.Task.IsCompleted);
        gate.SetResult();
        Assert.Equal(WriteStatus.Stored, (await stored).Status);
    }

    [Fact]
    public async Task A_sweep_removes_a_new_key_that_still_waits_for_the_store()
    {
        var (kv, first) = await StartAsync(1);
        var (key, own) = (first with { Key = "new" }, kv.Service<OwnReplicas>().Find(0)!);
        var (gate, hasBegun) = HoldWrites(key);
        var stored = own.MintAsync(Command(key, "v"), isOperation: false, early: null);
        await hasBegun;
        var cutoff = kv.Service<HybridLogicalClock>().Next().UnixMilliseconds;
        kv.Service<DeletionTable>().Learn([new Deletion("1", key.Bucket, DeletionScope.Keys, null, cutoff)]);
        var purged = own.PurgeAsync(key);
        // This call's turn comes after the one in which the purge began.
        Assert.Contains(key, await own.ListAsync(key.Bucket).SingleAsync());

        gate.SetResult();
        await Task.WhenAll(stored, purged);
        Assert.Null(await (await _stores["Silo_0"].OpenRangeAsync(0, default)).ReadAsync(key));
    }

    [Fact]
    public async Task A_version_that_others_were_told_of_and_the_store_refused_ends_the_epoch()
    {
        var (kv, key) = await StartAsync(1);
        var (gate, _) = HoldWrites(key);
        var own = kv.Service<OwnReplicas>().Find(0)!;
        var minted = new TaskCompletionSource<WriteReply>();
        var stored = own.MintAsync(Command(key, "refused"), isOperation: false, minted);
        var told = await minted.Task;
        Assert.Equal(WriteStatus.Stored, told.Status);
        Assert.False(stored.IsCompleted);

        gate.SetException(new StoreFullException("full"));
        Assert.Equal(WriteStatus.StoreFull, (await stored).Status);
        _stores["Silo_0"].BeforeWrite = null;
        var next = await kv.Service<IGrainFactory>().GetGrain<IKeyRangeGrain>("0@Silo_0").WriteAsync(Command(key, "next"));
        // A later dot of the same epoch would count as having seen the one that was refused, and others have that.
        Assert.NotEqual(told.Dot.Actor, next.Dot.Actor);
        Assert.False(next.Set!.Context.Contains(told.Dot));
    }

    [Fact]
    public async Task A_version_is_told_of_only_when_it_is_durable_where_a_crash_does_not_end_the_epoch()
    {
        var (kv, key) = await StartAsync(1, beginsEpochAfterCrash: false);
        var (gate, hasBegun) = HoldWrites(key);
        var own = kv.Service<OwnReplicas>().Find(0)!;
        var minted = new TaskCompletionSource<WriteReply>();
        var stored = own.MintAsync(Command(key, "v"), isOperation: false, minted);
        await hasBegun;
        Assert.False(minted.Task.IsCompleted);
        gate.SetResult();
        Assert.Equal(WriteStatus.Stored, (await stored).Status);
        Assert.False(minted.Task.IsCompleted);
    }

    private static ICoordinatorGrain Coordinator(KvTestCluster kv) => kv.ServiceOf<ICoordinatorGrain>("Silo_0");

    private static ValueTask<ReadReply> ReadAsync(KvTestCluster kv, ObjectKey key, string node)
    {
        var range = KeySpace.RangeOf(key.Bucket, key.Key, kv.Service<CurrentRing>().Snapshot.KeyRanges);
        return kv.Service<IGrainFactory>().GetGrain<IKeyRangeGrain>($"{range}@{node}").ReadAsync(key, 1);
    }

    private static PutRequest Put(ObjectKey key, string value) =>
        new(key, [.. System.Text.Encoding.UTF8.GetBytes(value)], "text/plain", null, null, null, null);

    private static WriteCommand Command(ObjectKey key, string value) => new(
        key, FakeReplicas.Content(value), CausalContext.Empty, ConflictPolicy.Siblings, null, null, 1, DateTimeOffset.MaxValue);

    /// <summary>Has the first node's writes of a key wait for a gate.</summary>
    private (TaskCompletionSource Gate, Task HasBegun) HoldWrites(ObjectKey key)
    {
        var hasBegun = new TaskCompletionSource();
        _stores["Silo_0"].BeforeWrite = (written, _) =>
        {
            if (written != key) return Task.CompletedTask;
            hasBegun.TrySetResult();
            return _gate.Task;
        };
        return (_gate, hasBegun.Task);
    }

    /// <summary>Starts a cluster whose first node's coordinator and replicas are active.</summary>
    private async Task<(KvTestCluster Kv, ObjectKey Key)> StartAsync(
        int nodes, ConflictPolicy conflict = ConflictPolicy.Siblings, Consistency consistency = Consistency.Eventual,
        bool beginsEpochAfterCrash = true)
    {
        var bucket = new BucketProperties(3, QuorumSize.Quorum, QuorumSize.Quorum, conflict, consistency);
        _kv = await KvTestCluster.StartAsync(
            nodes,
            options => options with { Coordination = options.Coordination with { DefaultBucket = bucket } },
            stores: node => _stores[node] = new FaultyNodeStore(new Actor(node, 1)) { BeginsEpochAfterCrash = beginsEpochAfterCrash });
        var written = new ObjectKey("b", "k");
        await _kv.ServiceOf<IGrainFactory>("Silo_0").GetGrain<IKeyRangeGrain>("0@Silo_0").ReadAsync(written, 1);
        for (var i = 0; i <= Environment.ProcessorCount; i++)
            Assert.Null((await Coordinator(_kv).PutAsync(Put(written with { Key = "first" }, "v"), CancellationToken.None)).Error);
        return (_kv, written);
    }
}
