using System.Security.Cryptography;
using System.Text;
using OrleansKv.Ring;
using OrleansKv.Seeds;

namespace OrleansKv.Silo.Seeds;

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
