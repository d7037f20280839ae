using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Time;

public sealed class ClusterClockTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly Machine _machine = new();

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void No_reading_shows_a_jump_and_every_pause_counts(bool hasUptime, bool monotonicJumps)
    {
        var (machine, random) = (new Machine { HasUptime = hasUptime, MonotonicJumps = monotonicJumps }, new Random(1));
        var clock = machine.Start();
        for (var i = 0; i < 1_000; i++)
        {
            machine.Up += TimeSpan.FromMilliseconds(random.GetItems([0, 10, 500, 600_000], 1)[0]);
            machine.Error = TimeSpan.FromSeconds(random.GetItems([3, 3_600, 31_536_000], 1)[0] * random.Next(-1, 2));
            Assert.Equal(machine.TrueTime, clock.GetUtcNow(), TimeSpan.FromMilliseconds(1));
            Assert.Equal(machine.Up.TotalSeconds, clock.GetElapsedTime(0).TotalSeconds, 0.001);
            Assert.Equal(machine.Error.TotalSeconds, clock.Read().Offset.TotalSeconds, 0.001);
        }
    }

    [Fact]
    public void A_restarted_process_goes_on_with_the_stored_time()
    {
        var stored = _machine.Start().Save();
        (_machine.Up, _machine.Error) = (5 * Hour, -24 * Hour);
        var clock = _machine.Start();
        clock.Resume(stored);
        Assert.Equal(new ClockReading(_machine.TrueTime, -24 * Hour, ClockTrust.Shared), clock.Read());
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public void After_a_reboot_the_stored_time_shows_only_a_clock_that_was_set_back(int hours)
    {
        var stored = _machine.Start().Save() with { BootId = "earlier" };
        _machine.Error = hours * Hour;
        var clock = _machine.Start();
        clock.Resume(stored);
        Assert.Equal(new ClockReading(_machine.GetUtcNow(), default, hours < 0 ? ClockTrust.SetBack : ClockTrust.Alone), clock.Read());
    }

    [Fact]
    public void A_front_door_follows_only_a_checked_time()
    {
        _machine.Error = Hour;
        var clock = _machine.Start();
        clock.Follow(new ClockReading(_machine.TrueTime, default, ClockTrust.Agreed), clock.GetTimestamp());
        clock.Follow(new ClockReading(_machine.TrueTime - Hour, default, ClockTrust.Alone), clock.GetTimestamp());
        Assert.Equal(_machine.TrueTime, clock.GetUtcNow());
    }

    [Fact]
    public void An_unchecked_time_follows_the_correction_of_its_machine()
    {
        _machine.Error = Hour;
        var (door, node) = (_machine.Start(), _machine.Start());
        _machine.Error = default;
        door.Follow(null, door.GetTimestamp());
        node.Vote([], majority: 2, hasVote: true, isComplete: true);
        Assert.Equal((_machine.TrueTime, _machine.TrueTime), (door.GetUtcNow(), node.GetUtcNow()));
    }

    [Theory]
    [InlineData(300, true)]
    [InlineData(301, false)]
    public void A_vote_ends_early_only_if_no_answer_differs(int milliseconds, bool ends)
    {
        var other = -milliseconds * TimeSpan.TicksPerMillisecond;
        Assert.Equal(ends, _machine.Start().Vote([new(other, other, 0, ClockTrust.Agreed)], 2, hasVote: true, isComplete: false));
    }

    [Fact]
    public void It_replaces_the_system_clock_but_not_for_Orleans_and_not_a_clock_of_the_host()
    {
        using ServiceProvider usual = HostWith(TimeProvider.System), own = HostWith(_machine);
        Assert.IsType<ClusterClock>(usual.GetService<TimeProvider>());
        Assert.Same(TimeProvider.System, usual.GetKeyedService<TimeProvider>("any"));
        Assert.Same(_machine, own.GetService<TimeProvider>());

        static ServiceProvider HostWith(TimeProvider time)
        {
            var services = new ServiceCollection().AddSingleton(time);
            ClusterClock.AddTo(services);
            return services.BuildServiceProvider();
        }
    }

    private sealed class Machine : TimeProvider
    {
        public bool HasUptime { get; init; } = true;

        public bool MonotonicJumps { get; init; }

        public TimeSpan Up { get; set; }

        public TimeSpan Error { get; set; }

        public DateTimeOffset TrueTime => DateTimeOffset.UnixEpoch + Up;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override DateTimeOffset GetUtcNow() => TrueTime + Error;

        public override long GetTimestamp() => (MonotonicJumps ? Up + Error : Up).Ticks;

        public ClusterClock Start() => new(this, new MachineUptime(
            this, path => !HasUptime ? null : path == "/proc/uptime" ? FormattableString.Invariant($"{Up.TotalSeconds:F2} 1.00\n") : "id"));
    }
}
