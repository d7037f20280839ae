using OrleansKv.Transfer;

namespace OrleansKv.Services.Transfer;

/// <summary>
/// The duty cycle of a node's transfers. Work comes in short slices. Each is timed, and followed by a rest that keeps all of them together
/// within a share of the node's time. Safe for concurrent use.
/// </summary>
internal sealed class TransferPace(int maxKeys, double maxSlowdown, TimeSpan callTimeout, ForegroundLatency foreground, TimeProvider time)
{
    /// <summary>How long a slice may keep a replica from its clients.</summary>
    internal static readonly TimeSpan TargetTurn = TimeSpan.FromMilliseconds(2);

    /// <summary>A longer slice was held up, and must not cause a rest of many times its length.</summary>
    internal static readonly TimeSpan LongestSlice = TimeSpan.FromMilliseconds(200);

    internal const int LeastKeys = 16;

    /// <summary>Timers fire late by about this much. The next slices make up for it.</summary>
    private static readonly TimeSpan TimerSlack = TimeSpan.FromMilliseconds(4);

    /// <summary>Callers that do not rest must not build up a debt that stops all others.</summary>
    private static readonly TimeSpan MaxDebt = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan HeardFor = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private (double Share, TimeSpan Until) _heard = (1, TimeSpan.MinValue);
    private TimeSpan _paidUntil = TimeSpan.MinValue;
    private TimeSpan _countedUntil = TimeSpan.MinValue;
    private volatile int _fixedPercent;
    private volatile int _keys = 2 * LeastKeys;

    public TimeSpan Now => time.GetElapsedTime(0);

    public bool IsFixed => _fixedPercent > 0;

    /// <summary>How many keys the next slice has.</summary>
    public int SliceKeys => Math.Min(_keys, maxKeys);

    /// <summary>The share of time for transfers. A new node has no clients, but those of its peers wait for it too.</summary>
    public double Share
    {
        get
        {
            lock (_lock) return IsFixed || Now > _heard.Until ? OwnShare : Math.Min(OwnShare, _heard.Share);
        }
    }

    private double OwnShare => _fixedPercent is > 0 and var percent ? percent / 100.0 : foreground.BackgroundShare(maxSlowdown);

    /// <summary>A limit that falls for this node's clients as the share does, by at most the given factor.</summary>
    public BandwidthLimit Limit(long bytesPerSecond, double largestFall) =>
        new(() => bytesPerSecond * foreground.BackgroundShare(largestFall), time);

    /// <summary>Fixes the share, or with null lets it follow the clients.</summary>
    public void Fix(int? percent)
    {
        lock (_lock) (_fixedPercent, _paidUntil, _heard) = (percent ?? 0, Now, (1, Now));
    }

    /// <summary>Counts a slice of this node that ends now. Time that slices overlap counts once.</summary>
    public SliceCost Spend(TimeSpan begun, TimeSpan turn = default)
    {
        lock (_lock)
        {
            var now = Now;
            // A slow store needs smaller slices too, or their time would not be counted in full.
            if (now - begun > LongestSlice) turn = now - begun;
            begun = Max(Max(begun, _countedUntil), now - LongestSlice);
            var cost = (now - begun) / Share;
            var (paidUntil, limit) = (Max(_paidUntil, begun - TimerSlack) + cost, now + Max(MaxDebt, 2 * cost));
            (_paidUntil, _countedUntil) = (paidUntil < limit ? paidUntil : limit, now);
            return new SliceCost(turn, Max(_paidUntil - now, TimeSpan.Zero), OwnShare);
        }
    }

    /// <summary>Counts a slice of this node that ends now, and rests.</summary>
    public Task RestAsync(TimeSpan begun, CancellationToken stopping) => DelayAsync(Spend(begun).Rest, stopping);

    /// <summary>After a batch was copied: sizes the next one, and rests as long as its source or its receiver asks.</summary>
    public Task RestAsync(TimeSpan begun, int keys, SliceCost? read, SliceCost? stored, CancellationToken stopping)
    {
        // For a reply without a cost, the whole time counts here.
        (read, stored) = (read ?? Spend(begun), stored ?? Spend(begun));
        var (share, rest) = (Math.Min(read.Share, stored.Share), Max(read.Rest, stored.Rest));
        lock (_lock)
        {
            if (share <= _heard.Share || Now > _heard.Until) _heard = (share, Now + rest + HeardFor);
            // Small steps, so that one pause of the process changes little. A slow disk must not bring a call near its timeout.
            if (Max(read.Turn, stored.Turn) > TargetTurn || Now - begun > callTimeout / 5)
                _keys = Math.Max(LeastKeys, _keys * 7 / 8);
            else if (keys >= _keys)
                _keys = _keys * 9 / 8;
        }

        return DelayAsync(rest, stopping);
    }

    private Task DelayAsync(TimeSpan rest, CancellationToken stopping) => rest > MaxDebt
        ? DelayInStepsAsync(rest, stopping)
        : Task.Delay(rest.TotalMilliseconds < 1 ? TimeSpan.Zero : rest, time, stopping);

    /// <summary>A long rest ends when the pace is changed.</summary>
    private async Task DelayInStepsAsync(TimeSpan rest, CancellationToken stopping)
    {
        for (var percent = _fixedPercent; rest > TimeSpan.Zero && percent == _fixedPercent; rest -= MaxDebt)
            await Task.Delay(rest < MaxDebt ? rest : MaxDebt, time, stopping);
    }

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
