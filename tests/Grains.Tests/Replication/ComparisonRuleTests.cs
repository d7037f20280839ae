using OrleansKv.Deletions;
using OrleansKv.Primitives.Deletions;
using OrleansKv.Primitives.Replication;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Services.Replication;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Replication;

public sealed class ComparisonRuleTests
{
    private static readonly LinkBatch Batch = new(LinkBatch.CurrentFormat, BatchKind.Data, "id", "west") { Records = [], History = "h" };
    private static readonly Deletion[] Deletions =
        [new("a", "b", DeletionScope.Keys, null, 10), new("c", "b", DeletionScope.Prefix, "x", 20)];

    /// <summary>The source has the value 1 at revision 5. The value 0 is a tombstone.</summary>
    [Theory]
    [InlineData(1, 5, false, false)]
    [InlineData(2, 6, true, true)]
    [InlineData(2, 5, true, true)]
    [InlineData(2, 4, false, true)]
    [InlineData(0, 6, true, true)]
    [InlineData(0, 4, false, false)]
    public void A_copy_may_be_behind_only_in_its_own_history(ulong value, long revision, bool inSame, bool inOther)
    {
        var key = new KeyPair(new("k", 1, 5), new("k", value, revision));
        Assert.Equal(inSame, LinkRules.Conflicts(CopyState.MayBeAhead, key));
        Assert.Equal(inOther, LinkRules.Conflicts(CopyState.MayHaveDiverged, key));
    }

    /// <summary>The source has revision 5, and its stores were copied at the time 100.</summary>
    [Theory]
    [InlineData(4, 100, false)]
    [InlineData(4, 101, true)]
    [InlineData(6, 100, true)]
    public void A_moved_source_may_replace_what_it_had_sent_before(long revision, long written, bool conflicts)
    {
        var key = new KeyPair(new("k", 1, 5), new("k", 2, revision, DeletionTable.After(written - 1).Value));
        Assert.Equal(conflicts, LinkRules.Conflicts(CopyState.MayHaveDiverged, key, sharedUpTo: 100));
    }

    [Fact]
    public void Only_the_link_of_a_copy_that_awaits_a_comparison_must_see_its_digests()
    {
        var copy = LinkRules.Claim(new("b", 1, "g"), Batch, default);
        var asked = Batch with { Kind = BatchKind.Digests, Query = new(DateTimeOffset.UnixEpoch) { From = SlicePlace.Start(8) } };
        Assert.True(LinkRules.IsRequiredComparison(copy, asked));
        Assert.False(LinkRules.IsRequiredComparison(null, asked));
        Assert.False(LinkRules.IsRequiredComparison(copy with { State = CopyState.Follows }, asked));
        Assert.False(LinkRules.IsRequiredComparison(copy, asked with { LinkName = "other" }));
        Assert.False(LinkRules.IsRequiredComparison(copy, asked with { Query = asked.Query! with { Sum = 0 } }));
    }

    [Theory]
    [InlineData("a c", 0, 5, "", false, 20)]
    [InlineData("c", 0, 15, "a", false, 0)]
    [InlineData("a", 0, 15, "c", false, 10)]
    [InlineData("", 20, 11, "", false, 20)]
    [InlineData("", 20, 10, "a", true, 20)]
    public void A_deletion_that_the_source_lacks_counts_if_it_is_new_or_takes_a_record(
        string known, long shared, long written, string unshared, bool hits, long sharedAfter)
    {
        var batch = Batch with { KnownDeletions = known.Split(' '), SharedUpTo = shared, Records = [new(("b", "k"), SetOf(written))] };
        var found = LinkRules.FindUnshared(Deletions, batch, hasProperties: true);
        Assert.Equal((unshared, hits, sharedAfter), (string.Concat(found.All.Select(each => each.Id)), found.HitBatch, found.SharedUpTo));
    }

    [Theory]
    [InlineData("h", "g", "h", true)]
    [InlineData("h", "g", "other", false)]
    [InlineData("h", null, "other", false)]
    [InlineData(null, null, null, true)]
    [InlineData(null, "g", null, false)]
    public void Earlier_deletions_go_only_to_the_same_target(string? history, string? generation, string? answered, bool isSent)
    {
        var at = new Checkpoint("id", "b", DateTimeOffset.UnixEpoch, default) { TargetHistory = history, Generation = generation };
        at = LinkRules.ForGeneration(at, new("i", default, "new") { Report = answered is null ? null : new(answered, "new") }, Deletions);
        Assert.All(Deletions, each => Assert.Equal(isSent, ReplicationTable.Sends(at, each)));
    }

    [Fact]
    public void A_bucket_that_is_created_again_at_level_1_is_still_the_same_target()
    {
        var at = new Checkpoint("id", "b", DateTimeOffset.UnixEpoch, default) { Generation = LinkRules.GenerationAfter(null, "first") };
        foreach (var id in new[] { "second", "third" })
            at = LinkRules.ForGeneration(at, new("i", default, LinkRules.GenerationAfter(at.Generation, id)), Deletions);
        Assert.Equal(("first.third", false), (at.Generation, at.HasWithheld));
        Assert.True(LinkRules.ForGeneration(at, new("i", default, LinkRules.GenerationAfter("restored", "new")), Deletions).HasWithheld);
    }

    [Fact]
    public void A_source_of_the_last_release_is_not_asked_to_compare()
    {
        var copy = LinkRules.Claim(new("b", 1, "g"), Batch, default);
        Assert.Equal(CopyState.ToOverwrite, LinkRules.StateOf(copy, Batch));
        Assert.Equal(CopyState.MayHaveDiverged, LinkRules.StateOf(copy, Batch with { History = "other" }));
        Assert.Equal(CopyState.Follows, LinkRules.StateOf(copy, Batch with { History = null }));
    }

    [Fact]
    public void An_expired_value_equals_no_record()
    {
        Assert.NotEqual(0UL, ValueAt(99));
        Assert.Equal(0UL, ValueAt(100));

        static ulong ValueAt(long time) =>
            DigestRules.DigestOf(new(("b", "k"), SetOf(1, expiry: 100)), false, DateTimeOffset.FromUnixTimeMilliseconds(time)).Value;
    }

    [Fact]
    public void A_key_lies_in_the_ranges_of_its_slice_in_any_two_rings()
    {
        var counts = Enumerable.Range(3, 14).Select(static bits => 1 << bits).ToList();
        foreach (var (own, other) in counts.SelectMany(_ => counts, static (own, other) => (own, other)))
        {
            var (start, key) = (SlicePlace.Start(Math.Max(own, other)), $"ü.{own}.{other}");
            var slice = KeySpace.RangeOf("b", key, KeySpace.MaxKeyRanges) / (KeySpace.MaxKeyRanges / start.Slices);
            var place = start with { Slice = slice, After = key };
            Assert.True(place.Fits(own));
            Assert.Contains(KeySpace.RangeOf("b", key, own), place.RangesAmong(own));
            Assert.Equal(place, SlicePlace.Read(place.Write()));
        }

        Assert.All(["", "0.0.", "3.0.", "4.4.", "4.-1.", "2.0.", "4.0.!"], text => Assert.False(SlicePlace.Read(text)?.Fits(64) ?? false));
    }

    private static VersionSet SetOf(long written, long? expiry = null)
    {
        var value = new VersionedValue(new(new("n", 1), 1), DeletionTable.After(written - 1), ValueChecksum.Create([1], null, expiry));
        return new(CausalContext.Empty.With(value.Dot, value.Written), [value]);
    }
}
