using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Coordination.Health;
using OrleansKv.Membership;

namespace OrleansKv.Health;

/// <summary>A node that has warmed up, with two neighbors unless a test says otherwise. Latencies are in milliseconds.</summary>
public sealed class DiagnosisTests
{
    private static readonly HealthOptions Options = new();
    private static readonly Vitals Fast = Disk(1);
    private static readonly string[] Both = ["a", "b"];

    private readonly Diagnosis _diagnosis = new(Options);
    private TimeSpan _now = Options.WarmUp;

    [Fact]
    public void A_slow_disk_makes_a_node_sick_in_its_third_period()
    {
        Pass(2, Disk(300));
        Assert.Equal(Ailment.None, _diagnosis.Cause);
        Pass(1, Disk(300));
        Assert.Equal((Ailment.DiskWrites, (Ms(300), Ms(1))), (_diagnosis.Cause, _diagnosis.Figures));
    }

    [Theory]
    [InlineData(24, false)]
    [InlineData(25, true)]
    public void A_disk_is_slow_above_four_times_the_others_plus_the_margin(int read, bool isSick)
    {
        Pass(10, Fast with { Read = Ms(read) });
        Assert.Equal(isSick ? Ailment.DiskReads : Ailment.None, _diagnosis.Cause);
    }

    [Fact]
    public void Nobody_is_sick_where_all_are_equally_slow() => Prop.ForAll(
        Gen.Choose(0, 5_000).ListOf(30).ToArbitrary(), static latencies =>
        {
            var node = new DiagnosisTests();
            foreach (var latency in latencies)
            {
                node.Hear(Both, latency, latency, latency, latency);
                node.Pass(1, Disk(latency), Disk(latency), Disk(latency));
                Assert.Equal(Ailment.None, node._diagnosis.Cause);
            }
        }).QuickCheckThrowOnFailure();

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void Two_slow_disks_of_five_are_sick_and_three_are_not(int slowNeighbors, bool isSick)
    {
        Pass(10, Disk(300), [.. Enumerable.Range(0, 4).Select(i => i < slowNeighbors ? Disk(300) : Fast)]);
        Assert.Equal(isSick, _diagnosis.Cause != Ailment.None);
    }

    [Fact]
    public void A_slow_disk_with_nothing_to_compare_asks_for_figures_and_keeps_its_state()
    {
        Pass(10, Disk(300), default(Vitals), default(Vitals));
        Assert.Equal((Ailment.None, true), (_diagnosis.Cause, _diagnosis.WantsDisk));
        Pass(3, Disk(300));
        Pass(100, Disk(300), default(Vitals), default(Vitals));
        Assert.Equal(Ailment.DiskWrites, _diagnosis.Cause);
    }

    [Theory]
    [InlineData(300, false)]
    [InlineData(3_000, true)]
    public void Much_more_data_than_the_neighbors_have_explains_a_slow_disk_but_no_hang(int write, bool isSick)
    {
        Pass(10, Disk(write) with { DiskBytes = 100 << 20 });
        Assert.Equal(isSick, _diagnosis.Cause != Ailment.None);
    }

    [Theory]
    [InlineData(new[] { 40, 41, 42, 45 }, (int)Ailment.Far)]
    [InlineData(new[] { 1, 1, 1, 1, 1, 1, 1, 1, 1, 200 }, (int)Ailment.Stalls)]
    [InlineData(new[] { 20, 100, 200, 300, 400 }, (int)Ailment.Stalls)]
    [InlineData(new[] { 1, 15 }, (int)Ailment.None)]
    public void The_neighbors_findings_tell_distance_from_stalls(int[] roundTrips, int cause)
    {
        Answer(3, Both, roundTrips);
        Assert.Equal((Ailment)cause, _diagnosis.Cause);
    }

    [Fact]
    public void A_far_node_is_named_in_its_third_period_although_load_spreads_its_answers_in_one()
    {
        Answer(1, Both, 40, 41, 42, 45);
        Answer(1, Both, 40, 90, 100, 120);
        Assert.Equal(Ailment.None, _diagnosis.Cause);
        Answer(1, Both, 40, 41, 42, 45);
        Assert.Equal(Ailment.Far, _diagnosis.Cause);
    }

    [Fact]
    public void A_node_of_the_smaller_region_is_far_although_one_neighbor_is_near()
    {
        for (var i = 0; i < 10; i++)
        {
            Hear(["near"], 80, 80, 1, 1, 1);
            Answer(1, ["a", "b", "c"], 80, 81, 82);
        }

        Assert.Equal(Ailment.Far, _diagnosis.Cause);
    }

