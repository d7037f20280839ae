using OrleansKv.Primitives.Versioning;

namespace OrleansKv.Versioning;

public sealed class ContextPruningTests
{
    private const int Limit = ContextPruning.MaxStored;

    private static readonly VersioningOptions Options = new();
    private static readonly Actor Writer = new("writer", 1);

    [Fact]
    public void A_vector_at_the_limit_is_not_pruned()
    {
        var set = WriteOver(Vector(Enumerable.Range(1, Limit - 1)));
        Assert.Equal(Limit, set.Context.Vector.Length);
        Assert.Empty(set.Context.Dots);
    }

    [Fact]
    public void A_vector_above_the_limit_is_pruned_to_it_and_loses_the_entry_untouched_for_the_longest()
    {
        var context = Vector([5, 4, 3, 2, 1, .. Enumerable.Range(6, Limit - 5)]);
        var set = WriteOver(context);
        Assert.Equal(Limit, set.Context.Vector.Length);
        var oldest = context.Vector.MinBy(e => e.TouchedAt).Actor;
        Assert.Equal(context.Vector.Select(e => e.Actor).Where(a => a != oldest).Append(Writer), set.Context.Vector.Select(e => e.Actor));
    }

    [Fact]
    public void Of_equally_old_entries_the_first_in_order_goes()
    {
        var set = WriteOver(Vector(Enumerable.Repeat(1, Limit)));
        Assert.DoesNotContain(set.Context.Vector, e => e.Actor == ActorAt(0));
        Assert.Contains(set.Context.Vector, e => e.Actor == ActorAt(1));
    }

    [Fact]
    public void An_entry_that_covers_a_sibling_outlives_younger_ones()
    {
        var context = Vector(Enumerable.Range(1, Limit));
        var sibling = Sibling(new Dot(ActorAt(0), 1));
        var set = Write(new VersionSet(context, [sibling]), CausalContext.Empty);
        Assert.Contains(set.Context.Vector, e => e.Actor == ActorAt(0));
        Assert.DoesNotContain(set.Context.Vector, e => e.Actor == ActorAt(1));
    }

    [Fact]
    public void A_sibling_whose_entry_has_to_go_stays_contained_as_a_single_dot()
    {
        var context = Vector(Enumerable.Range(1, Limit));
        var siblings = Enumerable.Range(0, Limit).Select(i => Sibling(new Dot(ActorAt(i), 1))).ToArray();
        var set = Write(new VersionSet(context, [.. siblings]), CausalContext.Empty);
        Assert.Equal(Limit, set.Context.Vector.Length);
        Assert.Equal([new Dot(ActorAt(0), 1)], set.Context.Dots.ToArray());
        Assert.Equal(siblings.Length + 1, set.Siblings.Length);
        Assert.All(set.Siblings, v => Assert.True(set.Context.Contains(v.Dot)));
    }

    [Fact]
    public void Replaced_siblings_do_not_come_back_from_the_other_replicas_although_their_entries_are_pruned()
    {
        var others = Enumerable.Range(0, Limit + 20).Select(i => new TestReplica($"n{i:00}")).ToArray();
        foreach (var other in others) other.Put($"from {other.Actor.Node}");
        var set = TestReplica.Converge(others);
        Assert.Equal(others.Length, set.Siblings.Length);
        others[0].Put("resolved", set.Context);
        Assert.Equal(Limit, others[0].Set.Context.Vector.Length);
        TestReplica.Converge(others);
        Assert.All(others, o => Assert.Equal(["resolved"], o.Values));
    }

    [Theory]
    [InlineData(Limit, Limit)]
    [InlineData(Limit + 1, Limit)]
    [InlineData(2 * Limit, Limit)]
    public void Single_dots_of_no_sibling_are_kept_up_to_the_limit(int dots, int expected)
    {
        var context = CausalContext.Empty;
        for (var i = 0; i < dots; i++) context = context.With(new Dot(ActorAt(i), 1), default);
        Assert.Equal(expected, WriteOver(context).Context.Dots.Length);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(300)]
    public void A_replica_that_missed_240_epochs_revives_nothing_however_long_its_version_had_been_a_sibling(int epochsBefore)
    {
        TestReplica away = new("away"), writer = new("writer");
        away.Put("old");
        writer.Merge(away.Set);
        var own = CausalContext.Empty;
        for (var i = 0; i < epochsBefore; i++, writer.BeginEpoch()) own = writer.Put("beside it", own);
        for (var i = 0; i < 240; i++, writer.BeginEpoch()) writer.Put($"{i}", writer.Set.Context);
        TestReplica.Converge(away, writer);
        Assert.Equal(["239"], away.Values);
    }

