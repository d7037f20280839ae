using System.Numerics;
using OrleansKv.Client.Telemetry;
using OrleansKv.Client.Transport;
using OrleansKv.Partitions;
using OrleansKv.Replicas;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Client.Routing;

/// <summary>
/// The ring that requests are routed by: read with the first request, which waits for it, and again beside others when it has come of age or an answer tells of a newer one.
/// </summary>
internal sealed class RingCache(
    IKvTransport transport, KvClientOptions options, UnreachableAddresses unreachable, SlowAddresses? slow, TimeProvider time,
    ILogger logger, DiscoveredNodes? discovered)
{
    /// <summary>While key ranges move the ring gets new versions many times a second: this is how often they are read.</summary>
    private static readonly TimeSpan LeastGap = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private volatile RingTable? _table;
    private Task? _reading;
    private long? _lastRead;
    private bool _isStale;

    /// <summary>Null unless the client discovers nodes.</summary>
    public DiscoveredNodes? Discovered => discovered;

    private bool IsWanted => transport.KnowsNodes || discovered is not null;

    /// <summary>The client can do without the ring. So no request waits for it, and failing to read it is no warning.</summary>
    private bool IsOptional => transport.LearnsNodes || discovered is not null;

    /// <summary>The ring; null when routing is not possible, or none could be read.</summary>
    public async ValueTask<RingTable?> GetAsync(CancellationToken cancellationToken)
    {
        if (!IsWanted)
            return null;
        Task? reading;
        lock (_lock)
            reading = ReadIfDue(null);
        if (_table is not null || reading is null || IsOptional)
            return _table;
        try
        {
            await reading.WaitAsync(options.AttemptTimeout, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            // A request that is not routed is served as well, by one hop more.
        }
        return _table;
    }

    /// <summary>Takes note of the ring's version that an answer told.</summary>
    /// <param name="version">The version; 0 when it told none.</param>
    /// <param name="address">Who told it, and so knows that ring.</param>
    public void Note(long version, string address)
    {
        if (!IsWanted || _table is not { } table || version <= table.Version)
            return;
        lock (_lock)
        {
            _isStale = true;
            ReadIfDue(address);
        }
    }

    /// <summary>Begins to read the ring, unless that is under way or not due.</summary>
    private Task? ReadIfDue(string? teller)
    {
        if (_reading is { IsCompleted: false })
            return _reading;
        var isUrgent = _isStale || (_table is null && !IsOptional);
        if (_lastRead is { } last && time.GetElapsedTime(last) < (isUrgent ? LeastGap : options.RingRefresh))
            return null;
        _lastRead = time.GetTimestamp();
        var wasStale = _isStale;
        return _reading = Task.Run(async () =>
        {
            await ReadAsync(teller, wasStale);
            // Also after a failure: the nodes that are known may be all that is left.
            discovered?.Review(_table?.Advertised ?? []);
        });
    }

    private async Task ReadAsync(string? teller, bool wasStale)
    {
        foreach (var address in Addresses(teller))
        {
            try
            {
                using var patience = new CancellationTokenSource(options.AttemptTimeout, time);
                Take(await transport.GetRingAsync(address, patience.Token), wasStale);
                return;
            }
            catch (ObjectDisposedException)
            {
                // The client was closed meanwhile.
                return;
            }
            catch (Exception exception) when (exception is KvException or OperationCanceledException)
            {
                if (IsOptional)
                    logger.OptionalRingNotRead(exception, address);
                // The ring is closed to this client, which does well without it.
                if (IsOptional && exception is KvException { Status: < 500 })
                    return;
                if (exception is OperationCanceledException or KvException { IsUnreachable: true })
                    unreachable.Add(address);
                if (!IsOptional)
                    logger.RingNotRead(exception, address);
            }
        }
    }

    /// <summary>A node that lags behind has an older ring, of which there is no use to who knows of a newer one.</summary>
    private void Take(RingTable read, bool wasStale)
    {
        lock (_lock)
        {
            if (wasStale && _table is { } known && read.Version < known.Version)
                return;
            if (_table?.Version != read.Version)
                logger.RingRead(read.Version);
            _table = read;
            _isStale = false;
        }
        ClientMetrics.RingRead();
    }

    /// <summary>Who told of the ring, then whatever can be reached, then the rest.</summary>
    private IEnumerable<string> Addresses(string? teller)
    {
        IEnumerable<string> all = [.. transport.Endpoints, .. (_table?.Nodes ?? []).Select(transport.AddressOf).OfType<string>()];
        all = all.Concat(discovered?.Found ?? []);
        if (teller is not null)
            all = all.Prepend(teller);
        return [.. all.Distinct(StringComparer.Ordinal).OrderBy(unreachable.Contains).ThenBy(address => slow?.Contains(address))];
    }
}

/// <summary>Which nodes hold which key range. Immutable.</summary>
internal sealed class RingTable
{
    private readonly ImmutableArray<ImmutableArray<string>> _homes;

    private RingTable(long version, ImmutableArray<ImmutableArray<string>> homes) => (Version, _homes) = (version, homes);

    public long Version { get; }

    /// <summary>The members that advertise a URL.</summary>
    public ImmutableArray<AdvertisedNode> Advertised { get; private init; }

    public IEnumerable<string> Nodes => _homes.SelectMany(static homes => homes).Distinct(StringComparer.Ordinal);

    /// <remarks><paramref name="preferenceLists"/>: the preference list of each key range: home replicas first.</remarks>
    /// <exception cref="KvException">No ring has that many key ranges.</exception>
    public static RingTable Of(
        long version, int n, ImmutableArray<ImmutableArray<string>> preferenceLists, IEnumerable<AdvertisedNode>? advertised = null) =>
        preferenceLists.Length >= 2 && BitOperations.IsPow2(preferenceLists.Length)
            ? new RingTable(version, [.. preferenceLists.Select(list => list.Length > n ? list[..n] : list)])
            {
                Advertised = [.. advertised ?? []],
            }
            : throw KvErrors.Internal($"A ring of {preferenceLists.Length} key ranges cannot be.", null);

    /// <summary>
    /// The nodes of a key's home replicas, in the order of preference; by the default N. A bucket with fewer has the first of them, and the first is asked first.
    /// </summary>
    public ImmutableArray<string> HomesOf(ObjectKey key, string? separator = null) =>
        _homes[KeyPosition.RangeOf(KeyPosition.Of(key.Bucket, PartitionNames.PartitionOf(key.Key, separator)), _homes.Length)];
}
