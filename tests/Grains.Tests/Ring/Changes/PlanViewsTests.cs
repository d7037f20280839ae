using OrleansKv.Services.Rebalancing;

namespace OrleansKv.Ring;

public sealed class PlanViewsTests
{
    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(16_000, 0, 1)]
    [InlineData(0, 8 << 20, 1)]
    [InlineData(32_000, 15_000_000, 2.5)]
    public void The_expected_time_counts_keys_and_bytes_within_the_bandwidth_limit(long keys, long bytes, double seconds) =>
        Assert.Equal(seconds, PlanViews.SecondsOf(keys, bytes, 8 << 20));
}
