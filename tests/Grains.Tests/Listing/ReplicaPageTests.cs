using OrleansKv.Primitives.Crdts;
using OrleansKv.Replicas;
using OrleansKv.Services.Listing;
using OrleansKv.Storage;

namespace OrleansKv.Listing;

public sealed class ReplicaPageTests
{
    private const long There = CellExpiry.Never, Removed = 0;
    private static readonly HeldNamesRequest All = new(IndexedCells.Bucket, "", null, int.MaxValue, 1);
    private readonly IndexedCells _index = new();
    private readonly SmallValues _small = new();

    [Fact]
    public async Task Pages_follow_each_other_without_a_gap_whatever_is_written_in_between()
    {
        _index.Set(There, "d", "a", "c", "b");
        await AssertPageAsync(["a", "b"], All with { MaxKeys = 2 }, isLast: false);
        _index.Set(null, "b");
        _index.Set(There, "bb");
        await AssertPageAsync(["bb", "c", "d"], All with { After = "b", MaxKeys = 3 });
        await AssertPageAsync([], All with { After = "d" });
    }

    [Fact]
    public async Task A_prefix_leaves_out_what_comes_before_and_after_it()
    {
        _index.Set(There, "a", "b", "b1", "b2", "c");
        await AssertPageAsync(["b", "b1", "b2"], All with { Prefix = "b" });
        await AssertPageAsync(["b2"], All with { Prefix = "b", After = "b1" });
        await AssertPageAsync([], All with { Prefix = "b", After = "c" });
        await AssertPageAsync([], All with { Prefix = "d" });
    }

    [Fact]
    public async Task An_answer_ends_after_the_key_that_fills_it()
    {
        var names = Names(new string('k', 1_000), 400).ToList();
        _index.Set(There, names);
        await AssertPageAsync(names.Take((ReplicaPage.MaxBytes / new HeldName(names[0], 0).MaxBytes) + 1), All, isLast: false);
    }

    [Fact]
    public async Task A_page_takes_one_hop_and_none_where_the_bucket_is_absent()
    {
        _index.Set(There, Names("k", 100));
        await AssertPageAsync([], All with { Bucket = "other" });
        await AssertPageAsync(Names("k", 10), All with { MaxKeys = 10 }, isLast: false);
        Assert.Equal((1, 11), (_index.Engine.Hops, _index.Engine.Steps));
    }

    [Fact]
    public async Task Of_cells_those_that_are_there_are_listed_alone_or_one_of_each_value()
    {
        _index.Set(There, "a\0s2", "a\0s3", "ab\0c", "b\0mx\0r");
        _index.Set(Removed, ["ab\0c", "b\0s", .. Names("a\0s1", 1_000)]);
        await AssertPageAsync(["a\0s2", "ab\0c", "b\0mx\0r"], All with { IsGrouped = true });
        await AssertPageAsync(["ab\0c"], All with { IsGrouped = true, After = CellNames.EndOf("a"), MaxKeys = 1 }, isLast: false);
        await AssertPageAsync(["a\0s2", "a\0s3"], All with { Prefix = "a\0", OnlyThere = true });
        await AssertPageAsync(["a\0s3"], All with { Prefix = "a\0", After = "a\0s2", OnlyThere = true });
        Assert.InRange(_index.Engine.Steps, 1, 100);
    }

    [Fact]
    public async Task A_small_value_is_scanned_again_only_when_it_has_other_cells()
    {
        var request = All with { Prefix = "a\0", OnlyThere = true, At = 10 };
        _index.Set(There, "a\0s1", "a\0s2");
        await AssertPageAsync(["a\0s1", "a\0s2"], request);
        _index.Set(10, "a\0s1");
        await AssertPageAsync(["a\0s2"], request);
        await AssertPageAsync([], request with { Prefix = "a\0t" });
        Assert.Equal(0, _index.Engine.Hops);
        _index.Set(Removed, "a\0s1");
        _index.Set(There, "a\0s3");
        await AssertPageAsync(["a\0s2", "a\0s3"], request);
        _index.Set(There, "a\0s4");
        await AssertPageAsync(["a\0s2", "a\0s3"], request with { MaxKeys = 2 }, isLast: false);
    }

    [Theory]
    [InlineData(2, false, true)]
    [InlineData(2, true, false)]
    [InlineData(20, false, false)]
    public async Task Live_cells_are_found_among_many_expired_ones(int expiries, bool hasLasting, bool isQuick)
    {
        var live = Names("a\0s", 4_000).Where(static (_, i) => i % 100 == 0).ToList();
        _index.Set(10, Names("a\0s", 4_000));
        foreach (var (i, name) in live.Index()) _index.Set(11 + (i % expiries), name, "a\0t", "b\0s");
        if (hasLasting) _index.Set(There, live[^1]);
        var request = All with { Prefix = "a\0s", OnlyThere = true, At = 10 };
        await AssertPageAsync(live, request);
        Assert.Equal(isQuick, _index.Engine.Steps < 1_000);
        await AssertPageAsync(live[4..14], request with { After = live[3], MaxKeys = 10 }, isLast: false);
    }

    [Fact]
    public async Task An_index_that_is_being_rebuilt_does_not_say_that_a_bucket_is_empty()
    {
        await _index.Keys.Index.RestartAsync();
        await Assert.ThrowsAsync<StoreUnavailableException>(() => AssertPageAsync([], All));
    }

    [Fact]
    public void What_is_packed_comes_out_as_it_was()
    {
        List<HeldName> names = [new("", 1), new("a/b", uint.MaxValue), new("\u00e9\ud83d\ude00", 0), new(new string('\u20ac', 341), 7)];
        var packed = HeldName.Pack(names);
        Assert.Equal(names, HeldName.Unpack(packed.AsSpan()));
        Assert.Throws<InvalidDataException>(() => HeldName.Unpack(packed.AsSpan()[..^1]));
    }

    private static IEnumerable<string> Names(string prefix, int count) => Enumerable.Range(0, count).Select(i => $"{prefix}{i:0000}");

    private async Task AssertPageAsync(IEnumerable<string> names, HeldNamesRequest request, bool isLast = true)
    {
        var page = await _small.ReadAsync(_index.Keys, request);
        Assert.Equal(names, page.Keys.Select(static key => key.Key.Key), StringComparer.Ordinal);
        Assert.Equal(isLast, page.IsLast);
    }
}
