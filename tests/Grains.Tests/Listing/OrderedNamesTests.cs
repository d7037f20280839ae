using OrleansKv.DataTypes;

namespace OrleansKv.Listing;

public sealed class OrderedNamesTests
{
    [Fact]
    public void Pages_follow_each_other_without_a_gap_whatever_is_written_in_between()
    {
        var names = Names("d", "a", "c", "b");
        Assert.Equal(["a", "b"], Page(names, "", null, 2, out var isLast));
        Assert.False(isLast);
        names.Note("b", null);
        names.Note("bb", 1);
        names.Note("c", 9);
        Assert.Equal(["bb", "c", "d"], Page(names, "", "b", 3, out isLast));
        Assert.True(isLast);
        Assert.Equal(9u, names.Page("c", null, 1, 100, out _).Single().Digest);
        Assert.Empty(Page(names, "", "d", 3, out isLast));
        Assert.True(isLast);
    }

    [Fact]
    public void A_prefix_leaves_out_what_comes_before_and_after_it()
    {
        var names = Names("a", "b", "b1", "b2", "c");
        Assert.Equal(["b", "b1", "b2"], Page(names, "b", null, 9, out _));
        Assert.Equal(["b2"], Page(names, "b", "b1", 9, out _));
        Assert.Empty(Page(names, "d", null, 9, out _));
        Assert.Empty(Page(Names(), "", null, 9, out _));
    }

    [Fact]
    public void An_answer_ends_after_the_key_that_fills_it()
    {
        var names = Names("a", "b", "c");
        Assert.Equal(["a"], names.Page("", null, 9, 1, out var isLast).Select(static held => held.Name));
        Assert.False(isLast);
    }

    [Fact]
    public void Of_cells_those_that_are_there_are_listed_alone_or_one_of_each_value()
    {
        // The lowest bit says that a cell has ended.
        const uint There = 2, Ended = 3;
        var names = new OrderedNames(areCells: true);
        foreach (var cell in (string[])["a\0s2", "a\0s3", "ab\0c", "b\0mx\0r"]) names.Note(cell, There);
        foreach (var cell in (string[])["a\0s1", "b\0s"]) names.Note(cell, Ended);
        names.Note("ab\0c", Ended);
        Assert.Equal(["a\0s2", "ab\0c", "b\0mx\0r"], Grouped(null, 9, out var isLast));
        Assert.True(isLast);
        Assert.Equal(["ab\0c"], Grouped(CellNames.EndOf("a"), 1, out isLast));
        Assert.False(isLast);
        Assert.Equal(["a\0s2", "a\0s3"], names.Page("a\0", null, 9, int.MaxValue, out _, onlyThere: true).Select(static held => held.Name));
        Assert.Equal(["a\0s3"], names.Page("a\0", "a\0s2", 9, int.MaxValue, out _, onlyThere: true).Select(static held => held.Name));
        Assert.Equal((2, 0), (names.Present.CountOf("a"), names.Present.CountOf("ab")));

        IEnumerable<string> Grouped(string? after, int max, out bool isLast) =>
            names.Page("", after, max, int.MaxValue, out isLast, isGrouped: true).Select(static held => held.Name);
    }

    [Fact]
    public void What_is_packed_comes_out_as_it_was()
    {
        List<HeldName> names = [new("", 1), new("a/b", uint.MaxValue), new("\u00e9\ud83d\ude00", 0), new(new string('\u20ac', 341), 7)];
        var packed = HeldName.Pack(names);
        Assert.Equal(names, HeldName.Unpack(packed.AsSpan()));
        Assert.Throws<InvalidDataException>(() => HeldName.Unpack(packed.AsSpan()[..^1]));
    }

    private static OrderedNames Names(params string[] names)
    {
        var ordered = new OrderedNames();
        foreach (var name in names) ordered.Note(name, 1);
        return ordered;
    }

    private static IEnumerable<string> Page(OrderedNames names, string prefix, string? after, int max, out bool isLast) =>
        names.Page(prefix, after, max, int.MaxValue, out isLast).Select(static held => held.Name);
}
