using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.AntiEntropy;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Hosting;
using OrleansKv.Ring;
using OrleansKv.Storage;
using OrleansKv.Topology;
using OrleansKv.Versioning;

namespace OrleansKv.Reminders;

[Collection(TimedClusters.Name)]
public sealed class NodeRemindersTests
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);

    [Fact]
    public async Task A_reminder_goes_on_after_a_failed_tick_and_waits_for_a_slow_one()
    {
        var (time, ticks) = (new ManualTime(), 0);
        var grain = Stub.Of<IRemindable>(_ => ++ticks < 3 ? Task.FromException(new IOException()) : new TaskCompletionSource().Task);
        using var reminders = new NodeReminders(Stub.Of<IGrainFactory>(_ => grain), time, NullLogger<NodeReminders>.Instance);
        await reminders.RegisterOrUpdateReminder(GrainId.Create("a", "b"), "r", Period, Period);
        await reminders.RegisterOrUpdateReminder(GrainId.Create("a", "b"), "r", Period, Period);
        time.Advance(Period);
        Assert.Equal(1, ticks);
        time.Advance(Period * 10);
        Assert.Equal(3, ticks);
    }

    [Fact]
    public async Task Handoff_and_anti_entropy_each_run_only_by_their_reminder()
    {
        var stores = new ConcurrentDictionary<string, FaultyNodeStore>();
        await using var kv = await KvTestCluster.StartAsync(
            4, static options => options with
            {
                Ring = KvTestCluster.SmallRing,
                Handoff = options.Handoff with { RetryInterval = Period },
                AntiEntropy = options.AntiEntropy with { Interval = Period * 10 },
            },
            node => stores.GetOrAdd(node, static name => new FaultyNodeStore(new Actor(name, 1))));
        kv.EntersByFirstNode = true;
        var (key, _) = await kv.FindKeyAsync(static homes => !homes.Contains("Silo_0"));
        var (grain, reminders) = (kv.Grains.GetGrain<IAntiEntropyGrain>("Silo_0"), kv.Service<NodeReminders>());
        foreach (var reminder in await reminders.GetReminders(grain.GetGrainId()))
            await reminders.UnregisterReminder(grain.GetGrainId(), reminder);

        await kv.KillAsync("Silo_3");
        Assert.Null((await kv.PutAsync(key, "kept")).Error);
        await Eventually.TrueAsync(async () => await HintsAsync() == 1, "the fallback keeps the write");
        await kv.RestartAsync("Silo_3");
        await Eventually.TrueAsync(async () => (await grain.GetStatusAsync()).Running == 0, "no exchange runs");
        var before = await ExchangesAsync("Silo_0");
        // Another node's rounds serve as the clock: it repeats an exchange only after the interval.
        var clock = await kv.Grains.GetGrain<IAntiEntropyGrain>("Silo_1").GetStatusAsync();
        await MoreExchangesAsync("Silo_1", clock.Exchanges + (2 * clock.Ranges.Length));
        Assert.Equal((1, before), (await HintsAsync(), await ExchangesAsync("Silo_0")));

        await reminders.RegisterOrUpdateReminder(grain.GetGrainId(), AntiEntropyGrain.HandoffReminder, Period, Period);
        await Eventually.TrueAsync(async () => await HintsAsync() == 0, "the write is handed over");
        await reminders.RegisterOrUpdateReminder(grain.GetGrainId(), AntiEntropyGrain.ExchangeReminder, Period, Period);
        await MoreExchangesAsync("Silo_0", before);

        async Task<long> HintsAsync() =>
            (await kv.Grains.GetGrain<IRingGrain>("Silo_0").GetReportAsync()).Hints.Sum(static hints => hints.Count);

        async Task<long> ExchangesAsync(string node) => (await kv.Grains.GetGrain<IAntiEntropyGrain>(node).GetStatusAsync()).Exchanges;

        Task MoreExchangesAsync(string node, long than) =>
            Eventually.TrueAsync(async () => await ExchangesAsync(node) > than, $"{node} exchanges");
    }
}