    [Fact]
    public void One_neighbor_alone_makes_no_node_sick()
    {
        for (var i = 0; i < 20; i++)
        {
            Hear(["b"], 1, 1, 1);
            Answer(1, ["a"], 200, 200, 200);
        }

        Assert.Equal(Ailment.None, _diagnosis.Cause);
    }

    [Fact]
    public void A_pause_now_and_then_is_no_sickness()
    {
        for (var i = 0; i < 20; i++)
        {
            Answer(1, Both, 100, 500, 900);
            Answer(2, Both, 1, 1, 1);
            Assert.Equal(Ailment.None, _diagnosis.Cause);
        }
    }

    [Theory]
    [InlineData(0.5, false)]
    [InlineData(0.9, true)]
    public void A_node_that_computes_more_than_its_neighbors_is_busy_and_not_sick(double neighborsCores, bool isSick)
    {
        var other = Fast with { Cores = neighborsCores };
        for (var i = 0; i < 10; i++)
        {
            Hear(Both, 1, 1, 100, 300);
            Pass(1, Fast with { Cores = 1 }, other, other);
        }

        Assert.Equal(isSick, _diagnosis.Cause != Ailment.None);
    }

    [Fact]
    public void Compiling_excuses_the_stalls_of_a_well_node_and_heals_no_sick_one()
    {
        StallWhileCompiling();
        Assert.Equal(Ailment.None, _diagnosis.Cause);
        Answer(10, Both, 1, 1, 100, 300);
        StallWhileCompiling();
        Assert.Equal(Ailment.Stalls, _diagnosis.Cause);

        void StallWhileCompiling()
        {
            for (var i = 0; i < 100; i++)
            {
                Hear(Both, 1, 1, 1, 1, 100, 300);
                _diagnosis.EndPeriod(_now += Options.Period, Fast, [Fast, Fast], wasCompiling: true);
            }
        }
    }

    [Fact]
    public void A_starved_node_that_never_ends_compiling_is_sick_within_three_minutes()
    {
        for (var end = _now + TimeSpan.FromMinutes(3); _now < end;)
        {
            Hear(Both, 1, 1, 1, 1, 100, 300);
            _diagnosis.EndPeriod(_now += Options.Period, Fast, [Fast, Fast], wasCompiling: true);
        }

        Assert.Equal(Ailment.Stalls, _diagnosis.Cause);
    }

    [Fact]
    public void Load_does_not_heal_a_sick_node()
    {
        Pass(3, Disk(100));
        Pass(100, Disk(100) with { Cores = 2, DiskBytes = 100 << 20 });
        Assert.Equal(Ailment.DiskWrites, _diagnosis.Cause);
    }

    [Theory]
    [InlineData(100, false)]
    [InlineData(400, true)]
    public void A_new_process_has_ten_times_the_margin(int stall, bool isSick)
    {
        _now = TimeSpan.Zero;
        Answer(10, Both, 1, stall);
        Assert.Equal(isSick, _diagnosis.Cause != Ailment.None);
    }

    [Fact]
    public void Each_relapse_doubles_the_time_to_return_up_to_a_limit_and_long_health_resets_it()
    {
        Assert.Equal([20, 40, 80, 160, 320, 640, 640], Enumerable.Range(0, 7).Select(_ => SecondsToReturn()));
        Pass(800, Fast);
        Assert.Equal(20, SecondsToReturn());

        double SecondsToReturn()
        {
            Pass(3, Disk(300));
            var recovered = _now;
            while (_diagnosis.Cause != Ailment.None) Pass(1, Fast);
            return (_now - recovered).TotalSeconds;
        }
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private static Vitals Disk(int milliseconds) => new(Ms(milliseconds), Ms(1), DiskBytes: 1 << 20, Cores: 0.1);

    private void Answer(int periods, string[] watchers, params int[] roundTrips)
    {
        for (var i = 0; i < periods; i++)
        {
            Hear(watchers, 1, 1, roundTrips);
            Pass(1, Fast);
        }
    }

    private void Hear(string[] watchers, int median, int tail, params int[] roundTrips)
    {
        foreach (var watcher in watchers)
            _diagnosis.Hear(watcher, [.. roundTrips.Select(each => new Finding(Ms(each), Ms(median), Ms(tail)))]);
    }

    private void Pass(int periods, Vitals own, params Vitals[] others)
    {
        for (var i = 0; i < periods; i++) _diagnosis.EndPeriod(_now += Options.Period, own, others.Length > 0 ? others : [Fast, Fast]);
    }
}
