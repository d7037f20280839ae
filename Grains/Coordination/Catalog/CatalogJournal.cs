using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Catalog;

/// <summary>
/// Keeps the node's catalog in its store, as a snapshot and the records since. It is read before the silo takes calls, so that no replica
/// takes a write that the node has promised to refuse. Used in the turns of the ring grain.
/// </summary>
internal sealed class CatalogJournal(NodeStates states, NodeCatalog catalog, RingJournal agreed, CurrentRing ring)
{
    public const string Name = NodeStates.Catalog;

    /// <summary>A snapshot follows so many records, plus one for every eight entries. So its amortized cost is constant.</summary>
    private const int LeastRecords = 64;

    private readonly List<CatalogRecord> _log = [];

    /// <summary>Those whose write has failed. They know when to try again.</summary>
    private readonly Dictionary<(int Place, int Copy), StateKeeper<Kept>> _keepers = [];
    private Task<bool> _saving = Task.FromResult(true);

    public CatalogState State { get; private set; } = CatalogState.Empty;

    public long StoredVersion { get; private set; }

    /// <summary>False if the start found no catalog, or less than the node had stored.</summary>
    public bool WasWhole { get; private set; }

    /// <summary>What a node with that version lacks.</summary>
    public ImmutableArray<CatalogRecord> Since(long version) =>
        version >= State.Version ? [] : [.. _log[(_log.FindLastIndex(each => each.Version <= version) + 1)..]];

    /// <summary>Applies those decided records that continue the log.</summary>
    public void Learn(params IEnumerable<CatalogRecord?> records) => Publish(Take(records));

    private List<CatalogRecord> Take(params IEnumerable<CatalogRecord?> records)
    {
        var taken = new List<CatalogRecord>();
        foreach (var record in records.OfType<CatalogRecord>().Where(each => State.Takes(each)))
        {
            // The store may still hold records of a discarded catalog.
            if (agreed.Record is { State: not null } known && known.Catalog?.Cluster != record.Cluster) continue;
            State = State.Apply(record);
            if (record.After == 0) _log.Clear();
            _log.Add(record);
            taken.Add(record);
        }

        return taken;
    }

    private void Publish(List<CatalogRecord> taken)
    {
        if (taken.Count == 0 || State.Level < FeatureLevel.Catalog) return;
        var changed = taken.SelectMany(CatalogChange.Read).SelectMany(static change => change.Buckets);
        catalog.Update(_ => State, changed.Select(static each => each.Name));
    }

    public void Clear()
    {
        _log.Clear();
        (State, StoredVersion, WasWhole, catalog.CheckedUpTo) = (CatalogState.Empty, 0, false, 0);
        catalog.Update(_ => State, []);
    }

    /// <summary>Waits until the catalog as it is now is durable; false if the store did not take it.</summary>
    public async Task<bool> SaveAsync()
    {
        for (var version = State.Version; StoredVersion < Math.Min(version, State.Version);)
            if (!await (_saving.IsCompleted ? _saving = WriteNextAsync() : _saving)) return false;
        return true;
    }

    private async Task<bool> WriteNextAsync()
    {
        if (_log.Count > LeastRecords + (State.Count / 8) || Since(StoredVersion).Length > LeastRecords)
        {
            _log.Clear();
            _log.Add(State.Snapshot());
        }

        var place = _log.Count - Since(StoredVersion).Length;
        var record = _log[place];
        // A single node has nobody to fetch a damaged record from.
        for (var copy = 0; copy < (ring.Snapshot.MostMembers == 1 ? 2 : 1); copy++)
        {
            _keepers.TryAdd((place, copy), KeeperOf(place, copy));
            if (!await _keepers[(place, copy)].SaveAsync(_ => new Kept { Record = record })) return false;
        }

        _keepers.Clear();
        if (record.Cluster == State.Cluster) StoredVersion = record.Version;
        Invariants.Assert(StoredVersion <= State.Version, "The stored catalog is never ahead of the one in memory.");
        return true;
    }

    /// <summary>The places behind the log's end hold records from before the snapshot. They do not continue the log.</summary>
    public async Task LoadAsync()
    {
        var hasOldIdentity = false;
        for (var place = 0; place == _log.Count; place++)
        {
            CatalogRecord?[] copies = [(await KeeperOf(place, 0).ReadAsync()).Record, (await KeeperOf(place, 1).ReadAsync()).Record];
            hasOldIdentity |= Take(copies.Select(WithOwnIdentity)).Except(copies).Any();
        }

        StoredVersion = hasOldIdentity ? 0 : State.Version;
        Take(agreed.Record.Catalog);
        // Only the last version: one from before a link would discard the link's stored checkpoints.
        Publish(_log);
        WasWhole = State.Version > 0 && State.Version >= agreed.Record.CatalogStored;
        // The ring's record was damaged. In a larger cluster, the others bring it back.
        if (agreed.Record.Catalog is null && _log is [.., var last] && ring.Snapshot.MostMembers == 1)
            agreed.Change(agreed.Record with { Catalog = last });
    }

    /// <summary>A <see cref="NewIdentity"/> takes effect with one write of the ring's record. The catalog is stored again later.</summary>
    private CatalogRecord? WithOwnIdentity(CatalogRecord? record) =>
        record is not null && agreed.Record.Catalog?.Cluster is { } own && NewIdentity.OriginOf(own) == NewIdentity.OriginOf(record.Cluster)
            ? record with { Cluster = own }
            : record;

    private StateKeeper<Kept> KeeperOf(int place, int copy) => states.KeeperOf<Kept>(Name, GrainId.Create("record", $"{place}.{copy}"));

    internal sealed record Kept : INeedsFormat
    {
        public CatalogRecord? Record { get; init; }

        /// <summary>A store's format is its catalog's feature level. Records are stored in order, and the format never falls.</summary>
        int? INeedsFormat.Format => Math.Max(FeatureLevel.Catalog, CatalogChange.LevelSetBy(Record));
    }
}