    [Fact]
    public void Entries_from_a_fast_clock_do_not_displace_later_ones()
    {
        TestReplica away = new("away"), writer = new("writer");
        var vector = Enumerable.Range(0, Limit).Select(static i => new VectorEntry(ActorAt(i), 1, long.MaxValue / 2));
        away.Put("old", new CausalContext([.. vector], [], default));
        writer.Merge(away.Set);
        for (var i = 0; i < 30; i++, writer.BeginEpoch()) writer.Put($"{i}", writer.Set.Context);
        writer.Merge(away.Set);
        Assert.Equal(["29"], writer.Values);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Replicas_stay_bounded_and_end_equal_with_exactly_the_unreplaced_versions_through_many_epochs(int seed)
    {
        var (random, unreplaced) = (new Random(seed), new SortedSet<Dot>());
        TestReplica[] replicas = [new("a"), new("b"), new("c"), new("d")];
        for (var i = 0; i < 4 * Limit; i++)
        {
            var (writer, read) = (Any(), random.Next(4) == 0 ? CausalContext.Empty : Any().Set.Context);
            if (random.Next(3) > 0) writer.BeginEpoch();
            unreplaced.RemoveWhere(read.Contains);
            unreplaced.Add(writer.Write(TestReplica.Content("v"), read).Dot);
            Any().Merge(Any().Set);
            Assert.All(replicas, static replica => Assert.InRange(replica.Set.Context.Vector.Length, 0, Limit));
        }

        var earlier = replicas[1].Set;
        var set = TestReplica.Converge(replicas);
        Assert.Equal(unreplaced.ToArray(), set.Siblings.Select(static version => version.Dot));
        Assert.All(replicas, replica => Assert.True(VersionSets.AreEqual(set, replica.Set)));
        Assert.Same(set, VersionSets.Sync(set, earlier));

        TestReplica Any() => replicas[random.Next(replicas.Length)];
    }

    [Fact]
    public void A_longer_context_of_an_earlier_release_is_taken_whole_and_the_next_write_prunes_it_on_every_replica()
    {
        var old = new VersionSet(Vector(Enumerable.Range(1, 2 * Limit)), [Sibling(new Dot(ActorAt(0), 1))]);
        Assert.Same(old, VersionSets.Sync(old with { Context = Vector([1]) }, old));
        var written = Write(old, old.Context);
        Assert.Equal(Limit, written.Context.Vector.Length);
        Assert.Same(written, VersionSets.Sync(old, written));
    }

    /// <summary>Earlier releases have stored vectors of any length.</summary>
    [Theory]
    [InlineData(70, 70)]
    [InlineData(80, 10)]
    [InlineData(900, 10)]
    public void A_token_stays_short_and_covers_the_oldest_sibling_but_no_unseen_one(int actors, int entries)
    {
        var (tokens, oldest, unseen) = (new ContextTokens(Options, "cluster"), new Dot(ActorAt(0), 1), new Dot(ActorAt(1), 2));
        var token = tokens.Encode(("b", "k"), Vector(Enumerable.Range(1, actors)), [Sibling(oldest), Sibling(unseen)]);
        Assert.InRange(token.Length, 1, ContextTokens.PrunedAbove);
        Assert.True(tokens.TryDecode(("b", "k"), token, out var context, out _));
        Assert.Equal((entries, true, false), (context.Vector.Length, context.Contains(oldest), context.Contains(unseen)));
    }

    [Fact]
    public void Contexts_stay_bounded_however_many_nodes_come_and_go()
    {
        var set = VersionSet.Empty;
        for (var i = 0; i < 500; i++)
        {
            var actor = ActorAt(i);
            var timestamp = new HybridTimestamp((long)i << 16);
            var blind = CausalContext.Empty.With(new Dot(new Actor("elsewhere", (ulong)i), 1), default);
            var context = i % 3 == 0 ? set.Context : blind;
            set = VersionSets.Write(set, new Dot(actor, 1), TestReplica.Content("v"), context, timestamp, ConflictPolicy.Siblings, Options);
            Assert.True(set.Context.Vector.Length <= Limit);
            Assert.True(set.Context.Dots.Length <= Limit + 4);
            Assert.All(set.Siblings, v => Assert.True(set.Context.Contains(v.Dot)));
        }
    }

    private static VersionSet WriteOver(CausalContext context) => Write(new VersionSet(context, []), CausalContext.Empty);

    private static VersionSet Write(VersionSet set, CausalContext context) => VersionSets.Write(
        set, new Dot(Writer, 1), TestReplica.Content("v"), context, new HybridTimestamp(1000L << 16), ConflictPolicy.Siblings, Options);

    private static CausalContext Vector(IEnumerable<int> touchedAt) =>
        new([.. touchedAt.Select((t, i) => new VectorEntry(ActorAt(i), 1, t))], [], default);

    private static VersionedValue Sibling(Dot dot) => new(dot, default, TestReplica.Content("sibling"));

    private static Actor ActorAt(int index) => new($"node{index:000}", 1);
}
