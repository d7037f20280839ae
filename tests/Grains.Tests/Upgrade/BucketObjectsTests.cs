using OrleansKv.Replicas;
using OrleansKv.Upgrade;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

public sealed class BucketObjectsTests
{
    private readonly FakeReplicas _replicas = new(3);
    private readonly BucketObjects _buckets;

    public BucketObjectsTests() => _buckets = _replicas.Buckets();

    [Fact]
    public void A_lookup_that_met_no_quorum_is_not_repeated_by_each_request_but_soon()
    {
        var refusal = FailToFind();
        var asked = Reads;
        for (var i = 0; i < 10; i++) Assert.Equal(refusal, Find().Finished().Error);
        Assert.Equal(asked, Reads);

        foreach (var back in _replicas.Homes.Skip(1)) _replicas.Membership.Set(back.Node, SiloStatus.Active, generation: 2);
        _replicas.Time.Advance(BucketCache.FailurePause - TimeSpan.FromTicks(1));
        Assert.Equal(refusal, Find().Finished().Error);
        _replicas.Time.Advance(TimeSpan.FromTicks(1));
        Assert.False(Find().IsCompleted);
        Assert.True(Reads > asked);
    }

    [Fact]
    public void A_lookup_that_fails_holds_up_none_of_another_bucket()
    {
        _ = FailToFind();
        var asked = Reads;
        _ = Find("other");
        Assert.True(Reads > asked);
    }

    [Fact]
    public void A_request_that_has_no_time_for_another_try_makes_no_other_fail()
    {
        _ = FailToFind(QuorumRead.Retry.Longest);
        var asked = Reads;
        _ = Find();
        Assert.True(Reads > asked);
    }

    [Fact]
    public void Every_node_that_is_up_is_told_of_properties_also_one_that_gossip_has_not_heard_of()
    {
        _replicas.Membership.Set("node-just-started", SiloStatus.Active);
        var content = ValueChecksum.Create(BucketDocument.Write(BucketLookup.Linearizable), "application/json");
        var set = VersionSets.Write(
            VersionSet.Empty,
            new Dot(new Actor("node-0", 1), 1),
            content,
            CausalContext.Empty,
            new HybridTimestamp(1),
            ConflictPolicy.LastWriteWins,
            new VersioningOptions());
        _replicas.Catalog.IsAll = true;
        var published = _buckets.PublishAsync(
            "b", BucketLookup.Linearizable, _replicas.Time.GetUtcNow() + _replicas.Options.RequestTimeout);
        foreach (var home in _replicas.Homes) home.Reads[^1].Answer(new ReadReply(ReadStatus.Found, set));
        Assert.Null(published.Finished());
        var told = ((FakeGrainFactory)_replicas.Services.Grains).Called;
        Assert.Equal(["node-0", "node-1", "node-2", "node-just-started"], told.Distinct().Order(StringComparer.Ordinal));
    }

    /// <summary>Looks the bucket up while only one of the nodes that know it can be reached.</summary>
    private RequestError FailToFind(TimeSpan? time = null)
    {
        foreach (var away in _replicas.Homes.Skip(1)) _replicas.Membership.Set(away.Node, SiloStatus.Dead);
        var found = Find(time: time);
        _replicas.Homes[0].Reads[^1].Answer(new ReadReply(ReadStatus.Missing, null));
        var refusal = found.Finished().Error;
        Assert.Equal(KvErrorCode.QuorumNotMet, refusal!.Code);
        return refusal;
    }

    private int Reads => _replicas.Homes.Sum(static home => home.Reads.Count);

    private Task<(RequestError? Error, BucketProperties? Properties)> Find(string bucket = "b", TimeSpan? time = null) =>
        _buckets.FindAsync(bucket, _replicas.Time.GetUtcNow() + (time ?? _replicas.Options.RequestTimeout), isStrict: true).AsTask();
}
