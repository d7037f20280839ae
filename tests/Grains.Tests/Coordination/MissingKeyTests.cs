using OrleansKv.Coordination.Reads;
using OrleansKv.Replicas;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>That a key has no value is said by home replicas: a fallback that has nothing of it proves nothing.</summary>
public sealed class MissingKeyTests
{
    private static readonly ReadReply Missing = new(ReadStatus.Missing, null);
    private readonly FakeReplicas _replicas = new(5);

    [Fact]
    public void A_read_that_only_fallbacks_answer_is_tried_again_and_finds_what_slow_home_replicas_have()
    {
        var read = Read();
        _replicas.Time.Advance(_replicas.Options.ReplicaTimeout);
        _replicas.Homes[3].Reads[0].Answer(Missing);
        _replicas.Homes[4].Reads[0].Answer(Missing);
        Assert.False(read.IsCompleted);

        _replicas.Time.Advance(TimeSpan.FromMilliseconds(50));
        foreach (var home in _replicas.Homes[..2]) home.Reads[1].Answer(new ReadReply(ReadStatus.Found, FakeReplicas.Minted("node-9", 1, "here")));

        var (error, set) = read.Finished();
        Assert.Null(error);
        Assert.Equal(["here"], FakeReplicas.Values(set!));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_waits_for_a_home_replica_that_may_still_say_whether_there_is_something(bool isThere)
    {
        _replicas.Membership.Set(_replicas.Homes[0].Node, SiloStatus.Dead);
        // It was given up lately, so that the quorum does not wait for it.
        var range = KeySpace.RangeOf(FakeReplicas.Key.Bucket, FakeReplicas.Key.Key, _replicas.Services.Replicas.Ring.KeyRanges);
        _replicas.Services.Replicas.Fallback(range, _replicas.Homes[2].Node).Calls.StandIn(_replicas.Time);
        var read = Read();
        _replicas.Homes[1].Reads[0].Answer(Missing);
        _replicas.Homes[3].Reads[0].Answer(Missing);
        _replicas.Time.Advance(_replicas.Options.ReplicaTimeout / 2);
        Assert.False(read.IsCompleted);

        _replicas.Homes[2].Reads[0].Answer(isThere ? new ReadReply(ReadStatus.Found, FakeReplicas.Minted("node-9", 1, "here")) : Missing);
        if (!isThere)
        {
            // It may lack what another fallback keeps for it.
            _replicas.Homes[4].Reads[0].Answer(Missing);
            foreach (var home in _replicas.Homes[1..3]) home.Reads[1].Answer(Missing);
        }

        Assert.Equal(isThere ? ["here"] : [], FakeReplicas.Values(read.Finished().Set!));
    }

    [Fact]
    public void With_too_few_home_replicas_up_a_read_that_finds_nothing_fails_at_once()
    {
        foreach (var home in _replicas.Homes[..2]) _replicas.Membership.Set(home.Node, SiloStatus.Dead);
        var read = Read();
        foreach (var replica in _replicas.Homes[2..]) replica.Reads[0].Answer(Missing);

        var error = read.Finished().Error!;
        Assert.Equal((KvErrorCode.QuorumNotMet, 2, 1), (error.Code, error.Needed, error.Got));
    }

    [Fact]
    public void With_too_few_home_replicas_up_a_read_finds_what_one_of_the_others_has()
    {
        foreach (var home in _replicas.Homes[..2]) _replicas.Membership.Set(home.Node, SiloStatus.Dead);
        var read = Read();
        _replicas.Homes[2].Reads[0].Answer(new ReadReply(ReadStatus.Found, FakeReplicas.Minted("node-9", 1, "here")));
        foreach (var fallback in _replicas.Homes[3..]) fallback.Reads[0].Answer(Missing);

        Assert.Equal(["here"], FakeReplicas.Values(read.Finished().Set!));
    }

    [Fact]
    public void Enough_home_replicas_say_that_there_is_nothing()
    {
        _replicas.Membership.Set(_replicas.Homes[0].Node, SiloStatus.Dead);
        var read = Read();
        foreach (var replica in _replicas.Homes[1..4]) replica.Reads[0].Answer(Missing);

        Assert.True(read.Finished().Set!.IsNothing);
    }

    [Fact]
    public void Where_the_home_replicas_have_just_come_back_a_read_finds_what_fallbacks_keep_for_them()
    {
        ComeBack();
        var read = Read();
        foreach (var home in _replicas.Homes[..3]) home.Reads[0].Answer(Missing);
        Assert.False(read.IsCompleted);
        _replicas.Homes[3].Reads[0].Answer(new ReadReply(ReadStatus.Found, FakeReplicas.Minted("node-9", 1, "kept")));
        _replicas.Homes[4].Reads[0].Fail(new InvalidOperationException("broken"));

        Assert.Equal(["kept"], FakeReplicas.Values(read.Finished().Set!));
    }

    [Fact]
    public void And_it_looks_at_the_home_replicas_again_as_a_fallback_may_have_handed_over_meanwhile()
    {
        ComeBack();
        var read = Read();
        foreach (var replica in _replicas.Homes) replica.Reads[0].Answer(Missing);
        Assert.False(read.IsCompleted);
        foreach (var home in _replicas.Homes[..3]) home.Reads[1].Answer(Missing);

        Assert.True(read.Finished().Set!.IsNothing);
        Assert.Single(_replicas.Homes[3].Reads);
    }

    [Fact]
    public void A_home_replica_whose_silo_is_another_one_than_before_was_away_though_nobody_had_called_it_meanwhile()
    {
        foreach (var home in _replicas.Homes[..3])
        {
            _replicas.Membership.Set(home.Node, SiloStatus.Dead);
            _replicas.Membership.Set(home.Node, SiloStatus.Active, generation: 2);
        }

        var read = Read();
        foreach (var home in _replicas.Homes[..3]) home.Reads[0].Answer(Missing);
        Assert.False(read.IsCompleted);
        Assert.Single(_replicas.Homes[3].Reads);
    }

    /// <summary>Lets fallbacks have stood in for all home replicas lately.</summary>
    private void ComeBack()
    {
        var range = KeySpace.RangeOf(FakeReplicas.Key.Bucket, FakeReplicas.Key.Key, _replicas.Services.Replicas.Ring.KeyRanges);
        foreach (var home in _replicas.Homes[..3]) _replicas.Services.Replicas.Fallback(range, home.Node).Calls.StandIn(_replicas.Time);
    }

    private Task<(RequestError? Error, VersionSet? Set)> Read() => QuorumRead.RunAsync(
        _replicas.Reader,
        FakeReplicas.Target(FakeReplicas.Bucket(3), new(2), _replicas.Time.GetUtcNow() + _replicas.Options.RequestTimeout, isSloppy: true));
}
