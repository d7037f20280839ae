using OrleansKv.Topology;

namespace OrleansKv.Node.Hosting;

/// <summary>
/// A clock whose slow timers fire together, twice a second. An idle process spends more on waking up than on the work of its timers, and
/// each silo has dozens. Requests and their timeouts use another clock.
/// </summary>
/// <param name="clock">The real clock.</param>
/// <param name="keepsRate">Whether timers only drift toward the nearest beat. Otherwise they wait for the next one.</param>
internal sealed class CoalescedTimers(TimeProvider clock, bool keepsRate) : TimeProvider
{
    private const double MaxDrift = 0.15;
    private static readonly TimeSpan Beat = TimeSpan.FromMilliseconds(500);

    /// <summary>Orleans' own timers. Only for silos that send no probes, which this clock would delay.</summary>
    public static void AddToOrleans(ISiloBuilder silo)
    {
        TimeProvider late = new CoalescedTimers(System, keepsRate: false);
        string[] areas = [TimeProviderNames.Membership, TimeProviderNames.SystemTimers, TimeProviderNames.ActivationManagement];
        foreach (var area in areas) silo.Services.AddKeyedSingleton(area, late);
    }

    /// <summary>
    /// The timers and reminders of grains. Call it after the node's services were added. Not for a node in a process of its own, whose
    /// checkups must tell a late timer from a pause of that process.
    /// </summary>
    public static void AddToGrains(ISiloBuilder silo)
    {
        TimeProvider steady = new CoalescedTimers(System, keepsRate: true);
        silo.Services.AddKeyedSingleton(TimeProviderNames.Grains, steady);
        silo.Services.AddSingleton(services => ActivatorUtilities.CreateInstance<NodeReminders>(services, steady));
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        new MovedTimer(this, clock.CreateTimer(callback, state, DueTimeOf(dueTime, period), PeriodOf(period)));

    private TimeSpan PeriodOf(TimeSpan period) => keepsRate || period <= TimeSpan.Zero || period > Beat ? period : Beat;

    private TimeSpan DueTimeOf(TimeSpan wait, TimeSpan period)
    {
        if (wait <= TimeSpan.Zero || wait > TimeSpan.FromMinutes(1)) return wait;
        if (wait < Beat * (1 - MaxDrift) && period <= TimeSpan.Zero) return wait;
        var (beats, most) = ((clock.GetElapsedTime(0) + wait) / Beat, MaxDrift * wait / Beat);
        return wait + (Beat * (keepsRate ? Math.Clamp(Math.Round(beats) - beats, -most, most) : Math.Ceiling(beats) - beats));
    }

    private sealed class MovedTimer(CoalescedTimers owner, ITimer timer) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => timer.Change(owner.DueTimeOf(dueTime, period), owner.PeriodOf(period));

        public void Dispose() => timer.Dispose();

        public ValueTask DisposeAsync() => timer.DisposeAsync();
    }
}
