using OrleansKv.Seeds;

namespace OrleansKv.Silo.Seeds;

/// <summary>
/// Orleans' membership table of one node: a view of its <see cref="AddressBook"/>. Orleans writes only the node's own row here, so no
/// vote can end a node. No agreement with other nodes is needed, because every grain of the store is pinned or stateless.
/// </summary>
internal sealed class NodeMembershipTable(AddressBook first, TimeProvider time) : IMembershipTable
{
    /// <summary>
    /// During an upgrade, nodes that still share a file push their table to this silo. Orleans ignores a table with a lower version.
    /// </summary>
    private const int FirstVersion = 1 << 30;

    private readonly Lock _lock = new();
    private readonly SiloAddress _silo = SiloOf(first.Own);
    private volatile AddressBook _book = first;
    private volatile int _version = FirstVersion;
    private SiloStatus _status;

    /// <summary>Raised with the silo address of each process that is new in the book.</summary>
    public event Action<IPEndPoint>? ProcessAppeared;

    public AddressBook Book => _book;

    public MembershipVersion Version => new(_version);

    public void Change(Func<AddressBook, AddressBook> change)
    {
        AddressBook before, after;
        lock (_lock)
        {
            before = _book;
            _book = after = change(before);
            if (after.Others == before.Others) return;
            _version++;
        }

        foreach (var (node, other) in after.Others)
            if (before.Others.GetValueOrDefault(node)?.Process != other.Process) ProcessAppeared?.Invoke(other.Silo);
    }

    public Task<MembershipTableData> ReadAll() => ReadAsync(static _ => true);

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadAsync(row => row.SiloAddress.Equals(key));

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => UpdateRow(entry, "", tableVersion);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        lock (_lock)
        {
            // Orleans makes the next version itself, from the rows that it has read. Rows that appear now need a later one.
            if (entry.SiloAddress.Equals(_silo)) (_status, _version) = (entry.Status, _version + 2);
        }

        // A vote on another silo is dropped. If it failed, Orleans would repeat it.
        return Task.FromResult(true);
    }

    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    public Task UpdateIAmAlive(MembershipEntry entry) => Task.CompletedTask;

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => Task.CompletedTask;

    public Task DeleteMembershipTableEntries(string clusterId) => Task.CompletedTask;

    private Task<MembershipTableData> ReadAsync(Func<MembershipEntry, bool> isWanted)
    {
        lock (_lock)
        {
            var etag = _version.ToString(CultureInfo.InvariantCulture);
            var rows = Rows().Where(isWanted).Select(row => Tuple.Create(row, etag));
            return Task.FromResult(new MembershipTableData([.. rows], new TableVersion(_version, etag)));
        }
    }

    /// <summary>Orleans takes a silo for dead when its row has gone.</summary>
    private IEnumerable<MembershipEntry> Rows()
    {
        if (_status != SiloStatus.None) yield return RowOf(_book.Own, _status);
        // A joining silo must reach every active silo in its table. So it sees none before it has joined.
        if (_status < SiloStatus.Active) yield break;
        // Another node may have had this address before. Orleans would take that for a clone of this silo.
        var others = _book.Others.Values.Where(other => other.State != ProcessState.Stopped && other.Endpoint != _book.Own.Endpoint);
        foreach (var other in others.DistinctBy(static other => other.Process))
            yield return RowOf(other, other.State == ProcessState.Running ? SiloStatus.Active : SiloStatus.ShuttingDown);
    }

    /// <summary>Every row is fresh: Orleans would probe a silo with an old heartbeat.</summary>
    private MembershipEntry RowOf(NodeAddress address, SiloStatus status) => new()
    {
        SiloAddress = SiloOf(address),
        SiloName = address.Node,
        HostName = address.Node,
        Status = status,
        ProxyPort = address.GatewayPort,
        IAmAliveTime = time.GetUtcNow().UtcDateTime,
        SuspectTimes = [],
    };

    private static SiloAddress SiloOf(NodeAddress address) => SiloAddress.New(address.Silo, address.Generation);
}
