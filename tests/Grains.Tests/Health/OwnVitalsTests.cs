using OrleansKv.Coordination.Health;
using OrleansKv.Membership;
using OrleansKv.Storage;

namespace OrleansKv.Health;

public sealed class OwnVitalsTests : IProcessorTime
{
    private readonly ManualTime _time = new();
    private readonly DiskMeter _disk;
    private readonly OwnVitals _vitals;

    public OwnVitalsTests() => _vitals = new(_disk = new("node", _time, static () => Task.CompletedTask), this, _time);

    public TimeSpan Used { get; private set; }

    public TimeSpan Compiling { get; private set; }

    [Fact]
    public void A_node_counts_as_compiling_only_in_a_period_of_which_that_took_over_a_quarter()
    {
        foreach (var (milliseconds, counts) in new[] { (900, true), (200, false), (300, true), (0, false) })
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            Compiling += TimeSpan.FromMilliseconds(milliseconds);
            _vitals.EndPeriod();
            Assert.Equal(counts, _vitals.WasCompiling);
        }
    }

    [Fact]
    public void A_pause_of_the_process_in_the_midst_of_compiling_does_not_count_as_compiling()
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        Compiling += TimeSpan.FromMilliseconds(450);
        _vitals.NotePause(TimeSpan.FromMilliseconds(400));
        _vitals.EndPeriod();
        Assert.False(_vitals.WasCompiling);
    }

    [Fact]
    public void An_idle_disk_has_no_latency()
    {
        _time.Advance(TimeSpan.FromSeconds(2));
        Used = TimeSpan.FromSeconds(1);
        Assert.Equal(new Vitals(null, null, DiskBytes: 0, Cores: 0.5), _vitals.EndPeriod());
    }

    [Fact]
    public void One_long_write_outweighs_many_short_ones()
    {
        for (var i = 0; i < 100; i++) Write(1);
        Write(300);
        var vitals = _vitals.EndPeriod();
        Assert.Equal(225, vitals.Write!.Value.TotalMilliseconds, tolerance: 1);
        Assert.Equal(101 * 4 / 0.4, vitals.DiskBytes, tolerance: 1);
    }

    [Fact]
    public void A_call_that_hangs_counts_with_its_age_in_each_period()
    {
        _disk.Reads.Begin();
        for (var seconds = 1; seconds <= 3; seconds++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            _disk.Reads.End(_disk.Reads.Begin(), 0);
            Assert.Equal(TimeSpan.FromSeconds(seconds), _vitals.EndPeriod().Read);
        }
    }

    [Fact]
    public void A_pause_of_the_process_is_not_held_against_the_disk()
    {
        Write(401);
        _vitals.NotePause(TimeSpan.FromMilliseconds(400));
        Assert.Equal(1, _vitals.EndPeriod().Write!.Value.TotalMilliseconds, tolerance: 0.01);
    }

    [Fact]
    public void Neighbors_see_a_slow_write_at_once_and_for_three_periods()
    {
        Write(300);
        for (var i = 0; i < 4; i++)
        {
            Assert.Equal(300, _vitals.Show().Write!.Value.TotalMilliseconds, tolerance: 0.01);
            _vitals.EndPeriod();
            Write(1);
        }

        Assert.Equal(1, _vitals.Show().Write!.Value.TotalMilliseconds, tolerance: 0.01);
    }

    private void Write(int milliseconds)
    {
        var began = _disk.Writes.Begin();
        _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        _disk.EndBatch(began, bytes: 4);
    }
}
