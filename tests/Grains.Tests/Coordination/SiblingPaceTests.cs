using OrleansKv.Primitives.Versioning;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

public sealed class SiblingPaceTests
{
    private static readonly TimeSpan Work = TimeSpan.FromMilliseconds(20);

    private readonly ManualTime _time = new();
    private readonly SiblingPace _pace;

    public SiblingPaceTests() => _pace = new SiblingPace(_time);

    [Theory]
    [InlineData(true, 8_000_000)]
    [InlineData(true, 500_000, 500_000, 500_000)]
    [InlineData(false, 600_000, 600_000, 600_000)]
    [InlineData(false, 8_000_000, 1_100_000)]
    public void Only_megabytes_beside_the_largest_value_make_an_answer_wait(bool isFree, params int[] siblings) => Assert.Equal(isFree, WaitAsync(siblings).IsCompleted);

    [Fact]
    public void The_more_ask_at_once_the_longer_each_of_them_waits_up_to_a_limit()
    {
        var waits = Enumerable.Range(0, 10).Select(_ => WaitAsync(2_000_000, 2_000_000)).ToList();
        _time.Advance(5 * Work);
        Assert.Equal([0], Done());
        _time.Advance(5 * Work);
        Assert.Equal([0, 1], Done());
        _time.Advance(SiblingPace.LongestWait);
        Assert.Equal(10, Done().Count());

        IEnumerable<int> Done() => Enumerable.Range(0, 10).Where(i => waits[i].IsCompleted);
    }

    [Fact]
    public void No_answer_waits_beyond_its_deadline()
    {
        var wait = _pace.WaitAsync(Set([2_000_000, 2_000_000]), Started(), _time.GetUtcNow() + TimeSpan.FromMilliseconds(10));
        _time.Advance(TimeSpan.FromMilliseconds(10));
        Assert.True(wait.IsCompleted);
    }

    private Task WaitAsync(params int[] siblings) => _pace.WaitAsync(Set(siblings), Started(), _time.GetUtcNow() + TimeSpan.FromMinutes(1));

    private long Started() => _time.GetTimestamp() - (long)(Work.TotalSeconds * _time.TimestampFrequency);

    private static VersionSet Set(int[] siblings) => new(
        CausalContext.Empty, [.. siblings.Select((bytes, i) => new VersionedValue(new Dot(new Actor("n", 1), (ulong)i + 1), default, ValueChecksum.Create([.. new byte[bytes]], null)))]);
}
