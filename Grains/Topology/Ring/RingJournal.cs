using OrleansKv.Storage.States;

namespace OrleansKv.Topology.Ring;

/// <summary>
/// Keeps the node's <see cref="RingRecord"/> in the node's store. It is read before the silo takes calls, so that no replica ever goes by an older ring than the node has said that it goes by.
/// Changed in the turns of the ring grain alone.
/// </summary>
internal sealed class RingJournal(
    NodeStates states, CurrentRing ring, Random random, ILocalSiloDetails silo, NewIdentity? newIdentity = null)
{
    public const string StateName = "agreement";

    private readonly StateKeeper<RingRecord> _keeper = states.KeeperOf<RingRecord>(StateName, GrainId.Create("ring", silo.Name));

    /// <summary>The record with all that was changed, durable or not.</summary>
    public RingRecord Record { get; private set; } = new();

    /// <summary>What tells the data directory from others of the same name; null until it is durable: nobody may rely on one that the next start does not know.</summary>
    public string? DurableIdentity => _keeper.Stored is { Identity: { Length: > 0 } identity } ? identity : null;

    /// <summary>The newest version of the catalog that the node knows to be decided after a restart as well.</summary>
    public long DurableCatalog => _keeper.Stored?.Catalog?.Version ?? 0;

    /// <summary>Goes by a state, and by a record that says so, from this turn on.</summary>
    public void Change(RingRecord changed)
    {
        Record = changed;
        if (changed.State is { } state) ring.Become(state);
    }

    /// <summary>Waits until the record as it is now is durable; false when it could not be kept.</summary>
    public async Task<bool> SaveAsync()
    {
        if (!await _keeper.SaveAsync(_ => Record)) return false;
        ring.DurableVersion = Math.Max(ring.DurableVersion, _keeper.Stored!.State?.Version ?? 0);
        return true;
    }

    /// <exception cref="IOException">The store cannot be read: the node must not start as if it had promised nothing.</exception>
    public async Task LoadAsync()
    {
        var stored = await _keeper.ReadAsync();
        if (stored.State?.KeyRanges() is { } keyRanges && keyRanges != ring.Snapshot.KeyRanges)
            throw ChangedSetting.Refusal(silo.Name, "Kv:Ring:KeyRanges", $"{keyRanges}", $"{ring.Snapshot.KeyRanges}");
        if (newIdentity is not null)
        {
            var accepted = stored.Accepted is { } proposal ? proposal with { Catalog = newIdentity.ApplyTo(proposal.Catalog) } : null;
            stored = stored with { Catalog = newIdentity.ApplyTo(stored.Catalog), Accepted = accepted };
        }

        var identity = stored.Identity.Length > 0 ? stored.Identity : $"{random.NextInt64():x16}";
        Change(stored with { Identity = identity });
        ring.DurableVersion = ring.Snapshot.Version;
        if (Record.State?.FindFormer(silo.Name) is { WasRemoved: true } removed)
        {
            throw new OrleansConfigurationException(
                $"Node '{silo.Name}' was removed from the cluster in version {removed.Version} of the ring. Its data is left as it is. To use the machine again, start it under another name with an empty directory.");
        }
    }
}

/// <summary>What a node keeps of the agreement on the ring.</summary>
internal sealed record RingRecord : INeedsFormat
{
    /// <summary>The newest state that it knows; null until it has heard of another than the one that it was configured with.</summary>
    public RingState? State { get; init; }

    /// <inheritdoc cref="RingState.Catalog"/>
    public CatalogRecord? Catalog { get; init; }

    /// <summary>The store has had the catalog up to this version. If a start finds less, some of it is damaged.</summary>
    public long CatalogStored { get; init; }

    /// <summary>Tells the node's data directory from others of the same name; empty in a record that was never written.</summary>
    public string Identity { get; init; } = "";

    /// <summary>The highest ballot for the next version that it has promised; null for none.</summary>
    public RingBallot? Promised { get; init; }

    /// <summary>The ballot of what it has accepted for the next version; null for nothing.</summary>
    public RingBallot? AcceptedBallot { get; init; }

    /// <summary>What it has accepted for the next version; null for nothing.</summary>
    public RingState? Accepted { get; init; }

    /// <summary>A rise of the level is stored here before the catalog has it. Release 0.3.0 would finish and apply it.</summary>
    int? INeedsFormat.Format =>
        Math.Max(CatalogChange.LevelSetBy(Catalog), CatalogChange.LevelSetBy(Accepted?.Catalog)) is > FeatureLevel.Catalog and var level
            ? level
            : null;
}
