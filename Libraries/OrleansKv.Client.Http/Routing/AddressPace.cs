using OrleansKv.Replicas;

namespace OrleansKv.Client.Routing;

/// <summary>An attempt whose time says something about its address.</summary>
/// <param name="pace">Where it counts.</param>
/// <param name="key">The key, if that chose the address.</param>
/// <param name="began">When it was sent.</param>
internal sealed class TimedAttempt(AddressPace pace, ObjectKey? key, TimeSpan began)
{
    public AddressPace Pace => pace;

    public ObjectKey? Key => key;

    public TimeSpan Began => began;
}

/// <summary>How fast one address answers reads, or writes, period by period. The caller locks.</summary>
internal sealed class AddressPace
{
    /// <summary>So many periods in a row must be slow, for so many keys. One pause is no sickness, and neither is a hot key.</summary>
    private const int SlowPeriods = 3, SlowKeys = 3;

    private readonly HashSet<TimedAttempt> _running = [];
    private readonly List<(ObjectKey? Key, TimeSpan Time)> _times = [];
    private readonly HashSet<ObjectKey> _slowKeys = [];
    private int _slowPeriods;
    private bool _isSlowForAnyKey;

    /// <summary>
    /// The mean of the last period with attempts, in which each weighs as much as it lasted. That follows the tail. A percentile would miss
    /// a node that stutters, where a caller gets many fast answers between two that take most of its time.
    /// </summary>
    public TimeSpan Latency { get; private set; }

    /// <summary>When that period ended.</summary>
    public TimeSpan? MeasuredAt { get; private set; }

    public TimedAttempt Begin(ObjectKey? key, TimeSpan now)
    {
        var attempt = new TimedAttempt(this, key, now);
        _running.Add(attempt);
        return attempt;
    }

    public void End(TimedAttempt attempt, TimeSpan now, bool counts)
    {
        if (_running.Remove(attempt) && counts) _times.Add((attempt.Key, now - attempt.Began));
    }

    /// <summary>Ends a period. Attempts that began before <paramref name="hangingSince"/> count with their time so far.</summary>
    public void Measure(TimeSpan now, TimeSpan hangingSince)
    {
        _times.AddRange(_running.Where(attempt => attempt.Began <= hangingSince).Select(attempt => (attempt.Key, now - attempt.Began)));
        if (_times.Count == 0) return;
        var (sum, squares) = (_times.Sum(static each => each.Time.TotalSeconds), _times.Sum(static each => Square(each.Time)));
        (Latency, MeasuredAt) = (TimeSpan.FromSeconds(sum > 0 ? squares / sum : 0), now);

        static double Square(TimeSpan time) => time.TotalSeconds * time.TotalSeconds;
    }

    /// <summary>Compares the period with a limit, if there is one, and begins the next. True if it has been slow for long.</summary>
    public bool Judge(TimeSpan? limit)
    {
        if (_times.Count == 0) return false;
        if (Latency > limit)
        {
            _slowPeriods++;
            foreach (var (key, _) in _times.Where(each => each.Time > limit))
            {
                if (key is null) _isSlowForAnyKey = true;
                else if (_slowKeys.Count < SlowKeys) _slowKeys.Add(key.Value);
            }
        }
        else if (limit is not null)
        {
            Acquit();
        }

        _times.Clear();
        return _slowPeriods >= SlowPeriods && (_isSlowForAnyKey || _slowKeys.Count >= SlowKeys);
    }

    /// <summary>Forgets all, and the attempts that are under way.</summary>
    public void Reset()
    {
        Acquit();
        _running.Clear();
        _times.Clear();
        MeasuredAt = null;
    }

    private void Acquit()
    {
        (_slowPeriods, _isSlowForAnyKey) = (0, false);
        _slowKeys.Clear();
    }
}
