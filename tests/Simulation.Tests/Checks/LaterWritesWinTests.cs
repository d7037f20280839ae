using OrleansKv.Primitives.Versioning;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Checks;

public sealed class LaterWritesWinTests
{
    [Theory]
    [InlineData("strong-last", true, 1)]
    [InlineData("strong-last", false, 0)]
    [InlineData("last", true, 0)]
    public void In_a_strong_bucket_no_version_may_lose_against_an_earlier_one_that_has_spread(string bucket, bool hasSpread, int breaches)
    {
        var builder = new HistoryBuilder(bucket);
        var first = builder.Mint(builder.Put(), 0, completes: false);
        if (hasSpread) builder.Merge(0, 1);
        var second = first.Version with { Dot = first.Dot with { Counter = 9 }, Written = default };
        builder.Mint(builder.Put(), 0, new VersionSet(CausalContext.Empty.With(second.Dot, default), [second]), second.Dot);
        Assert.Equal(breaches, builder.End().Judge<LaterWritesWin>().Count);
    }
}
