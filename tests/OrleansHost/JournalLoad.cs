using System.Diagnostics;
using Orleans.EventSourcing;

namespace OrleansKv.OrleansHost;

/// <summary>The confirmed events a second of a new grain and of an old one, and the old one's activation in milliseconds.</summary>
internal sealed record JournalReport(double New, double Old, double Activation);

/// <summary>Compares a journaled grain that has many events with a new one.</summary>
internal sealed class JournalLoad(IGrainFactory grains)
{
    public async Task<JournalReport> MeasureAsync(int events, TimeSpan time)
    {
        var old = grains.GetGrain<IAccount>(Guid.Empty);
        while (await old.DepositAsync(count: 0) < events) await old.DepositAsync(count: 1_000);
        var (newRate, oldRate) = (await RateAsync(grains.GetGrain<IAccount>(Guid.NewGuid()), time), await RateAsync(old, time));
        var balance = await old.LeaveAsync();
        var clock = Stopwatch.StartNew();
        return await old.DepositAsync(count: 0) == balance
            ? new(newRate, oldRate, clock.Elapsed.TotalMilliseconds)
            : throw new InvalidOperationException("The grain has come back with another balance.");
    }

    private static async Task<double> RateAsync(IAccount account, TimeSpan time)
    {
        var (clock, count) = (Stopwatch.StartNew(), 0);
        for (; clock.Elapsed < time; count++) await account.DepositAsync(count: 1);
        return count / clock.Elapsed.TotalSeconds;
    }
}

internal interface IAccount : IGrainWithGuidKey
{
    /// <summary>Raises so many events of 1 together, and returns the balance.</summary>
    Task<long> DepositAsync(int count);

    Task<long> LeaveAsync();
}

[GenerateSerializer]
internal sealed record Deposit(long Amount, DateTime At);

[GenerateSerializer]
internal sealed class Balance
{
    [Id(0)] public long Amount { get; set; }
}

internal sealed class Account : JournaledGrain<Balance, Deposit>, IAccount
{
    public async Task<long> DepositAsync(int count)
    {
        RaiseEvents(Enumerable.Range(0, count).Select(static _ => new Deposit(1, DateTime.UtcNow)));
        await ConfirmEvents();
        return State.Amount;
    }

    public Task<long> LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.FromResult(State.Amount);
    }

    protected override void TransitionState(Balance state, Deposit @event) => state.Amount += @event.Amount;
}
