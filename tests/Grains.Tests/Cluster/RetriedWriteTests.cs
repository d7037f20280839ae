using System.Text;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Writes;
using OrleansKv.DataTypes;
using OrleansKv.Membership;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Primitives.Rules;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Cluster;

/// <summary>Idempotency keys outside linearizable buckets, on three real silos. Each request goes through the next one.</summary>
public sealed partial class RetriedWriteTests(RetriedWriteTests.ThreeNodes nodes) : IClassFixture<RetriedWriteTests.ThreeNodes>
{
    private KvTestCluster _kv = nodes.Kv;
    private int _turn;

    public static TheoryData<string> Buckets => ["eventual", "strong", "lww"];

    [Theory, MemberData(nameof(Buckets))]
    public async Task A_retried_put_revives_nothing_and_gets_the_first_tag(string bucket)
    {
        var key = KeyIn(bucket);
        var first = await DoneAsync(Put(key, "v", "id"));
        Assert.Null((await _kv.DeleteAsync(key)).Error);
        for (var node = 0; node < 3; node++) Assert.Equal(first.ETag, (await DoneAsync(Put(key, "v", "id"))).ETag);
        Assert.Empty(await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_new_cluster_honors_ids_before_it_has_begun_its_catalog()
    {
        // Two of three founders take writes, but cannot begin a catalog.
        await using var kv = await KvTestCluster.StartAsync(
            2, configure: static options => options with { Members = [.. options.Members, new("Silo_2", 1, "zone-2")] }, isFormed: false);
        await Eventually.TrueAsync(async () => (await kv.PutAsync(KeyIn("eventual"), "ready")).Error is null, "the cluster takes writes");
        var put = Put(KeyIn("eventual"), "v", "id");
        Assert.Null((await kv.Coordinator.PutAsync(put, default)).Error);
        AssertReused((await kv.Coordinator.PutAsync(Put(put.Key, "w", "id"), default)).Error);
        Assert.Equal(0, kv.Service<NodeCatalog>().State.Version);
        Assert.Equal(FeatureLevel.Latest, (await kv.Grains.GetGrain<IClusterGrain>(0).GetNodesAsync()).ClusterLevel);
    }

    [Theory, MemberData(nameof(Buckets))]
    public async Task A_retried_put_leaves_no_duplicate_and_another_request_with_its_key_is_refused(string bucket)
    {
        var key = KeyIn(bucket);
        for (var node = 0; node < 3; node++) await DoneAsync(Put(key, "v", "id"));
        AssertReused((await SendAsync(Put(key, "w", "id"))).Error);
        AssertReused((await SendAsync(Put(key, "v", "id") with { Ttl = TimeSpan.FromHours(1) })).Error);
        AssertReused((await DeleteAsync(key, "id")).Error);
        Assert.Equal(["v"], await _kv.ValuesAsync(key));
    }

    [Theory, MemberData(nameof(Buckets))]
    public async Task A_retried_put_keeps_newer_values_and_its_tokens_do_not_cover_them(string bucket)
    {
        var key = KeyIn(bucket);
        var context = (await DoneAsync(Put(key, "v", "id"))).Context;
        for (var i = 1; i < WriteReceipts.MaxCount; i++)
            context = (await DoneAsync(Put(key, $"{i}", $"id-{i}") with { Context = context, W = 3 })).Context;
        var retried = await DoneAsync(Put(key, "v", "id"));
        Assert.Equal(["31"], await _kv.ValuesAsync(key));
        Assert.Equal(KvErrorCode.PreconditionFailed, (await _kv.PutAsync(key, "x", precondition: new(false, [retried.ETag!]))).Error?.Code);
        if (bucket == "lww") return;
        Assert.Null((await _kv.PutAsync(key, "x", retried.Context)).Error);
        Assert.Equal(["31", "x"], await _kv.ValuesAsync(key));
    }

    [Theory, MemberData(nameof(Buckets))]
    public async Task A_retried_delete_leaves_a_newer_value_even_if_the_first_found_none(string bucket)
    {
        foreach (var hasValue in (bool[])[true, false])
        {
            var key = KeyIn(bucket);
            if (hasValue) await _kv.PutAsync(key, "old");
            Assert.Null((await DeleteAsync(key, "id")).Error);
            await _kv.PutAsync(key, "new", w: 3);
            var retried = await DeleteAsync(key, "id");
            Assert.Null(retried.Error);
            if (bucket != "lww") Assert.Null((await _kv.DeleteAsync(key, retried.Context)).Error);
            Assert.Equal(["new"], await _kv.ValuesAsync(key));
        }
    }

    [Theory, MemberData(nameof(Buckets))]
    public async Task A_retried_condition_does_not_fail_on_its_own_first_attempt(string bucket)
    {
        var key = KeyIn(bucket);
        var create = Put(key, "1", "create") with { Precondition = new(MustBeAbsent: true, []) };
        var created = await DoneAsync(create);
        Assert.Equal(created.ETag, (await DoneAsync(create)).ETag);
        var swap = Put(key, "2", "swap") with { Precondition = new(false, [created.ETag!]), Ttl = KeptTtl.Value };
        Assert.Equal((await DoneAsync(swap)).ETag, (await DoneAsync(swap)).ETag);
        Assert.Null((await _kv.DeleteAsync(key)).Error);
        await DoneAsync(create);
        Assert.Empty(await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_retried_touch_leaves_the_expiry_of_a_newer_value()
    {
        var key = KeyIn("lww");
        var touch = new TouchRequest(key, TimeSpan.FromHours(1)) { IdempotencyKey = "id" };
        await _kv.PutAsync(key, "old");
        Assert.Null((await Next<ICoordinatorGrain>().TouchAsync(touch, default)).Error);
        await _kv.PutAsync(key, "new");
        Assert.Null((await Next<ICoordinatorGrain>().TouchAsync(touch, default)).Error);
        Assert.Null(Assert.Single((await _kv.GetAsync(key)).Siblings).Content.ExpiresAt);
    }

    [Theory, MemberData(nameof(Buckets))]
    public async Task A_retried_bulk_write_revives_nothing(string bucket)
    {
        var (own, other) = (KeyIn(bucket), KeyIn(bucket));
        var bulk = new BulkRequest(bucket, [new(own.Key, [1], IdempotencyKey: "id"), new(other.Key, [2])], GeneratedKey: "door");
        foreach (var request in (BulkRequest[])[bulk, bulk with { IsRepeat = true }])
        {
            Assert.All((await Next<IBulkGrain>().PutManyAsync(request, default)).Results, static result => Assert.Null(result.Error));
            foreach (var key in (ObjectKey[])[own, other])
            {
                Assert.Equal(request.IsRepeat ? 0 : 1, (await _kv.ValuesAsync(key)).Length);
                await _kv.DeleteAsync(key);
            }
        }
    }

    [Theory, MemberData(nameof(Buckets))]
    public async Task A_minter_that_missed_the_first_attempt_learns_of_it_from_the_others(string bucket)
    {
        var key = KeyIn(bucket);
        var (put, homes) = (Put(key, "v", "id"), await _kv.HomesAsync(key));
        var first = await MintAsync(homes[1], put);
        var delete = await MintAsync(homes[1], put with { IdempotencyKey = null }, first.Set!.Context);
        await ReplicaOf(key, homes[2]).MergeAsync(new(key, delete.Set!, ConflictOf(key), 1));

        Assert.Null((await At<ICoordinatorGrain>(homes[0]).PutAsync(put, default)).Error);
        Assert.Empty((await _kv.GetAsync(key, r: 3)).Siblings);
    }

    [Fact]
    public async Task A_retry_is_acknowledged_only_once_W_replicas_have_the_first_attempt()
    {
        var key = KeyIn("eventual");
        var (put, homes) = (Put(key, "v", "id"), await _kv.HomesAsync(key));
        var first = await MintAsync(homes[0], put);
        Assert.Null((await At<ICoordinatorGrain>(homes[0]).PutAsync(put with { W = 3, IsKeyNew = true }, default)).Error);
        foreach (var home in homes)
            Assert.Equal(first.Dot, Assert.Single((await ReplicaOf(key, home).ReadAsync(key, 1)).Set!.Siblings).Dot);
    }

    [Fact]
    public async Task Copies_of_one_put_that_run_at_once_leave_one_version()
    {
        var key = KeyIn("eventual");
        await Task.WhenAll(Enumerable.Range(0, 9).Select(_ => DoneAsync(Put(key, "v", "id"))));
        Assert.Equal(["v"], KvTestCluster.Texts(await _kv.GetAsync(key, r: 3)));
    }

    [Fact]
    public async Task Keys_are_honored_while_the_first_minter_is_dead_and_after_it_has_lost_its_store()
    {
        await using var kv = _kv = await KvTestCluster.StartAsync(3);
        kv.EntersByFirstNode = true;
        var (key, counter) = (KeyIn("eventual"), await ValueOfAsync(DataType.Counter));
        Assert.Null((await At<ICoordinatorGrain>("Silo_2").PutAsync(Put(key, "v", "id") with { W = 3 }, default)).Error);
        Assert.Null((await At<IDataGrain>("Silo_2").UpdateAsync(new(counter, Increment(5), "id", W: 3), default)).Error);
        await kv.DeleteAsync(key, w: 3);
        await kv.KillAsync("Silo_2");
        await CheckAsync("Silo_0");
        await kv.RestartAsync("Silo_2");
        await CheckAsync("Silo_2");

        async Task CheckAsync(string node)
        {
            Assert.Null((await At<ICoordinatorGrain>(node).PutAsync(Put(key, "v", "id"), default)).Error);
            AssertReused((await At<IDataGrain>(node).UpdateAsync(new(counter, Increment(7), "id"), default)).Error);
            Assert.Empty(await kv.ValuesAsync(key));
        }
    }

    [Fact]
    public async Task Below_feature_level_3_no_record_has_a_receipt()
    {
        await using var kv = _kv = await KvTestCluster.StartAsync(
            1, static options => options with { Coordination = options.Coordination with { MaxFeatureLevel = FeatureLevel.Catalog } });
        var key = KeyIn("eventual");
        for (var i = 0; i < 2; i++) Assert.Null((await kv.Coordinator.PutAsync(Put(key, "v", "id"), default)).Error);
        Assert.True((await ReplicaOf(key, "Silo_0").ReadAsync(key, 1)).Set is { Siblings.Length: 2, Receipts: null });
    }

    private static ObjectKey KeyIn(string bucket) => new(bucket, Guid.NewGuid().ToString("N"));

    private static PutRequest Put(ObjectKey key, string value, string id) =>
        new(key, [.. Encoding.UTF8.GetBytes(value)], "text/plain", null, null, null, null) { IdempotencyKey = id };

    private static ConflictPolicy ConflictOf(ObjectKey key) => key.Bucket == "lww" ? ConflictPolicy.LastWriteWins : ConflictPolicy.Siblings;

    private static void AssertReused(RequestError? error) =>
        Assert.Equal((KvErrorCode.InvalidArgument, RequestRules.KeyReused.Detail), (error?.Code, error?.Detail));

    private T At<T>(string node) where T : IGrainWithIntegerKey => _kv.ServiceOf<IGrainFactory>(node).GetGrain<T>(0);

    private T Next<T>() where T : IGrainWithIntegerKey => At<T>($"Silo_{_turn++ % 3}");

    private Task<PutResult> SendAsync(PutRequest put) => Next<ICoordinatorGrain>().PutAsync(put, default).AsTask();

    private async Task<PutResult> DoneAsync(PutRequest put)
    {
        var result = await SendAsync(put);
        Assert.Null(result.Error);
        return result;
    }

    private Task<PutResult> DeleteAsync(ObjectKey key, string id) =>
        Next<ICoordinatorGrain>().DeleteAsync(new(key, null, null, null, null) { IdempotencyKey = id }, default).AsTask();

    private IKeyRangeGrain ReplicaOf(ObjectKey key, string node)
    {
        var range = KeySpace.RangeOf(key.Bucket, key.Key, _kv.Service<CurrentRing>().Snapshot.KeyRanges);
        return _kv.Grains.GetGrain<IKeyRangeGrain>($"{range}@{node}");
    }

    /// <summary>Has one replica make a put, or with a context a delete, of which no other hears.</summary>
    private async Task<WriteReply> MintAsync(string node, PutRequest put, CausalContext? deleted = null)
    {
        var content = deleted is null ? ValueChecksum.Create(put.Value, put.ContentType) : ValueChecksum.CreateTombstone();
        var command = new WriteCommand(
            put.Key, content, deleted ?? CausalContext.Empty, ConflictOf(put.Key), null, null, 1, DateTimeOffset.MaxValue);
        var id = WriteIds.Of(_kv.Service<Peers>(), put, isDelete: false);
        var reply = await ReplicaOf(put.Key, node).WriteAsync(command with { WriteId = id });
        Assert.Equal(WriteStatus.Stored, reply.Status);
        return reply;
    }

    public sealed class ThreeNodes : IAsyncLifetime
    {
        internal KvTestCluster Kv { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            Kv = await KvTestCluster.StartAsync(3, pausesAntiEntropy: true);
            var plain = new BucketProperties(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);
            Assert.Null((await Kv.Coordinator.PutBucketAsync("strong", plain with { Consistency = Consistency.Strong }, default)).Error);
            var lww = plain with { Conflict = ConflictPolicy.LastWriteWins };
            Assert.Null((await Kv.Coordinator.PutBucketAsync("lww", lww, default)).Error);
        }

        public async Task DisposeAsync() => await Kv.DisposeAsync();
    }
}
