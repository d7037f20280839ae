using OrleansKv.Admission.Load;
using OrleansKv.Traffic;

namespace OrleansKv.Admission.Queue;

/// <summary>
/// Decides when the requests of clients begin, for all doors of a process. It lets in as much work as its <see cref="ConcurrencyLimit"/>
/// allows. The rest waits here, and the flow that holds the least goes next. That is max-min fairness in cost and time together: a long
/// request keeps its share for longer, so nobody has to know its cost in advance. Safe on any thread.
/// </summary>
/// <param name="bounds">What the settings allow.</param>
/// <param name="time">The clock.</param>
/// <param name="pool">Measures the delay of the thread pool.</param>
internal sealed class AdmissionControl(AdmissionBounds bounds, TimeProvider time, PoolDelay pool)
{
    /// <summary>What the log calls the limit of its refusals.</summary>
    public const string LimitName = "waiting time";

    public static readonly RequestError Refusal = new RequestError(
        KvErrorCode.Overloaded,
        "The node has more work than it can begin in time. Nothing was asked or written: try again later.").NotDone();

    internal static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20);

    /// <summary>A request that takes longer without a queue waits for a lock, a peer or its client. It holds no share then.</summary>
    internal static readonly TimeSpan IdleHold = TimeSpan.FromMilliseconds(250);

    /// <summary>No request holds its share for longer.</summary>
    internal static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(2);

    /// <summary>
    /// A flow's requests wait no longer while most of them are refused. Its queue would otherwise stay as long as its deadlines, and take
    /// that long to drain after the overload.
    /// </summary>
    internal static readonly TimeSpan OverloadPatience = TimeSpan.FromSeconds(1.25);

    /// <summary>Thousands of answers at once would hold up the calls of other nodes in the thread pool.</summary>
    private const int RefusalsPerTick = 256;

    private static readonly TimeSpan Never = Timeout.InfiniteTimeSpan;

    private readonly Lock _lock = new();
    private readonly FlowTable _flows = new();
    private readonly ConcurrencyLimit _limit = new();

    /// <summary>The requests that hold a share, the oldest first.</summary>
    private readonly LinkedList<Ticket> _inside = [];
    private readonly List<Flow> _backlogged = [];
    private readonly long _started = time.GetTimestamp();
    private RecentFlows _recent;
    private (TimeSpan Delay, TimeSpan At) _others;
    private ITimer? _timer;
    private bool _isTicking, _wasBusy;
    private int _held, _waiting;
    private long _waitingBytes, _turn;

    public AdmissionBounds Bounds => bounds;

    public HotPartitions Partitions { get; } = new(time);

    public SlowRequests Slow { get; } = new(time);

    /// <summary>The cost that may run at once.</summary>
    public int Limit => _limit.Value;

    public int Waiting => Volatile.Read(ref _waiting);

    private TimeSpan Now => time.GetElapsedTime(_started);

    /// <summary>Lets a request in if there is room. Otherwise its caller must use <see cref="WaitAsync"/>.</summary>
    /// <param name="who">Its client.</param>
    /// <param name="bucket">The bucket that it is about.</param>
    /// <param name="bytes">What is known to come with it.</param>
    /// <param name="keys">How many keys it is known to have.</param>
    public Ticket Arrive(Requester who, string bucket, long bytes = 0, int keys = 1)
    {
        var now = Now;
        lock (_lock)
        {
            var ticket = new Ticket(this, _flows.Find(who, bucket, now), who, now, bytes, keys);
            _recent.Note(ticket.Flow.Hash, now);
            TryAdmit(ticket, now);
            return ticket;
        }
    }

    /// <summary>Waits for a request's turn. False if the request is refused, or its client has left.</summary>
    /// <param name="ticket">The request.</param>
    /// <param name="timeout">The time that it has in all; null if it is never refused. A quarter is kept for running it.</param>
    /// <param name="isCrowded">Whether its door is nearly full. Only a flow's first request may wait then.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async ValueTask<bool> WaitAsync(Ticket ticket, TimeSpan? timeout, bool isCrowded, CancellationToken cancellationToken)
    {
        var (now, flow) = (Now, ticket.Flow);
        lock (_lock)
        {
            if (ticket.State == TicketState.Inside || TryAdmit(ticket, now)) return true;
            if (timeout is not null && flow.Waiters.Count > 0 && HasNoPlaceFor(ticket, isCrowded, now)) return Refuse(ticket, now);
            (ticket.State, ticket.QueuedAt, ticket.Patience) = (TicketState.Waiting, now, timeout * 0.75);
            ticket.Turn = new(TaskCreationOptions.RunContinuationsAsynchronously);
            if (flow.Waiters.Count == 0) _backlogged.Add(flow);
            flow.Waiters.AddLast(ticket.Place);
            (_waiting, _waitingBytes) = (_waiting + 1, _waitingBytes + ticket.Bytes);
            KeepTicking(now);
        }

        using var left = cancellationToken.UnsafeRegister(static ticket => ((Ticket)ticket!).Control.Cancel((Ticket)ticket), ticket);
        return await ticket.Turn.Task;
    }

    /// <summary>Counts a request that a door has refused by another limit.</summary>
    public void CountRefusal(Requester who, string bucket)
    {
        var now = Now;
        lock (_lock) _flows.Find(who, bucket, now).CountsAt(now).Refused++;
    }

    /// <summary>Notes how long work waits at this node's log and at its peers.</summary>
    public void NoteDelay(TimeSpan delay)
    {
        lock (_lock) _others = (delay, Now);
    }

    /// <summary>The flows that were active last, here or at other nodes.</summary>
    public FlowNews Tell()
    {
        lock (_lock) return _recent.Tell(Now);
    }

    public void Hear(FlowNews news)
    {
        lock (_lock) _recent.Hear(news, Now);
    }

    public TrafficReport Report()
    {
        var now = Now;
        lock (_lock) return new(Bounds.Node, Flow.SecondsUpTo(now), Limit, _held, _waiting, _flows.Report(now), Slow.Latest());
    }

    /// <summary>Takes a running request's share anew, after its cost has risen.</summary>
    internal void Recharge(Ticket ticket)
    {
        lock (_lock)
        {
            if (ticket.State == TicketState.Inside) Hold(ticket, Math.Max(ticket.Held, Math.Min(ticket.Cost, Limit)));
        }
    }

    /// <summary>Ends a request. True if it is to be recorded as slow.</summary>
    internal bool Leave(Ticket ticket)
    {
        var now = Now;
        lock (_lock)
        {
            if (ticket.State is not (TicketState.Inside or TicketState.Idle)) return false;
            if (ticket.State == TicketState.Inside) Release(ticket, now);
            (ticket.State, ticket.EndedAt) = (TicketState.Ended, now);
            Dispatch(now);
            return ticket.Flow.Count(ticket);
        }
    }

    /// <summary>Ends a request, and lets it arrive again for its next part.</summary>
    internal void Renew(Ticket ticket)
    {
        Leave(ticket);
        var now = Now;
        lock (_lock)
        {
            ticket.Renew(now);
            _recent.Note(ticket.Flow.Hash, now);
        }
    }

    /// <summary>
    /// A modest flow may pass the limit, and so need not wait for a greedy one. A modest client may pass it further, since a greedy client
    /// can have many modest flows.
    /// </summary>
    private bool HasRoomFor(Flow flow) => _held < (flow.Client.Held < Limit / 4 ? 4 : flow.Held < Limit / 4 ? 2 : 1) * Limit;

    /// <summary>
    /// A flow that has overflowed keeps only a short queue, for as long as most of its requests are refused. To wait for a refusal would
    /// cost each of them a connection and memory.
    /// </summary>
    private bool HasNoPlaceFor(Ticket ticket, bool isCrowded, TimeSpan now)
    {
        var flow = ticket.Flow;
        var isFull = isCrowded || _waiting >= Bounds.MostWaiting
            || (_waitingBytes > 0 && _waitingBytes + ticket.Bytes > Bounds.MostWaitingBytes);
        flow.HasOverflowed = isFull || (flow.HasOverflowed && flow.IsOverloadedAt(now));
        return isFull || (flow.HasOverflowed && flow.Waiters.Count >= Limit);
    }

    private bool TryAdmit(Ticket ticket, TimeSpan now)
    {
        if (ticket.Flow.Waiters.Count > 0 || !HasRoomFor(ticket.Flow)) return false;
        Admit(ticket, now);
        return true;
    }

    private void Admit(Ticket ticket, TimeSpan now)
    {
        (ticket.State, ticket.AdmittedAt, ticket.Flow.Turn) = (TicketState.Inside, now, ++_turn);
        _inside.AddLast(ticket.Place);
        // A request that costs more than the limit runs alone.
        Hold(ticket, Math.Min(ticket.Cost + ticket.Flow.Surcharge, Limit));
        if (_held >= ConcurrencyLimit.Least) KeepTicking(now);
    }

    private void Hold(Ticket ticket, int share)
    {
        var more = share - ticket.Held;
        (ticket.Held, _held) = (share, _held + more);
        ticket.Flow.Held += more;
        ticket.Flow.Client.Held += more;
        _limit.NoteHeld(_held);
    }

    private void Release(Ticket ticket, TimeSpan now)
    {
        if (_isTicking) _limit.Record(now - ticket.AdmittedAt, ticket.Held);
        _inside.Remove(ticket.Place);
        Hold(ticket, 0);
        ticket.State = TicketState.Idle;
    }

    private void Dispatch(TimeSpan now)
    {
        while (_waiting > 0)
        {
            Flow? next = null;
            foreach (var flow in _backlogged)
                if (HasRoomFor(flow) && (next is null || flow.GoesBefore(next))) next = flow;
            if (next is null) return;
            var ticket = next.Waiters.First!.Value;
            Dequeue(ticket, now);
            Admit(ticket, now);
            ticket.Turn!.SetResult(true);
        }
    }

    private void Dequeue(Ticket ticket, TimeSpan now)
    {
        var flow = ticket.Flow;
        flow.Waiters.Remove(ticket.Place);
        if (flow.Waiters.Count == 0) _backlogged.Remove(flow);
        (_waiting, _waitingBytes) = (_waiting - 1, _waitingBytes - ticket.Bytes);
        ticket.Waited = now - ticket.QueuedAt;
        flow.CountsAt(now).Waited += ticket.Waited.TotalSeconds;
    }

    private void Cancel(Ticket ticket)
    {
        lock (_lock)
        {
            if (ticket.State != TicketState.Waiting) return;
            Dequeue(ticket, Now);
            ticket.State = TicketState.Ended;
            ticket.Turn!.SetResult(false);
        }
    }

    private static bool Refuse(Ticket ticket, TimeSpan now)
    {
        ticket.State = TicketState.Ended;
        ticket.Flow.CountRefusal(now);
        TrafficMeter.Refusals.Add(1);
        return false;
    }

    /// <summary>The timer runs only while there is enough work to control.</summary>
    private void KeepTicking(TimeSpan now)
    {
        _wasBusy = true;
        if (_isTicking) return;
        _isTicking = true;
        _limit.Resume(now, _recent.AreSeveral(now));
        // The timer must not keep the first request's access key and trace.
        using var flow = ExecutionContext.IsFlowSuppressed() ? default(AsyncFlowControl?) : ExecutionContext.SuppressFlow();
        _timer ??= time.CreateTimer(static self => ((AdmissionControl)self!).Adjust(), this, Never, Never);
        _timer.Change(Tick, Never);
    }

    private void Adjust()
    {
        pool.Probe();
        lock (_lock)
        {
            var now = Now;
            var isQueueing = pool.IsLong || (_others.Delay > ConcurrencyLimit.QueueDelay && now - _others.At < LongestHold);
            while (_inside.First?.Value is { } oldest && now - oldest.AdmittedAt > (isQueueing ? LongestHold : IdleHold))
                Release(oldest, now);
            _limit.Adjust(now, _held, _waiting > 0, isQueueing, _recent.AreSeveral(now));
            RefuseOverdue(now);
            Dispatch(now);
            _isTicking = _wasBusy || _waiting > 0 || _held >= ConcurrencyLimit.Least;
            if (_isTicking) _timer!.Change(Tick, Never);
            _wasBusy = false;
        }
    }

    private void RefuseOverdue(TimeSpan now)
    {
        for (var i = _backlogged.Count - 1; i >= 0; i--)
        {
            var flow = _backlogged[i];
            var longest = flow.IsOverloadedAt(now) ? OverloadPatience : TimeSpan.MaxValue;
            for (var (place, left) = (flow.Waiters.First, RefusalsPerTick); place is not null && left > 0;)
            {
                (var ticket, place) = (place.Value, place.Next);
                if (ticket.Patience is not { } patience || now - ticket.QueuedAt < (patience < longest ? patience : longest)) continue;
                Dequeue(ticket, now);
                ticket.Turn!.SetResult(Refuse(ticket, now));
                left--;
            }
        }
    }
}

/// <summary>What a node's settings allow.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="MostWaiting">How many requests may wait. A flow's first one always may.</param>
/// <param name="MostWaitingBytes">How many bytes they may bring.</param>
/// <param name="RequestTimeout">The time of a request that names none.</param>
internal sealed record AdmissionBounds(string Node, int MostWaiting, long MostWaitingBytes, TimeSpan RequestTimeout);
