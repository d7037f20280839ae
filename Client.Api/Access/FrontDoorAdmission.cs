using OrleansKv.Configuration;

namespace OrleansKv.Client.Api.Access;

/// <summary>
/// How many requests the front door has under way, and how many bytes of values it holds for them. What is over a bound is refused before
/// its body is read: memory is taken for no more than that.
/// </summary>
internal sealed class FrontDoorAdmission(ApiOptions options)
{
    private readonly WorkUnderWay _requests = new(options.MaxConcurrentRequests, options.MaxValueBytesInFlight);

    /// <summary>Readers of change feeds have bounds of their own, so that idle and slow ones keep no writer out.</summary>
    private readonly WorkUnderWay _watchers = new(options.MaxWatchers, options.MaxValueBytesInFlight);

    /// <summary>The last places are kept for modest clients and for administration.</summary>
    public bool IsCrowded => _requests.Pieces > options.MaxConcurrentRequests - (options.MaxConcurrentRequests / 16);

    /// <summary>Lets a request in, which must <see cref="Leave"/>; false when as many as may be are under way.</summary>
    public bool TryEnter() => _requests.TryBegin() || Refuse("requests");

    /// <summary>Notes that a request has been answered.</summary>
    public void Leave() => _requests.End();

    /// <summary>Takes room for a value; null when there is none.</summary>
    public Room? Reserve(long bytes) => _requests.TryHold(bytes) || Refuse("bytes") ? new Room(_requests, bytes) : null;

    /// <summary>Takes room for an answer that must be sent, even if there is none.</summary>
    public Room Overdraw(long bytes)
    {
        _requests.Begin(bytes);
        _requests.End();
        return new Room(_requests, bytes);
    }

    /// <summary>Counts an admitted request as a watcher instead, until <see cref="EndWatch"/>. False if there are too many.</summary>
    public bool TryBeginWatch()
    {
        if (!_watchers.TryBegin()) return Refuse("watchers");
        _requests.End();
        ApiMeter.CountWatchers(1);
        return true;
    }

    public void EndWatch()
    {
        ApiMeter.CountWatchers(-1);
        _requests.Begin(0);
        _watchers.End();
    }

    /// <summary>Takes room for a page of changes; null when there is none.</summary>
    public Room? ReserveForWatcher(long bytes) => _watchers.TryHold(bytes) ? new Room(_watchers, bytes) : null;

    private static bool Refuse(string limit)
    {
        ApiMeter.Refusals.Add(1, limit);
        return false;
    }

    /// <summary>Room for a value. To be disposed once, which gives it back.</summary>
    public readonly struct Room(WorkUnderWay requests, long bytes) : IDisposable
    {
        public void Dispose() => requests.Release(bytes);
    }
}
