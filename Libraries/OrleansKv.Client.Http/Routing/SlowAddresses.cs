using System.Collections.Concurrent;
using OrleansKv.Client.Telemetry;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Routing;

/// <summary>
/// Addresses that are much slower than the others, and are asked after them. Only health checks in the background find out whether one is
/// well again, so no caller pays for that. It has no timer: calls drive it. Safe on any thread.
/// </summary>
/// <param name="isHealthy">Asks an address for its health.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Is told of each change.</param>
internal sealed class SlowAddresses(Func<string, CancellationToken, Task<bool>> isHealthy, TimeProvider time, ILogger logger)
{
    /// <summary>With a larger value, an attempt's time says more about the value than about the address.</summary>
    public const int LargeBytes = 64 * 1024;

    /// <summary>Slow is more than this many times the others' latency, plus <see cref="Margin"/>.</summary>
    private const int Factor = 3;

    /// <summary>So many checks in a row must be fast. They span a second, to meet a stutter or a lost packet.</summary>
    private const int Checks = 20;

    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1), Fresh = TimeSpan.FromSeconds(15), Memory = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan CheckGap = TimeSpan.FromMilliseconds(50), CheckPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(5), LongestPause = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<string, Standing> _addresses = new(StringComparer.Ordinal);
    private readonly long _created = time.GetTimestamp();
    private TimeSpan _periodBegan;
    private TimeSpan? _lastLargeAnswer;

    private TimeSpan Now => time.GetElapsedTime(_created);

    /// <summary>Whether an address is to be asked late. It also begins the checks of that address, if they are due.</summary>
    public bool Contains(string address)
    {
        if (!_addresses.TryGetValue(address, out var standing) || !standing.IsSlow) return false;
        lock (_lock)
        {
            standing.Used = Now;
            if (standing.CheckAt is not { } due || due > Now) return true;
            standing.CheckAt = null;
        }

        _ = CheckAsync(address, standing);
        return true;
    }

    /// <summary>Null if the address is known to be slow.</summary>
    /// <param name="address">Where the attempt goes.</param>
    /// <param name="isWrite">Reads and writes are compared apart.</param>
    /// <param name="key">The key, if that chose the address.</param>
    public TimedAttempt? Begin(string address, bool isWrite, ObjectKey? key)
    {
        lock (_lock)
        {
            var (now, standing) = (Now, _addresses.GetOrAdd(address, static _ => new Standing()));
            standing.Used = now;
            if (now - _periodBegan >= Period) EndPeriod(now);
            return standing.IsSlow ? null : standing.Paces[isWrite ? 1 : 0].Begin(key, now);
        }
    }

    /// <param name="attempt">What <see cref="Begin"/> returned.</param>
    /// <param name="answerBytes">The size of the values in the answer. Null if the attempt failed.</param>
    public void End(TimedAttempt attempt, long? answerBytes)
    {
        lock (_lock)
        {
            var now = Now;
            if (answerBytes > LargeBytes) _lastLargeAnswer = now;
            // An address that refuses at once must not set the pace for those that do the work.
            attempt.Pace.End(attempt, now, counts: answerBytes is null ? now - attempt.Began > Margin : answerBytes <= LargeBytes);
        }
    }

    private void EndPeriod(TimeSpan now)
    {
        _periodBegan = now;
        foreach (var (address, standing) in _addresses)
        {
            // Service discovery may have dropped it.
            if (now - standing.Used > Memory) _addresses.TryRemove(address, out _);
            // Where values are large, a read that seems to hang may be a long download.
            standing.Paces[0].Measure(now, now - _lastLargeAnswer < Memory ? TimeSpan.MinValue : now - Period);
            standing.Paces[1].Measure(now, now - Period);
        }

        foreach (var (address, standing) in _addresses)
        {
            for (var kind = 0; kind < standing.Paces.Length; kind++)
            {
                var pace = standing.Paces[kind];
                var limit = pace.MeasuredAt == now ? LimitFor(standing, kind, now) : null;
                if (pace.Judge(limit) && limit is not null) Avoid(address, standing, pace.Latency, limit.Value);
            }
        }
    }

    /// <summary>From the median of the other addresses, or the slower of two. Null if there is none to compare with.</summary>
    private TimeSpan? LimitFor(Standing standing, int kind, TimeSpan now)
    {
        var others = _addresses.Values.Where(other => other != standing && now - other.Paces[kind].MeasuredAt < Fresh)
            .Select(other => other.Paces[kind].Latency).Order().ToList();
        return others.Count == 0 ? null : (others[others.Count / 2] * Factor) + Margin;
    }

    private void Avoid(string address, Standing standing, TimeSpan latency, TimeSpan limit)
    {
        // The rest must be able to carry the load.
        if (2 * (_addresses.Values.Count(static each => each.IsSlow) + 1) > _addresses.Count) return;
        if (Now - standing.WellSince > Memory) standing.Pause = FirstPause;
        (standing.IsSlow, standing.Limit) = (true, limit);
        foreach (var pace in standing.Paces) pace.Reset();
        PutOff(standing);
        logger.Slow(address, (long)latency.TotalMilliseconds);
    }

    private void PutOff(Standing standing)
    {
        standing.CheckAt = Now + standing.Pause;
        standing.Pause = standing.Pause * 2 < LongestPause ? standing.Pause * 2 : LongestPause;
    }

    private async Task CheckAsync(string address, Standing standing)
    {
        var isWell = false;
        try
        {
            isWell = await PassesAsync(address, standing);
        }
        catch (Exception exception)
        {
            // Nobody awaits this, and an application's own handler may throw anything.
            logger.CheckFailed(exception, address);
        }

        lock (_lock)
        {
            if (isWell) (standing.IsSlow, standing.WellSince) = (false, Now);
            else PutOff(standing);
        }

        if (isWell) logger.FastAgain(address);
    }

    private async Task<bool> PassesAsync(string address, Standing standing)
    {
        TimeSpan limit;
        // If the others have become slow too, it need be no better than they.
        lock (_lock) limit = new[] { standing.Limit, LimitFor(standing, 0, Now), LimitFor(standing, 1, Now) }.Max()!.Value;
        for (var check = 0; check <= Checks; check++)
        {
            // Also before the first, which so never runs on a caller's time.
            await Task.Delay(CheckGap, time);
            using var patience = new CancellationTokenSource(CheckPatience + limit, time);
            var began = Now;
            // The first may have to connect.
            if (!await isHealthy(address, patience.Token) || (check > 0 && Now - began > limit)) return false;
        }

        return true;
    }

    private sealed class Standing
    {
        private volatile bool _isSlow;

        /// <summary>Of reads, and of writes.</summary>
        public AddressPace[] Paces { get; } = [new(), new()];

        public bool IsSlow { get => _isSlow; set => _isSlow = value; }

        /// <summary>The latency that it exceeded.</summary>
        public TimeSpan Limit { get; set; }

        /// <summary>When its next checks are due. Null while they run.</summary>
        public TimeSpan? CheckAt { get; set; }

        public TimeSpan Pause { get; set; } = FirstPause;

        public TimeSpan WellSince { get; set; }

        public TimeSpan Used { get; set; }
    }
}
