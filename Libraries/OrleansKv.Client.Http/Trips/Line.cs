using System.Diagnostics;
using OrleansKv.Client.Http;
using OrleansKv.Client.Transport;
using OrleansKv.Trips;

namespace OrleansKv.Client.Trips;

/// <summary>
/// Sends the calls for single keys to one address, over a bounded number of connections. While few are under way, each leaves at once as
/// an ordinary request. Beyond that they gather, and share trips. Safe on any thread.
/// </summary>
/// <remarks>
/// No call is sent twice from here unless its trip was refused as a whole. Its waits follow the system's clock, like those of sockets: a
/// test's clock that stands still must not hold calls back.
/// </remarks>
internal sealed class Line(string address, Lines lines) : IThreadPoolWorkItem
{
    /// <summary>Connections for small calls.</summary>
    public const int MaxDepartures = 128;

    /// <summary>So many calls may be under way before the next ones gather.</summary>
    public const int FewCalls = 8;

    /// <summary>The reserve among <see cref="MaxDepartures"/>.</summary>
    private const int LastDepartures = 32;

    /// <summary>How long an address that has not taken a trip is not asked again.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Queue<Passenger> _waiting = [];

    /// <summary>The oldest first.</summary>
    private readonly List<Departure> _underWay = [];

    /// <summary>Calls that must travel alone have their own connections, so that they cannot starve small ones.</summary>
    private readonly SemaphoreSlim _alone = new(lines.MaxAlone);

    /// <summary>Null until the address has been asked. No call is risked on an old node, or on a proxy that lacks the route.</summary>
    private bool? _takesTrips;
    private bool _isAsking, _isDispatching;
    private long _refusedAt;

    /// <summary>How long the faster answers have taken lately. It falls at once, and at most doubles with each answer.</summary>
    private long _fastAnswer = Stopwatch.Frequency;
    private Timer? _timer;
    private long? _timerDue;

