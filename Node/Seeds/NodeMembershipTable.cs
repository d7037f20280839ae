using System.Security.Cryptography;
using System.Text;
using OrleansKv.Seeds;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Node.Seeds;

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

/// <summary>
/// The addresses that a node knows: for each name the one with the highest version. It says where a node is, never whether it is up.
/// Pure: a change makes a new book, and no news gives the same one.
/// </summary>
/// <param name="Own">This process.</param>
/// <param name="Others">The other nodes, by name.</param>
internal sealed record AddressBook(NodeAddress Own, ImmutableSortedDictionary<string, NodeAddress> Others)
{
    /// <summary>Twice the largest cluster. Beyond it, only members of the ring get in.</summary>
    public const int MaxNodes = 4_000;

    /// <summary>A process renews its version this often, so that others can tell it from one that is long gone.</summary>
    public static readonly TimeSpan RenewAfter = TimeSpan.FromDays(1);

    /// <summary>A node outside the ring is forgotten when its version is this old.</summary>
    public static readonly TimeSpan ForgetAfter = TimeSpan.FromDays(7);

    public AddressBook(NodeAddress own)
        : this(own, ImmutableSortedDictionary.Create<string, NodeAddress>(StringComparer.Ordinal))
    {
    }

    /// <summary>The newest other process with this node's name: usually its previous life.</summary>
    public NodeAddress? Namesake { get; private init; }

    /// <summary>
    /// True when a process that started earlier still claims this node's name. It names this process as its rival, which proves that it
    /// ran after this one started. Both compare the same two values, so exactly one gives way, even if they cannot reach each other.
    /// </summary>
    public bool IsDuplicate => Namesake is { State: ProcessState.Running } other && other.Rival == Own.Process
        && (other.Generation == Own.Generation ? Compare(other, Own) < 0 : other.Generation < Own.Generation);

    /// <summary>Equal on two nodes that know the same.</summary>
    public string Digest() => HashOf(Others.SetItem(Own.Node, Own).Values.Select(static each => $"{each.Process} {each.Version}"));

    public static string HashOf(IEnumerable<string> lines) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', lines))))[..16];

    public AddressBook With(ProcessState state) => this with { Own = Own with { State = state, Version = Own.Version + 1 } };

    /// <summary>Takes in what another node has told.</summary>
    public AddressBook Merge(IEnumerable<NodeAddress> told, RingSnapshot ring, DateTimeOffset now)
    {
        var book = this;
        foreach (var address in told.Where(static address => address.State != ProcessState.Starting))
        {
            var known = book.Others.GetValueOrDefault(address.Node);
            var hasRoom = known is not null || book.Others.Count < MaxNodes || ring.Contains(address.Node);
            if (address.Node == Own.Node)
                book = book.Defend(address);
            else if (hasRoom && IsNewer(address, known) && !IsObsolete(address, ring, now))
                book = book with { Others = book.Others.SetItem(address.Node, address) };
        }

        return book;
    }

    /// <summary>Forgets nodes that were removed or are long gone, and renews the own version when that is due.</summary>
    public AddressBook Age(RingSnapshot ring, DateTimeOffset now)
    {
        var obsolete = Others.Values.Where(address => IsObsolete(address, ring, now)).Select(static address => address.Node).ToList();
        var book = obsolete.Count == 0 ? this : this with { Others = Others.RemoveRange(obsolete) };
        return IsOlder(Own, now - RenewAfter) ? book with { Own = Own with { Version = now.ToUnixTimeMilliseconds() } } : book;
    }

    /// <summary>Keeps the own version above that of any namesake. So a node gets its name back even if its clock was set back.</summary>
    private AddressBook Defend(NodeAddress told)
    {
        var isEcho = told.Process == Own.Process && told.Version <= Own.Version;
        if (isEcho || !IsNewer(told, Namesake)) return this;
        var book = this with { Namesake = told };
        if (book.IsDuplicate || told.Version < Own.Version || Own.State > ProcessState.Running) return book;
        return book with { Own = Own with { Version = told.Version + 1, Rival = told.Process } };
    }

    private static bool IsNewer(NodeAddress told, NodeAddress? known) =>
        known is null || (told.Version == known.Version ? Compare(told, known) > 0 : told.Version > known.Version);

    private static int Compare(NodeAddress one, NodeAddress other) => string.CompareOrdinal(one.Process, other.Process);

    private static bool IsObsolete(NodeAddress address, RingSnapshot ring, DateTimeOffset now) =>
        ring.IsRemoved(address.Node) || (!ring.Contains(address.Node) && IsOlder(address, now - ForgetAfter));

    private static bool IsOlder(NodeAddress address, DateTimeOffset limit) => address.Version < limit.ToUnixTimeMilliseconds();
}
