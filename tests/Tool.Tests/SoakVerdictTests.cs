using OrleansKv.Benchmarks.Soak;

namespace OrleansKv.Tool;

public sealed class SoakVerdictTests
{
    private const int Hour = 60;

    [Fact]
    public void Sawteeth_a_warm_up_and_a_growing_journal_are_flat_whenever_the_soak_ends() =>
        Assert.All(Enumerable.Range(SoakVerdict.LeastMinutes, 200), static minutes => Assert.Empty(Missed(Healthy(minutes), minutes)));

    [Fact]
    public void A_short_soak_is_not_judged()
    {
        Assert.Empty(SoakVerdict.Judge(Healthy(34), 34));
        Assert.NotEmpty(SoakVerdict.Judge(Healthy(35), 35));
    }

    /// <summary>The soak makes 16 keys a second, of which 3 are the smallest.</summary>
    [Theory]
    [InlineData(SoakVerdict.LeastMinutes, 16, 300)]
    [InlineData(Hour, 16, 300)]
    [InlineData(Hour, 3, 150)]
    public void A_store_that_keeps_expired_keys_fails(int minutes, int keysPerSecond, int bytes)
    {
        var samples = Healthy(minutes).Select(sample =>
            AtFirst(sample, node => node with { Records = node.Records + (sample.Minute * 60 * keysPerSecond * bytes / NodeSample.MiB) }));

        Assert.Equal(["node-1 records MiB"], Missed(samples, minutes));
    }

    [Theory]
    [InlineData("node-1 heap MiB", 5, 7)]
    [InlineData("node-1 RSS MiB", 40, 45)]
    [InlineData("node-1 handles", 20, 21)]
    [InlineData("node-1 records MiB", 0.5, 0.7)]
    [InlineData("node-1 journal MiB", 0.4, 0.7)]
    [InlineData("node-1 disk MiB", 8, 12)]
    [InlineData("p99 ms", 20, 21)]
    [InlineData("live keys", 49, 51)]
    [InlineData("live keys", -49, -51)]
    public void Each_figure_may_change_only_so_much(string figure, double allowed, double tooMuch)
    {
        Assert.Empty(Missed(Changed(allowed)));
        Assert.Equal([figure], Missed(Changed(tooMuch)));

        IEnumerable<SoakSample> Changed(double by) => Healthy(Hour).Select(sample => sample.Minute < 40 ? sample : figure switch
        {
            "p99 ms" => sample with { P99 = sample.P99 + by },
            "live keys" => sample with { LiveKeys = sample.LiveKeys + (int)by },
            "node-1 heap MiB" => AtFirst(sample, node => node with { Heap = node.Heap + by }),
            "node-1 RSS MiB" => AtFirst(sample, node => node with { Resident = node.Resident + by }),
            "node-1 handles" => AtFirst(sample, node => node with { Handles = node.Handles + (int)by }),
            "node-1 records MiB" => AtFirst(sample, node => node with { Records = node.Records + by }),
            "node-1 journal MiB" => AtFirst(sample, node => node with { Journal = node.Journal + by }),
            _ => AtFirst(sample, node => node with { Disk = node.Disk + by }),
        });
    }

    [Fact]
    public void A_few_bad_minutes_at_the_end_are_no_growth() => Assert.Empty(Missed(Healthy(Hour).Select(static sample =>
        sample.Minute < 57 ? sample : AtFirst(sample with { P99 = 900 }, static node => node with { Heap = 90, Handles = 900 }))));

    [Fact]
    public void A_soak_without_live_data_fails() =>
        Assert.Equal(["live keys"], Missed(Healthy(Hour).Select(static sample => sample with { LiveKeys = 0 })));

    [Fact]
    public void A_window_needs_half_of_its_samples()
    {
        Assert.Empty(Missed(Healthy(Hour).SkipLast(15)));
        Assert.Equal(["samples in a window"], Missed(Healthy(Hour).SkipLast(16)));
        Assert.Equal(["samples in a window"], Missed([]));
    }

    private static IEnumerable<string> Missed(IEnumerable<SoakSample> samples, int minutes = Hour) =>
        SoakVerdict.Judge([.. samples], minutes).Where(static trend => !trend.IsFlat).Select(static trend => trend.Name);

    private static SoakSample AtFirst(SoakSample sample, Func<NodeSample, NodeSample> change) =>
        sample with { Nodes = [change(sample.Nodes[0]), sample.Nodes[1]] };

    /// <summary>Reaping comes every minute, segments grow to their full size, and the second node restarts every ten minutes.</summary>
    private static List<SoakSample> Healthy(int minutes) =>
    [
        .. from tick in Enumerable.Range(1, minutes * SoakVerdict.SamplesPerMinute)
           let minute = (double)tick / SoakVerdict.SamplesPerMinute
           let warm = Math.Min(1, minute / 13)
           let node = new NodeSample(30 + (10 * warm), 200, minute % 70 < 30 ? 6 : 65, warm + (minute % 1), 0.03 * minute, 300)
           let restarted = node with { Heap = 25 + (2 * (minute % 10)), Resident = 120 + (10 * (minute % 10)) }
           select new SoakSample(minute, 500, (long)(300 * minute), tick % 15 == 1 ? 300 : 10, [node, restarted]),
    ];
}
