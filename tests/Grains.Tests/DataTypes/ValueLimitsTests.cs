using OrleansKv.Listing;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

public sealed class ValueLimitsTests
{
    private const int Max = 1_000;
    private readonly IndexedCells _index = new();
    private readonly ManualTime _time = new();
    private readonly ValueLimits _limits;

    public ValueLimitsTests() => _limits = new ValueLimits(_index, new DataTypeOptions { MaxElements = Max }, _time);

    private long Now => _time.GetUtcNow().ToUnixTimeMilliseconds();

    [Fact]
    public async Task A_full_set_takes_only_its_own_elements_and_needs_no_scan()
    {
        _index.Set(CellExpiry.Never, Elements(Max - 1));
        Assert.Null(await AddAsync("new"));
        _index.Set(CellExpiry.Never, Elements(Max));
        Assert.Equal(WriteStatus.TooManyElements, await AddAsync("new"));
        Assert.Null(await AddAsync("0"));
        Assert.Equal(0, _index.Engine.Hops);
    }

    [Fact]
    public async Task Expired_elements_make_room_and_are_not_counted_again_for_each_new_one()
    {
        _index.Set(Now, Elements(Max));
        var scans = 0;
        for (var i = 0; i < Max; i++)
        {
            Assert.Null(await AddAsync($"new{i}", Now + 1));
            scans += _index.Engine.Hops;
            _index.Set(Now + 1, $"k\0snew{i}");
        }

        Assert.Equal(WriteStatus.TooManyElements, await AddAsync("0", Now + 1));
        Assert.InRange(scans, 1, Max / 8);
    }

    [Fact]
    public async Task An_operation_needs_the_expiry_of_its_value_until_shortly_after_that()
    {
        _index.Set(Now + 1_000, Elements(2));
        Assert.Null(await AddAsync("new", Now + 1_000));
        Assert.Equal(WriteStatus.NeedsExpiry, await AddAsync("0"));
        Assert.Equal(0, _index.Engine.Hops);
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(WriteStatus.NeedsExpiry, await AddAsync("new"));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(await AddAsync("new"));
    }

    private static IEnumerable<string> Elements(int count) => Enumerable.Range(0, count).Select(static i => $"k\0s{i}");

    private ValueTask<WriteStatus?> AddAsync(string element, long? expiry = null) => _limits.CheckAsync(new WriteCommand(
        (IndexedCells.Bucket, $"k\0s{element}"), new CellOperation(CellOperationKind.Put, 1, 0, []) { ExpiresAt = expiry }.ToContent(),
        CausalContext.Empty, ConflictPolicy.Merge, null, null, 1, DateTimeOffset.MaxValue));
}