    /// <summary>Sends a request as <see cref="HttpClient"/> does, with the same answers and exceptions.</summary>
    /// <exception cref="KvException">No connection became free in time.</exception>
    public async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage message, ReadOnlyMemory<byte> body, Company company, CancellationToken cancellationToken)
    {
        Departure? own = null;
        if (company != Company.None && Enter(company, out own)
            && Passenger.Of(message, message.RequestUri!.OriginalString.AsSpan(address.Length), body) is { } passenger)
        {
            using var cancel = cancellationToken.UnsafeRegister(static (each, token) => ((Passenger)each!).Cancel(token), passenger);
            Join(passenger);
            if (await passenger.Task.ConfigureAwait(false) is { } answer) return answer;
            lock (_lock) own = TryDepart();
        }

        // A caller whose scheduler is blocked must not keep a connection from the others.
        if (own is null) await WaitAloneAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return await lines.Http.SendAsync(message, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            if (own is null) _alone.Release();
            else End(own);
        }
    }

    /// <summary>Sends the trips that are due.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        while (NextTrip() is { } trip) _ = RunAsync(trip);
    }

    private async Task WaitAloneAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (!await _alone.WaitAsync(lines.Patience, cancellationToken).ConfigureAwait(false))
                throw KvErrors.NoConnection(lines.Patience);
        }
        catch (OperationCanceledException)
        {
            throw new CancelledUnsentException(cancellationToken);
        }
    }

    /// <summary>A connection for one small call; null if all are busy. The caller locks.</summary>
    private Departure? TryDepart()
    {
        if (_underWay.Count >= MaxDepartures) return null;
        _underWay.Add(new Departure(Stopwatch.GetTimestamp(), calls: 1));
        return _underWay[^1];
    }

    /// <summary>True if a call is to share a trip. Otherwise it goes alone: at once if it gets a departure of its own.</summary>
    private bool Enter(Company company, out Departure? own)
    {
        own = null;
        lock (_lock)
        {
            if (_takesTrips is false)
            {
                var isBusy = company == Company.Expected || _underWay.Count >= FewCalls;
                if (isBusy && Stopwatch.GetElapsedTime(_refusedAt) >= Pause) Ask();
            }
            else if (company == Company.Expected || _waiting.Count > 0 || _underWay.Count >= MaxDepartures || CallsUnderWay() >= FewCalls)
            {
                return true;
            }

            own = TryDepart();
            return false;
        }
    }

    private void Join(Passenger passenger)
    {
        lock (_lock)
        {
            _waiting.Enqueue(passenger);
            Plan();
        }
    }

    private void End(Departure departure)
    {
        lock (_lock)
        {
            _underWay.Remove(departure);
            NoteAnswer(departure);
        }
    }

    private void NoteAnswer(Departure departure)
    {
        lock (_lock)
        {
            _fastAnswer = Math.Clamp(Stopwatch.GetTimestamp() - departure.LeftAt, 1, 2 * _fastAnswer);
            Plan();
        }
    }

    /// <summary>Sees to it that the waiting calls will leave. The caller locks.</summary>
    private void Plan()
    {
        if (_waiting.Count == 0) return;
        if (_takesTrips is null)
        {
            Ask();
        }
        else if (_takesTrips is false)
        {
            while (_waiting.TryDequeue(out var passenger)) passenger.TrySetResult(null);
        }
        else if (!_isDispatching && IsTripDue())
        {
            // Answers come in bursts, and so do their callers' next calls. Behind the work that is queued now, a trip takes them all.
            _isDispatching = true;
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    /// <summary>
    /// The more connections are busy, the more calls a trip must have: an eighth of those under way at 8 connections, a quarter at 16. So
    /// only a small part of the callers waits. But calls under way may be slow ones, so a smaller trip leaves too, some time after the
    /// latest that is still out. If no trip is due, this sets the timer. The caller locks.
    /// </summary>
    private bool IsTripDue()
    {
        var busy = _underWay.Count;
        if (_waiting.Count == 0 || busy >= MaxDepartures) return false;
        if (busy <= MaxDepartures - LastDepartures && (long)_waiting.Count * FewCalls * FewCalls >= CallsUnderWay() * busy) return true;
        var (now, due) = (Stopwatch.GetTimestamp(), _underWay[^1].LeftAt + GapAt(busy));
        if (now >= due) return true;
        if (_timerDue <= due) return false;
        _timerDue = due;
        (_timer ??= CreateTimer()).Change((long)Math.Ceiling(Stopwatch.GetElapsedTime(now, due).TotalMilliseconds), Timeout.Infinite);
        return false;
    }

    /// <summary>
    /// The time between small trips: 4 ms at 8 busy connections, and 16 ms at 16. Beside slow keys, a call waits no longer than a fast
    /// answer takes. Only the last connections are given out slowly: that takes 5 s, by when the first slow calls have timed out.
    /// </summary>
    private long GapAt(int busy) => busy > MaxDepartures - LastDepartures
        ? (busy - (MaxDepartures - LastDepartures)) * Stopwatch.Frequency / 100
        : Math.Min(busy * busy * Stopwatch.Frequency / 16_000, _fastAnswer);

    private Timer CreateTimer()
    {
        // It must not keep the first caller's context.
        using var flow = ExecutionContext.IsFlowSuppressed() ? default(AsyncFlowControl?) : ExecutionContext.SuppressFlow();
        return new Timer(_ =>
        {
            lock (_lock)
            {
                _timerDue = null;
                Plan();
            }
        });
    }

    private int CallsUnderWay()
    {
        var calls = 0;
        foreach (var departure in _underWay) calls += departure.Unanswered;
        return calls;
    }

    private Trip? NextTrip()
    {
        lock (_lock)
        {
            while (_takesTrips is true && IsTripDue())
            {
                var (passengers, bytes) = (new List<Passenger>(Math.Min(_waiting.Count, TripFormat.MaxCalls)), 0);
                while (passengers.Count < TripFormat.MaxCalls && _waiting.TryPeek(out var next)
                    && bytes + next.Bytes <= TripFormat.MaxBytes)
                {
                    // A call that was cancelled while it waited is never sent.
                    if (!_waiting.Dequeue().TryClaim()) continue;
                    passengers.Add(next);
                    bytes += next.Bytes;
                }

                if (passengers.Count == 0) continue;
                var trip = new Trip(passengers, Stopwatch.GetTimestamp());
                _underWay.Add(trip);
                return trip;
            }

            _isDispatching = false;
            return null;
        }
    }

    /// <summary>Sends an empty trip, unless one is out. The caller locks.</summary>
    private void Ask()
    {
        if (_isAsking) return;
        _isAsking = true;
        ThreadPool.UnsafeQueueUserWorkItem(static line => _ = line.RunAsync(new Trip([], Stopwatch.GetTimestamp())), this, false);
    }

    private async Task RunAsync(Trip trip)
    {
        bool? isTaken;
        Exception? failure = null;
        try
        {
            isTaken = await trip.RunAsync(lines.Http, address, lines.Patience, NoteAnswer);
        }
        catch (Exception exception)
        {
            // Callers that have left say nothing about the route, and neither does an address where nobody listens.
            isTaken = (trip.IsGivenUp ? !trip.IsEmpty : HttpTransport.IsUnconnected(exception)) ? null : false;
            failure = exception;
        }

        lock (_lock)
        {
            if (isTaken is { } takesTrips) _takesTrips = lines.AreShared = takesTrips;
            if (isTaken is not true) _refusedAt = Stopwatch.GetTimestamp();
            if (trip.IsEmpty) _isAsking = false;
            // The calls that wait would only spend their time on the same attempt to connect.
            while (isTaken is null && !trip.IsGivenUp && _waiting.TryDequeue(out var passenger)) passenger.TrySetException(failure!);
            _underWay.Remove(trip);
            Plan();
        }

        if (failure is not null) trip.Fail(failure);
        trip.Dispose();
    }
}
