using System.Text.Json;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Backup;

/// <summary>The newest catalog, ring and deletions in the copies of one backup. A node that was down lacks what others know.</summary>
internal sealed class BackupMetadata
{
    private const string Agreement = "agreement", History = "ring";

    private RingState? _agreed;
    private RingVersionView? _noted;

    public DeletionTable Deletions { get; } = new();

    public CopiedTransactions Transactions { get; } = new();

    public CatalogState Catalog { get; private set; } = CatalogState.Empty;

    /// <summary>False for a backup from before the catalog, which has the properties as objects.</summary>
    public bool HasCatalog => Catalog.Level >= FeatureLevel.Catalog;

    /// <summary>The catalog's properties in the form of such objects.</summary>
    public IEnumerable<KeyVersions> Properties => BucketRecord.AllOf(Catalog).Select(static each => each.ToObject());

    /// <summary>Each copy's list of access keys, from before the catalog.</summary>
    public List<ImmutableArray<byte>> AccessObjects { get; } = [];

    /// <summary>The identities of the clusters that the copies come from.</summary>
    public HashSet<string> Clusters { get; } = [];

    /// <summary>Other keys are not read.</summary>
    public RestoreSelection Selection { get; init; } = new();

    public static bool Needs(string state) => state is DeletionRecord.Name or CatalogJournal.Name or Agreement or History;

    /// <summary>The newest ring; null if no copy has one. Of a ring that has never changed, nodes may store only the members.</summary>
    public RingState? FindRing(int keyRanges) => _agreed ?? (_noted is null ? null
        : RingStates.Founding(_noted.Members.Select(static each => new RingMember(each.Node, each.Weight, each.Zone)), keyRanges));

    /// <summary>Whether the newest ring says that a node has left or was removed, and has not joined again.</summary>
    public bool IsFormer(string node) => _agreed?.FindFormer(node) is not null
        && !_agreed.Memberships.Any(each => each.Members.Any(member => member.Node == node));

    /// <summary>Takes the states of one node, by their names.</summary>
    public void Learn(ILookup<string, ImmutableArray<byte>> states)
    {
        foreach (var json in states[DeletionRecord.Name])
            Deletions.Learn(JsonSerializer.Deserialize<DeletionRecord>(json.AsSpan())!.Deletions);
        var records = Read<CatalogJournal.Kept>(CatalogJournal.Name).Select(static each => each.Record!).ToList();
        Catalog = records.OrderBy(static record => record.Version).Aggregate(Catalog, static (state, record) => state.Apply(record));
        Clusters.UnionWith(records.Where(static record => record.After == 0).Select(static record => record.Cluster));
        Deletions.Learn([.. Catalog.Deletions.Values]);
        _agreed = Read<RingRecord>(Agreement).Select(static each => each.State).Append(_agreed).MaxBy(static ring => ring?.Version);
        _noted = Read<RingHistoryState>(History).Select(static each => each.Versions.LastOrDefault()).Append(_noted)
            .MaxBy(static ring => ring?.Version);

        IEnumerable<T> Read<T>(string name) => states[name].Select(static json => JsonSerializer.Deserialize<T>(json.AsSpan())!);
    }
}
