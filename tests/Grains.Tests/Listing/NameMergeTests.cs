using OrleansKv.AntiEntropy;
using OrleansKv.Coordination.Walks;
using OrleansKv.Replicas;

namespace OrleansKv.Listing;

public sealed class NameMergeTests
{
    /// <summary>Of digests the lowest bit says that the version set may end.</summary>
    private const uint Lasts = 2;
    private const uint Other = 4;
    private const uint Ends = 3;

    [Fact]
    public void Keys_of_several_answers_are_joined_in_the_order_of_their_names()
    {
        var merged = NameMerge.Of([Answer(true, ("a", Lasts), ("c", Lasts)), Answer(true, ("b", Lasts), ("c", Lasts)), Answer(true)], 10, out var isLast);
        Assert.Equal([("a", true), ("b", true), ("c", true)], merged.Select(static found => (found.Name, found.HasValue)));
        Assert.True(isLast);
    }

    [Fact]
    public void Whether_a_key_has_a_value_is_left_open_where_it_may_have_ended_or_replicas_differ()
    {
        var merged = NameMerge.Of([Answer(true, ("a", Ends), ("b", Lasts), ("c", Lasts)), Answer(true, ("a", Ends), ("b", Other))], 10, out _);
        Assert.Equal([new FoundName("a", false, true), new FoundName("b", false, false), new FoundName("c", true, true)], merged);
    }

    [Fact]
    public void Nothing_is_listed_past_the_end_of_an_answer_that_may_lack_some()
    {
        var merged = NameMerge.Of([Answer(false, ("a", Lasts), ("c", Lasts)), Answer(true, ("b", Lasts), ("d", Lasts))], 10, out var isLast);
        Assert.Equal(["a", "b", "c"], merged.Select(static found => found.Name));
        Assert.False(isLast);
    }

    [Fact]
    public void An_answer_that_may_lack_some_counts_also_where_another_one_has_the_same_names_and_no_more()
    {
        HeldNames[] answers =
            [Answer(true, ("a", Lasts), ("b", Lasts)), Answer(false, ("a", Lasts), ("b", Lasts)), Answer(true, ("a", Lasts), ("d", Lasts))];
        Assert.Equal(["a", "b"], NameMerge.Of(answers, 10, out var isLast).Select(static found => found.Name));
        Assert.False(isLast);
    }

    [Fact]
    public void A_page_has_as_many_keys_as_it_may_and_no_more()
    {
        HeldNames[] answers = [Answer(true, ("a", Lasts), ("b", Lasts))];
        Assert.Equal(2, NameMerge.Of(answers, 2, out var isLast).Count);
        Assert.True(isLast);
        Assert.Single(NameMerge.Of(answers, 1, out isLast));
        Assert.False(isLast);
    }

    private static HeldNames Answer(bool isLast, params (string Name, uint Digest)[] names) =>
        new(ExchangeStatus.Ok, HeldName.Pack([.. names.Select(static name => new HeldName(name.Name, name.Digest))]), isLast, int.MaxValue);
}
