using OrleansKv.Primitives.Versioning;
using OrleansKv.Simulation.Histories;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Checks;

public sealed class NoFalseMergeTests
{
    [Fact]
    public void A_merge_that_keeps_both_sides_is_right()
    {
        var builder = new HistoryBuilder();
        builder.Mint(builder.Put(), 0);
        builder.Mint(builder.Put(), 1);
        builder.Merge(0, 1);
        builder.Merge(1, 2);
        Assert.Equal(2, builder[2].Siblings.Length);
        Assert.Empty(builder.End().Judge<NoFalseMerge>());
    }

    [Fact]
    public void A_merge_that_drops_a_sibling_is_false_at_that_moment()
    {
        var builder = new HistoryBuilder();
        var first = builder.Mint(builder.Put(), 0);
        var second = builder.Mint(builder.Put(), 1);
        builder.Store(1, HistoryBuilder.Set([second], first));
        var at = builder.Now;
        var breach = Assert.Single(builder.End(repair: false).Judge<NoFalseMerge>());
        Assert.Equal(at, breach.At);
        Assert.Contains(first.Describe(), breach.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_write_that_drops_what_its_context_does_not_cover_is_false()
    {
        var builder = new HistoryBuilder();
        var first = builder.PutEverywhere();
        var put = builder.Put();
        var version = new VersionedValue(new Dot(first.Dot.Actor, 9), new HybridTimestamp(first.Version.Written.Value + 1), ValueChecksum.Create(put.Value, null));
        builder.Mint(put, 0, new VersionSet(builder[0].Context.WithAllUpTo(version.Dot, version.Written, 1), [version]), version.Dot);
        Assert.Equal(builder.Now, Assert.Single(builder.End(repair: false).Judge<NoFalseMerge>()).At);
    }

    [Fact]
    public void A_set_that_overwrites_another_and_knows_less_drops_what_was_there()
    {
        var builder = new HistoryBuilder();
        var first = builder.Mint(builder.Put(), 0);
        var second = builder.Mint(builder.Put(), 1);
        builder.Store(0, HistoryBuilder.Set([second]));
        Assert.Contains(first.Describe(), Assert.Single(builder.End(repair: false).Judge<NoFalseMerge>()).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void One_version_of_an_operation_may_stand_for_another_on_another_replica()
    {
        Assert.Empty(Withdrawn(late: 0, kept: 1).End().Judge<NoFalseMerge>());
        Assert.Empty(Withdrawn(late: 1, kept: 0).End().Judge<NoFalseMerge>());
    }

    [Fact]
    public void A_version_that_nobody_withdrew_stays_beside_its_twin()
    {
        var builder = Withdrawn(late: 0, kept: 1);
        builder.History.Withdrawals.Clear();
        Assert.Single(builder.End().Judge<NoFalseMerge>());
    }

    [Fact]
    public void Two_versions_cannot_stand_for_each_other()
    {
        var builder = Withdrawn(late: 0, kept: 1);
        var (key, late, kept) = builder.History.Withdrawals.Single();
        builder.History.Withdrawals.Add(new(key, kept, late));
        builder.Store(0, builder[0] with { Siblings = [] });
        Assert.Equal(2, builder.End().Judge<NoFalseMerge>().Count);
    }

    [Fact]
    public void A_version_of_another_operation_stands_for_none()
    {
        var builder = new HistoryBuilder();
        var (withdrawn, other) = (builder.Mint(builder.Put(), 0), builder.Mint(builder.Put(), 1));
        builder.History.Withdrawals.Add(new(builder.Key, withdrawn.Dot, other.Dot));
        builder.Store(0, HistoryBuilder.Set([other], withdrawn));
        Assert.Single(builder.End().Judge<NoFalseMerge>());
    }

    [Fact]
    public void A_delete_without_a_context_replaces_exactly_what_its_coordinator_read()
    {
        var builder = new HistoryBuilder();
        var (read, missed) = (builder.PutEverywhere(), builder.Mint(builder.Put(), 0));
        var tombstone = builder.Mint(builder.Delete(), 0, read: HistoryBuilder.Context(read));
        Assert.Empty(builder.End().Judge<NoFalseMerge>());
        Assert.Empty(builder.Judge<NoFalseSiblings>());

        builder.Store(0, HistoryBuilder.Set([read, tombstone], missed));

        Assert.Contains(missed.Describe(), Assert.Single(builder.Judge<NoFalseMerge>()).Detail, StringComparison.Ordinal);
        Assert.Contains(read.Describe(), Assert.Single(builder.Judge<NoFalseSiblings>()).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_write_on_condition_may_replace_what_its_client_had_seen_and_what_had_ended_and_no_other_value()
    {
        Assert.Empty(OnCondition(isUnseenDeleted: true).Judge<NoFalseMerge>());
        Assert.Single(OnCondition(isUnseenDeleted: false).Judge<NoFalseMerge>());
    }

    /// <summary>A write on the condition that a tag is that of a value which its client has seen takes another version along.</summary>
    private static HistoryBuilder OnCondition(bool isUnseenDeleted)
    {
        var builder = new HistoryBuilder();
        var seen = builder.Mint(builder.Put(), 0);
        var unseen = builder.Mint(isUnseenDeleted ? builder.Delete(HistoryBuilder.Context(seen), ContextUse.Stale) : builder.Put(), 0);
        var write = builder.Put(HistoryBuilder.Context(seen), ContextUse.Tag);
        var version = new VersionedValue(new Dot(seen.Dot.Actor, 9), new HybridTimestamp(unseen.Version.Written.Value + 1), ValueChecksum.Create(write.Value, null));
        builder.Mint(write, 0, new VersionSet(builder[0].Context.WithAllUpTo(version.Dot, version.Written, 1), [version]), version.Dot);
        return builder.End(repair: false);
    }

    private static HistoryBuilder Withdrawn(int late, int kept)
    {
        var builder = new HistoryBuilder();
        var put = builder.Put();
        var withdrawn = builder.Mint(put, late);
        var standing = builder.Mint(put, kept);
        builder.History.Withdrawals.Add(new(builder.Key, withdrawn.Dot, standing.Dot));
        builder.Store(late, HistoryBuilder.Set([standing], withdrawn));
        return builder;
    }
}
