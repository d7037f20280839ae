using System.Collections.Concurrent;
using Orleans.Timers;

namespace OrleansKv.Topology;

/// <summary>
/// The reminder service for grains that are pinned to this node. Orleans' own service gives each reminder to some silo of the cluster, so
/// it would stop while that silo is cut off. As with any reminder, a tick is a grain call, and activates the grain if need be. Nothing is
/// stored: the node's start registers its reminders again.
/// </summary>
internal sealed partial class NodeReminders(IGrainFactory grains, TimeProvider time, ILogger<NodeReminders> logger)
    : IReminderRegistry, ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly ConcurrentDictionary<(GrainId Grain, string Name), Reminder> _reminders = new();
    private volatile bool _isStopped;

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(NodeReminders), ServiceLifecycleStage.Active, static _ => Task.CompletedTask, _ =>
        {
            Dispose();
            return Task.CompletedTask;
        });

    public Task<IGrainReminder> RegisterOrUpdateReminder(GrainId callingGrainId, string reminderName, TimeSpan dueTime, TimeSpan period)
    {
        Remove(callingGrainId, reminderName);
        var reminder = new Reminder(grains.GetGrain<IRemindable>(callingGrainId), reminderName, time.GetUtcNow() + dueTime, period);
        reminder.Timer = time.CreateTimer(state => _ = TickAsync((Reminder)state!), reminder, Timeout.InfiniteTimeSpan, TimeSpan.Zero);
        _reminders[(callingGrainId, reminderName)] = reminder;
        Schedule(reminder, dueTime);
        return Task.FromResult<IGrainReminder>(reminder);
    }

    public Task UnregisterReminder(GrainId callingGrainId, IGrainReminder reminder)
    {
        Remove(callingGrainId, reminder.ReminderName);
        return Task.CompletedTask;
    }

    public Task<IGrainReminder?> GetReminder(GrainId callingGrainId, string reminderName) =>
        Task.FromResult<IGrainReminder?>(_reminders.GetValueOrDefault((callingGrainId, reminderName)));

    public Task<List<IGrainReminder>> GetReminders(GrainId callingGrainId) => Task.FromResult<List<IGrainReminder>>(
        [.. _reminders.Where(each => each.Key.Grain.Equals(callingGrainId)).Select(static each => each.Value)]);

    public void Dispose()
    {
        _isStopped = true;
        foreach (var (grain, name) in _reminders.Keys) Remove(grain, name);
    }

    /// <summary>The period counts from the end of a tick, so ticks of a slow grain do not pile up.</summary>
    private async Task TickAsync(Reminder reminder)
    {
        var status = new TickStatus(reminder.First.UtcDateTime, reminder.Period, time.GetUtcNow().UtcDateTime);
        var failure = await Fallible.FailureOfAsync(() => reminder.Grain.ReceiveReminder(reminder.ReminderName, status));
        if (failure is not null && !_isStopped) LogFailed(logger, reminder.ReminderName, failure);
        Schedule(reminder, reminder.Period);
    }

    private void Schedule(Reminder reminder, TimeSpan dueTime)
    {
        if (!_isStopped) reminder.Timer?.Change(dueTime, Timeout.InfiniteTimeSpan);
    }

    private void Remove(GrainId grain, string name)
    {
        if (!_reminders.TryRemove((grain, name), out var reminder)) return;
        reminder.Timer?.Dispose();
        reminder.Timer = null;
    }

    private sealed record Reminder(IRemindable Grain, string ReminderName, DateTimeOffset First, TimeSpan Period) : IGrainReminder
    {
        public ITimer? Timer { get; set; }
    }

    [LoggerMessage(1610, LogLevel.Warning, "The reminder {Reminder} failed: {Reason}. Its next tick comes as usual")]
    private static partial void LogFailed(ILogger logger, string reminder, string reason);
}
