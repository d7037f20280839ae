using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace OrleansKv.Client.Api.Hosting.Connections;

/// <summary>
/// Keeps the incoming connections of all ports from taking the file handles that the store, the runtime and calls to other nodes need.
/// The rules are in <c>docs/reference/resource-limits.md</c>.
/// </summary>
/// <param name="readLimit">Returns the limit of open files.</param>
/// <param name="countOpen">Counts the open files, given the number of connections. It takes time in proportion to them.</param>
/// <param name="time">The clock.</param>
internal sealed class ConnectionBudget(Func<int> readLimit, Func<int, int> countOpen, TimeProvider time)
{
    /// <summary>Each port may have so many connections, so that a flood on one locks nobody out of another.</summary>
    internal const int LeastPerPort = 16;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1), Minute = TimeSpan.FromMinutes(1);

    private readonly List<Port> _ports = [];
    private readonly Lock _lock = new();
    private ITimer? _timer;
    private int _limit;

    /// <summary>The last count, with the connections admitted since. Those that their clients have closed stay in until the next.</summary>
    private int _used;
    private int _closedSinceCount;
    private long _countedAt, _turnedAway;
    private long? _warnedAt;

    public static ConnectionBudget OfProcess { get; } = new(OpenFiles.Limit, OpenFiles.Count, TimeProvider.System);

    private int Reserve => Math.Min(_limit / 5, 1_024);

    private int Free => _limit - _used;

    /// <summary>For a connection that is in use although its socket carries nothing.</summary>
    public static void MarkUsed(ConnectionContext connection) => connection.Features.Get<Entry>()?.MarkUsed();

    public Port Open(PortKind kind, ILogger logger)
    {
        lock (_lock)
        {
            _ports.Add(new(kind, logger));
            _timer ??= time.CreateTimer(_ => Sweep(), null, Second, Second);
            Count();
            return _ports[^1];
        }
    }

    public void Close(Port port)
    {
        lock (_lock)
        {
            if (!_ports.Remove(port) || _ports.Count > 0) return;
            _timer?.Dispose();
            _timer = null;
        }
    }

    /// <summary>Takes in a connection that was just accepted, if need be in place of another. After false, the caller closes it.</summary>
    public bool TryAdmit(Port port, ConnectionContext connection)
    {
        Entry? entry = null, evicted = null, retired = null;
        var isRefused = false;
        lock (_lock)
        {
            (_limit, _used) = (readLimit(), _used + 1);
            if ((Free < Reserve && _closedSinceCount > Reserve / 16) || IsCountOld()) Count();
            if (Free < Reserve)
            {
                var hasPriority = port.IsForPeers || port.Count < LeastPerPort;
                evicted = Evict(orUsed: hasPriority);
                // A retired connection takes a moment to close, so a burst must not go far into the reserve.
                if (evicted is null && port.IsHttp && Free >= Reserve * 2 / 3) retired = Retire(port);
                isRefused = evicted is null && retired is null && !(hasPriority && Free >= Reserve / 4);
                if (isRefused) (_used, _turnedAway) = (_used - 1, _turnedAway + 1);
                Warn(port.Logger);
            }

            if (!isRefused) port.Silent.AddLast((entry = new(this, port, connection)).Place);
        }

        evicted?.Abort();
        retired?.RequestClose();
        if (entry is null) return false;
        connection.Transport = new DuplexPipe(entry, connection.Transport.Output);
        connection.Features.Set(entry);
        connection.ConnectionClosed.UnsafeRegister(static entry => ((Entry)entry!).MarkClosed(), entry);
        return true;
    }

    /// <summary>Gives handles back when the store has grown into the reserve.</summary>
    private void Sweep()
    {
        List<Entry> evicted = [];
        lock (_lock)
        {
            _limit = readLimit();
            if (_ports.Count == 0 || !IsCountOld()) return;
            Count();
            var least = Reserve * 3 / 4;
            if (Free >= least) return;
            while (Free < least && Evict(orUsed: true) is { } entry) evicted.Add(entry);
            Warn(_ports[0].Logger);
        }

        foreach (var entry in evicted) entry.Abort();
    }

    private bool IsCountOld() => time.GetElapsedTime(_countedAt) >= (_used > _limit / 4 ? Second / 2 : Minute);

    private void Count() =>
        (_used, _closedSinceCount, _countedAt) = (countOpen(_ports.Sum(static port => port.Count)), 0, time.GetTimestamp());

    /// <summary>Picks the oldest connection that has sent no request, or else the newest one of the fullest port for clients.</summary>
    private Entry? Evict(bool orUsed)
    {
        // A few silent ones may just not have been read yet.
        var place = _ports.MaxBy(static port => port.Silent.Count) is { Silent.Count: > LeastPerPort } idle ? idle.Silent.First : null;
        if (orUsed && _ports.Where(static port => !port.IsForPeers).MaxBy(static port => port.Count) is { Count: > LeastPerPort } full)
            place ??= full.Used.Last;
        if (place is null) return null;
        place.List!.Remove(place);
        (_used, _turnedAway) = (_used - 1, _turnedAway + 1);
        return place.Value;
    }

    /// <summary>
    /// Picks an HTTP connection to close once it has no request. The oldest were there before the trouble, and the newest may be at work.
    /// </summary>
    private Entry? Retire(Port port)
    {
        var place = port.Used.Last;
        for (var i = 0; i < 4 * LeastPerPort; i++) place = place?.Previous;
        if (place is null) return null;
        // A watcher's request may never end, so another connection is next.
        port.Used.Remove(place);
        port.Used.AddFirst(place);
        _turnedAway++;
        return place.Value;
    }

    /// <summary>Not by a sparing logger: the ports of one process belong to several hosts, and each would say it.</summary>
    private void Warn(ILogger logger)
    {
        if (_warnedAt is { } last && time.GetElapsedTime(last) < Minute) return;
        _warnedAt = time.GetTimestamp();
        logger.FewFilesLeft(_limit, _turnedAway);
    }

    /// <summary>The connections of one listener, oldest first.</summary>
    internal sealed class Port(PortKind kind, ILogger logger)
    {
        public bool IsForPeers => kind == PortKind.Peers;

        public bool IsHttp => kind == PortKind.Http;

        public ILogger Logger => logger;

        public LinkedList<Entry> Silent { get; } = [];

        public LinkedList<Entry> Used { get; } = [];

        public int Count => Silent.Count + Used.Count;
    }

    /// <summary>A connection, and its input, which shows when the server has first taken bytes from it.</summary>
    internal sealed class Entry(ConnectionBudget budget, Port port, ConnectionContext connection)
        : DelegatingPipeReader(connection.Transport.Input)
    {
        private bool _isUsed;
        private SequencePosition _start;

        public LinkedListNode<Entry> Place => field ??= new(this);

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            _isUsed ? base.ReadAsync(cancellationToken) : ReadFirstAsync(cancellationToken);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            if (!_isUsed && !consumed.Equals(_start)) MarkUsed();
            base.AdvanceTo(consumed, examined);
        }

        public void MarkUsed()
        {
            lock (budget._lock)
            {
                _isUsed = true;
                if (Place.List != port.Silent) return;
                port.Silent.Remove(Place);
                port.Used.AddLast(Place);
            }
        }

        public void MarkClosed()
        {
            lock (budget._lock)
            {
                if (Place.List is not { } list) return;
                list.Remove(Place);
                budget._closedSinceCount++;
            }
        }

        public void Abort() => connection.Abort(new ConnectionAbortedException("The process is near its limit of open files."));

        public void RequestClose() => connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();

        private async ValueTask<ReadResult> ReadFirstAsync(CancellationToken cancellationToken)
        {
            var result = await base.ReadAsync(cancellationToken);
            _start = result.Buffer.Start;
            return result;
        }
    }
}

/// <summary>Who connects to a port.</summary>
internal enum PortKind
{
    /// <summary>Clients that expect the server to close a connection between requests.</summary>
    Http,

    /// <summary>Redis and Orleans clients, whose connections have state.</summary>
    Sessions,

    /// <summary>Other nodes.</summary>
    Peers,
}
