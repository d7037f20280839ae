using OrleansKv.AntiEntropy;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Rules;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Services.Handoff;
using OrleansKv.Topology.Ring;
using OrleansKv.Transfer;
using OrleansKv.Versioning;

namespace OrleansKv.Handoff;

/// <summary>A replica that drops what others have, whoever its home replicas are: that is for the caller to know.</summary>
public sealed class ReplicaHandOverTests : IAsyncLifetime
{
    private static readonly ObjectKey Key = new("b", "k");
    private static readonly ObjectKey Other = new("b", "other");
    private KvTestCluster _kv = null!;

    private IKeyRangeGrain Replica => _kv.Grains.GetGrain<IKeyRangeGrain>("0@Silo_0");

    private IReplicaHandOverGrain HandOver => Replica.AsReference<IReplicaHandOverGrain>();

    // The hint sender must not run: it drops hints for a node that is not in the ring.
    public async Task InitializeAsync() => _kv = await KvTestCluster.StartAsync(
        1, static options => options with { Handoff = options.Handoff with { RetryInterval = TimeSpan.FromHours(1) } });

    public async Task DisposeAsync() => await _kv.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Versions_that_the_node_minted_itself_are_forgotten_only_with_a_new_epoch(bool isOwn)
    {
        var before = (await WriteAsync(Other)).Actor;
        if (isOwn) await WriteAsync(Key);
        else await MergeAsync(1);
        var keys = await ListAsync();
        var kept = (await Replica.ReadAsync(Other, 1)).Set!;
        Assert.Equal(2, keys.Keys.Length);
        // The other key is written again, and so stays.
        await WriteAsync(Other);
        Assert.Equal(1, await HandOver.DropAsync(1, keys.Keys));
        Assert.Equal(ReadStatus.Missing, (await Replica.ReadAsync(Key, 1)).Status);
        Assert.True((await Replica.ReadAsync(Other, 1)).Set!.Context.Contains(kept.Siblings.Single().Dot));
        Assert.Equal(isOwn, (await WriteAsync(Other)).Actor != before);
    }

    [Fact]
    public async Task The_slices_of_one_listing_cost_one_epoch()
    {
        var first = (await WriteAsync(Key)).Actor;
        await WriteAsync(Other);
        var (keys, epochs) = ((await ListAsync()).Keys, new HashSet<Actor>());
        foreach (var key in keys)
        {
            // So many that they are not read to see who minted them.
            await HandOver.DropAsync(1, [.. Enumerable.Repeat(key, ReplicaHandOver.MaxReadToDrop + 1)]);
            epochs.Add((await WriteAsync(new ObjectKey("b", "stays"))).Actor);
        }

        Assert.NotEqual(first, Assert.Single(epochs));
    }

    [Fact]
    public async Task A_key_of_which_a_home_replica_is_away_waits_and_gets_a_hint_that_keeps_it()
    {
        await MergeAsync(1);
        var all = await ListAsync();
        Assert.Equal((1, 0, 0), (all.Keys.Length, all.Waiting, all.Busy));
        var waiting = await ListAsync(away: "Silo_0");
        Assert.Equal((0, 1, 0), (waiting.Keys.Length, waiting.Waiting, waiting.Busy));

        // Written by a coordinator that could not reach another node.
        await MergeAsync(2, new StandIn(["away"], 3));
        var hinted = await ListAsync();
        Assert.Equal((0, 0, 1), (hinted.Keys.Length, hinted.Waiting, hinted.Busy));
        Assert.Equal(0, await HandOver.DropAsync(1, all.Keys));
    }

    /// <summary>So the change can end, and the next one gives the keys another home.</summary>
    [Theory]
    [InlineData("Silo_0", 0, 0)]
    [InlineData("other", 1, 0)]
    [InlineData(null, 0, 1)]
    public async Task Keys_whose_only_home_was_removed_stay_with_a_member_and_go_from_a_node_that_leaves(string? member, int going, int busy)
    {
        var one = new QuorumSize(QuorumKind.Count, 1);
        Assert.Null((await _kv.Coordinator.PutBucketAsync("b", new BucketProperties(1, one, one, ConflictPolicy.Siblings, Consistency.Eventual), CancellationToken.None)).Error);
        await MergeAsync(1);
        var first = _kv.Service<CurrentRing>().Snapshot;
        // The one that is first on the range's list.
        var dead = Enumerable.Range(0, 100).Select(static i => $"dead-{i}").First(node => RingOf(node, member ?? "Silo_0").HomeReplicas(0, 1)[0] == node);
        _kv.Service<CurrentRing>().DurableVersion = first.Version + 1;
        _kv.Service<CurrentRing>().Become(new RingState(
            first.Version + 1,
            [MembershipOf(1, "Silo_0"), member is null ? MembershipOf(2, dead) : MembershipOf(2, dead, member), MembershipOf(3, "Silo_0")],
            [new RangePlacement(first.KeyRanges, first.Version + 1, 1, 2, MovePhase.Draining)],
            [],
            [new FormerMember(dead, null, WasRemoved: true, first.Version + 1)]));

        var reply = await ListAsync(first.Version + 1);
        Assert.Equal((ExchangeStatus.Ok, going, 0, busy), (reply.Status, reply.Keys.Length, reply.Waiting, reply.Busy));

        HashRing RingOf(params string[] nodes) => new(nodes.Select(static node => new RingMember(node)), first.Ring.Parameters);
        static RingMembership MembershipOf(long id, params string[] nodes) => new(id, [.. nodes.Order(StringComparer.Ordinal).Select(static node => new RingVersionMember(node, 1, RingMember.DefaultZone))]);
    }

    private ValueTask<ForeignKeysReply> ListAsync(long ringVersion = 1, params string[] away) =>
        Replica.AsReference<IReplicaTransferGrain>()
            .ListForeignPageAsync(ringVersion, BucketRules.MaxN, [.. away], getHints: false, firstLeaf: 0, maxKeys: int.MaxValue);

    private async Task<Dot> WriteAsync(ObjectKey key)
    {
        var later = new DateTimeOffset(2100, 1, 1, 0, 0, 0, TimeSpan.Zero);
        var written = await Replica.WriteAsync(new WriteCommand(key, FakeReplicas.Content("v"), CausalContext.Empty, ConflictPolicy.Siblings, null, null, 1, later));
        Assert.Equal(WriteStatus.Stored, written.Status);
        return written.Dot;
    }

    private async Task MergeAsync(ulong counter, StandIn? standIn = null) => Assert.Equal(
        WriteStatus.Stored, await Replica.MergeAsync(new MergeCommand(Key, FakeReplicas.Minted("elsewhere", counter, "v"), ConflictPolicy.Siblings, 1, standIn)));
}
