using OrleansKv.Coordination;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Walks;
using OrleansKv.Listing;
using OrleansKv.Ring;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Listings of buckets that have no keys in most ranges.</summary>
public sealed class SparseListingTests
{
    private static readonly BucketProperties OneCopy = Scenario.Plain with { N = 1 };

    [Theory]
    [InlineData(32)]
    [InlineData(1_024)]
    public Task A_tiny_bucket_takes_no_more_messages_with_more_key_ranges(int keyRanges) => Scenario.RunAsync(6, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain);
        for (var i = 0; i < 3; i++) kv.Write(0, Scenario.Put("b", i));
        kv.Pass(5);
        var messages = kv.CountMessages(() => Assert.Equal(["k0", "k1", "k2"], List(kv, 0)), "ListKeys", "FindRanges");
        Assert.InRange(messages, 1, 100);
    }, keyRanges: keyRanges);

    [Fact]
    public Task A_write_that_only_a_fallback_holds_is_listed_also_if_the_fallback_is_late() => Scenario.RunAsync(5, kv =>
    {
        var nodes = MakeBucketWithLateKey(kv, out var bucket);
        var (fallback, reader) = (nodes[1], nodes[4]);
        kv.StrandAt(fallback, bucket);
        Assert.Equal(["k0"], List(kv, reader, bucket));
        kv.Link(reader, fallback).ExtraDelay = TimeSpan.FromMilliseconds(300);
        Assert.Equal(["k0"], List(kv, reader, bucket));
    });

    [Fact]
    public Task A_write_that_is_handed_off_between_the_answers_of_its_home_and_its_fallback_is_listed() => Scenario.RunAsync(5, kv =>
    {
        var nodes = MakeBucketWithLateKey(kv, out var bucket);
        var (home, fallback, reader) = (nodes[0], nodes[1], nodes[4]);
        var (range, links) = (kv.Place(bucket, 0).Range, kv.StrandAt(fallback, bucket));
        foreach (var link in links) link.Mend();
        // The home answers at once, and the fallback when it has handed the key off.
        kv.Link(reader, fallback).ExtraDelay = TimeSpan.FromSeconds(9);
        var empty = kv.At(reader, node =>
        {
            var peers = node.Service<Peers>();
            var patient = peers with { Options = peers.Options with { ReplicaTimeout = TimeSpan.FromSeconds(40) } };
            return new ValueTask<EmptyRanges>(EmptyRanges.FindAsync(patient, bucket, 1, new NeededReplicas(1)));
        });
        Assert.Equal((true, false), (kv.Holds(home, bucket, 0), kv.Holds(fallback, bucket, 0)));
        Assert.Equal([range], Enumerable.Range(0, 32).Where(each => !empty.Contains(each)));
    });

    [Fact]
    public Task A_range_whose_only_replica_is_dead_or_wiped_and_cut_off_does_not_pass_for_empty() => Scenario.RunAsync(5, kv =>
    {
        var nodes = MakeBucketWithLateKey(kv, out var bucket);
        var (home, reader, range) = (nodes[0], nodes[4], kv.Place(bucket, 0).Range);
        Assert.True(IsEmpty());
        kv.Nodes[home].Kill();
        Assert.False(IsEmpty());

        kv.Nodes[home].Wipe();
        foreach (var link in kv.LinksAround(node => node == home).Except([kv.Link(home, reader), kv.Link(reader, home)])) link.Cut();
        kv.Run(kv.Nodes[home].StartAsync);
        kv.Pass(5);
        Assert.True(kv.Nodes[reader].Service<Peers>().IsReachable($"n{home}"));
        Assert.False(IsEmpty());

        bool IsEmpty() => kv.At(reader, node => new ValueTask<EmptyRanges>(EmptyRanges.FindAsync(node.Service<Peers>(), bucket, 1, new(1))))
            .Contains(range);
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task Every_listing_during_a_ring_change_has_each_key_once() => Scenario.RunAsync(6, spares: 1, test: kv =>
    {
        kv.MakeBucket("b", Scenario.Plain);
        for (var i = 0; i < 8; i++) kv.Write(1, Scenario.Put("b", i));
        var id = kv.At(1, static node => node.Plans.StageAsync([new(RingChangeKind.Join, "n6"), new(RingChangeKind.Leave, "n0")]))
            .Plans[0].Plan.Id;
        Assert.Null(kv.At(1, node => node.Plans.CommitAsync(id)).Refusal);
        for (var i = 0; i == 0 || kv.Nodes[1].Service<CurrentRing>().Snapshot.IsMoving; i++)
        {
            Assert.InRange(i, 0, 2_000);
            Assert.Equal(Enumerable.Range(0, 8).Select(static key => $"k{key}"), List(kv, 1 + (i % 5)));
            kv.Pass(TimeSpan.FromMilliseconds(100));
        }
    });

    /// <summary>The first ranges are visited in any case, so k0 must be in a later one. Returns its preference list.</summary>
    private static int[] MakeBucketWithLateKey(Scenario kv, out string bucket)
    {
        bucket = Enumerable.Range(0, 100).Select(static i => $"b{i}").First(name => kv.Place(name, 0).Range > 16);
        kv.MakeBucket(bucket, OneCopy);
        kv.Pass(5);
        return kv.Place(bucket, 0).Nodes;
    }

    private static List<string> List(Scenario kv, int at, string bucket = "b")
    {
        var (names, next) = (new List<string>(), (string?)null);
        do
        {
            var page = kv.At(at, node => node.Lists.ListKeysAsync(new KeyListRequest(bucket, After: next), default));
            Assert.Null(page.Error);
            names.AddRange(page.Names);
            next = page.Next;
        }
        while (next is not null);
        return [.. names.Order(StringComparer.Ordinal)];
    }
}
