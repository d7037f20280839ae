using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Three home replicas of which two must answer; the coordinator is on the node of the first.</summary>
public sealed class NarrowReadTests
{
    private static readonly TimeSpan Usual = TimeSpan.FromMilliseconds(20);
    private static readonly ReadReply Old = new(ReadStatus.Found, FakeReplicas.Minted("node-0", 1, "old"));
    private static readonly ReadReply Missing = new(ReadStatus.Missing, null);
    private readonly FakeReplicas _replicas = new(5);

    public NarrowReadTests()
    {
        for (var i = 0; i < 3; i++) _replicas.Answered(i, Usual);
    }

    [Fact]
    public void As_many_replicas_are_asked_as_must_answer_and_the_others_by_turns()
    {
        var asked = new List<int>();
        for (var i = 0; i < 6; i++)
        {
            var before = Asked();
            var read = Read();
            int[] now = [.. Asked().Zip(before, static (now, before) => now - before)];
            Assert.Equal((1, 2), (now[0], now.Sum()));
            asked.Add(Array.LastIndexOf(now, 1));
            foreach (var home in _replicas.Homes.Where((_, home) => now[home] == 1)) home.Reads[^1].Answer(Old);
            Assert.Equal(["old"], FakeReplicas.Values(read.Finished().Set!));
        }

        Assert.Equal([1, 2], asked.Distinct().Order());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Of_replicas_that_are_as_fast_the_one_is_asked_for_whose_node_a_batch_waits(int waiting)
    {
        _replicas.Links.To(_replicas.Homes[waiting].Node).Post(0, CallFailed.TimedOut);
        for (var i = 0; i < 6; i++) _ = Read();
        Assert.Equal((6, 0), (Asked()[waiting], Asked()[3 - waiting]));
    }

    [Fact]
    public void Nothing_is_an_answer_too()
    {
        var read = Read();
        foreach (var home in _replicas.Homes.Where(static home => home.Reads.Count > 0)) home.Reads[0].Answer(Missing);
        Assert.True(read.Finished().Set!.IsNothing);
        Assert.Equal(2, Asked().Sum());
    }

    [Fact]
    public void All_are_asked_when_one_is_later_than_its_node_usually_is()
    {
        var read = Read();
        _replicas.Homes[0].Reads[0].Answer(Old);
        _replicas.Time.Advance(Usual * 2);
        Assert.Equal(5, Asked().Sum());
        Answer(Old);
        Assert.Equal(["old"], FakeReplicas.Values(read.Finished().Set!));
    }

    [Fact]
    public void Answers_that_differ_are_joined_and_all_replicas_are_looked_at_beside_that()
    {
        var read = Read();
        var other = _replicas.Homes.Single(home => home != _replicas.Homes[0] && home.Reads.Count > 0);
        _replicas.Time.Advance(TimeSpan.FromMilliseconds(1));
        _replicas.Homes[0].Reads[0].Answer(Old);
        other.Reads[0].Answer(new ReadReply(ReadStatus.Found, FakeReplicas.Minted("node-0", 2, "new", Old.Set)));
        Assert.Contains("new", FakeReplicas.Values(read.Finished().Set!));
        Assert.Equal(5, Asked().Sum());
    }

    [Fact]
    public void The_slower_one_of_the_others_is_left_alone()
    {
        _replicas.Answered(1, Usual * 5);
        for (var i = 0; i < 20; i++) _ = Read();
        Assert.InRange(_replicas.Homes[1].Reads.Count, 0, 1);
    }

    [Fact]
    public void A_late_replica_is_waited_for_when_hedges_have_used_up_their_share()
    {
        while (_replicas.Reader.Hedges.TrySpend()) _replicas.Reader.Hedges.Earn();
        var read = Read();
        _replicas.Time.Advance(Usual * 2);
        Assert.Equal(2, Asked().Sum());
        Answer(Old);
        Assert.Equal(["old"], FakeReplicas.Values(read.Finished().Set!));
    }

    [Fact]
    public void All_are_asked_from_the_outset_where_the_usual_time_is_longer_than_the_request_may_take()
    {
        _ = QuorumRead.RunAsync(_replicas.Reader,
            FakeReplicas.Target(FakeReplicas.Bucket(3), new NeededReplicas(2), _replicas.Time.GetUtcNow() + (Usual / 2), isSloppy: true));
        Assert.Equal([1, 1, 1, 0, 0], Asked());
    }

    [Theory]
    [InlineData(ReadStatus.Corrupt)]
    [InlineData(ReadStatus.StaleRing)]
    internal void All_are_asked_when_one_has_no_answer(ReadStatus status)
    {
        _ = Read();
        foreach (var home in _replicas.Homes.Where(static home => home.Reads.Count > 0)) home.Reads[0].Answer(home == _replicas.Homes[0] ? new ReadReply(status, null) : Old);
        Assert.Equal(5, Asked().Sum());
    }

    [Fact]
    public void All_are_asked_when_one_may_lack_what_its_node_acknowledged_and_the_read_is_strict()
    {
        _ = Read(isSloppy: false);
        foreach (var home in _replicas.Homes.Where(static home => home.Reads.Count > 0)) home.Reads[0].Answer(Old with { CompleteUpTo = home == _replicas.Homes[0] ? 2 : int.MaxValue });
        Assert.Equal(5, Asked().Sum());
    }

    [Fact]
    public void All_are_asked_from_the_outset_where_one_that_would_be_asked_was_lately_away()
    {
        _replicas.Services.Replicas.Fallback(0, _replicas.Homes[0].Node).Calls.StandIn(_replicas.Time);
        _ = Read();
        Assert.Equal([1, 1, 1, 0, 0], Asked());
    }

    [Fact]
    public void One_that_was_lately_away_is_asked_like_any_other_where_no_fallback_can_have_taken_its_place()
    {
        var replicas = new FakeReplicas(3);
        for (var i = 0; i < 3; i++) replicas.Answered(i, Usual);
        replicas.Services.Replicas.Fallback(0, replicas.Homes[0].Node).Calls.StandIn(replicas.Time);
        _ = QuorumRead.RunAsync(
            replicas.Reader,
            FakeReplicas.Target(FakeReplicas.Bucket(3), new NeededReplicas(2), replicas.Time.GetUtcNow() + replicas.Options.RequestTimeout,
                isSloppy: true));
        Assert.Equal(2, replicas.Homes.Sum(static home => home.Reads.Count));
    }

    [Theory]
    [InlineData(10, 32)]
    [InlineData(0, 256)]
    public void One_read_in_32_asks_all_and_fewer_on_a_busy_node(int millisecondsApart, int oneIn)
    {
        var wide = 0;
        for (var i = 0; i < 20 * oneIn; i++)
        {
            _replicas.Time.Advance(TimeSpan.FromMilliseconds(millisecondsApart));
            var before = Asked().Sum();
            _ = Read();
            if (Asked().Sum() - before == 3) wide++;
            foreach (var home in _replicas.Homes.Where(static home => home.Reads.Count > 0))
            {
                home.Reads[0].Answer(Old);
                home.Reads.Clear();
            }
        }

        Assert.InRange(wide, 18, 22);
    }

    private void Answer(ReadReply reply)
    {
        foreach (var home in _replicas.Homes)
            foreach (var read in home.Reads.Where(static read => !read.Completion.Task.IsCompleted)) read.Answer(reply);
    }

    private int[] Asked() => [.. _replicas.Homes.Select(static home => home.Reads.Count)];

    private Task<(RequestError? Error, VersionSet? Set)> Read(bool isSloppy = true) => QuorumRead.RunAsync(
        _replicas.Reader,
        FakeReplicas.Target(
            FakeReplicas.Bucket(3), new NeededReplicas(2), _replicas.Time.GetUtcNow() + _replicas.Options.RequestTimeout, isSloppy));
}
