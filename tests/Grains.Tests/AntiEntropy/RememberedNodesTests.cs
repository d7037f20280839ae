using System.Globalization;
using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Services.AntiEntropy;

namespace OrleansKv.AntiEntropy;

public sealed class RememberedNodesTests
{
    private readonly RememberedNodes _remembered = new("self");

    [Fact]
    public void What_another_knows_is_news_once()
    {
        Assert.True(_remembered.Note("a", "1"));
        Assert.False(_remembered.Note("a", "1"));
        Assert.Equal(["1"], Of("a"));
        Assert.Empty(Of("b"));
    }

    [Fact]
    public void Of_three_directories_of_another_the_two_newest_that_it_was_met_with_are_kept()
    {
        foreach (var identity in new[] { "1", "2", "1", "3" }) _remembered.Note("a", identity, isMet: true);
        Assert.Equal(["2", "3"], Of("a"));
        Assert.False(_remembered.Note("a", "1"));
        Assert.Equal(["2", "3"], Of("a"));
    }

    [Fact]
    public void All_directories_of_the_node_itself_are_kept()
    {
        _remembered.Note("self", "4", isMet: true);
        foreach (var identity in new[] { "1", "2", "3" }) Assert.True(_remembered.Note("self", identity));
        foreach (var identity in new[] { "1", "2", "3", "4" }) Assert.False(_remembered.Note("self", identity));
        Assert.Equal(["4", "1", "2", "3"], Of("self"));
    }

    [Fact]
    public void What_is_kept_is_in_the_order_of_names()
    {
        foreach (var node in new[] { "c", "a", "b" }) _remembered.Note(node, "1");
        Assert.Equal(["a", "b", "c"], _remembered.All.Keys);
    }

    /// <summary>Whoever was met with a directory before the one that it has is known for it by each that met it with any of those before, or heard of them, in whatever order.</summary>
    [Fact]
    public void A_directory_before_the_one_that_a_node_has_is_never_forgotten() =>
        Prop.ForAll<(bool IsMet, byte Identity)[], byte>(static (events, now) =>
        {
            var remembered = new RememberedNodes("self");
            var has = NameOf(now);
            foreach (var (isMet, identity) in events) remembered.Note("a", NameOf(identity), isMet);
            remembered.Note("a", has, isMet: true);
            var known = remembered.All["a"];
            return known.Length <= 2 && known.Contains(has) && known.Any(identity => identity != has) == events.Any(each => NameOf(each.Identity) != has);
        }).QuickCheckThrowOnFailure();

    private string[] Of(string node) => _remembered.All.GetValueOrDefault(node, []);

    private static string NameOf(byte identity) => (identity % 5).ToString(CultureInfo.InvariantCulture);
}
