namespace OrleansKv.Providers.Tables;

/// <summary>Lets a trouble be logged when it begins, and then once a minute with a count. Safe for concurrent use.</summary>
internal sealed class RepeatedTrouble(TimeProvider time)
{
    private readonly Lock _lock = new();
    private long? _loggedAt;
    private int _count;

    /// <summary>Counts one case. Returns the cases since the last line if another is due, and otherwise null.</summary>
    public int? Note()
    {
        lock (_lock)
        {
            _count++;
            if (_loggedAt is { } last && time.GetElapsedTime(last) < TimeSpan.FromMinutes(1)) return null;
            (var count, _count, _loggedAt) = (_count, 0, time.GetTimestamp());
            return count;
        }
    }
}
