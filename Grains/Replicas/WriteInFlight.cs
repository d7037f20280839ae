namespace OrleansKv.Replicas;

/// <summary>The writes of one key that are loading it or wait for the store.</summary>
internal sealed class WriteInFlight
{
    /// <summary>What a damaged record counts as: nothing, but unlike <see cref="VersionSet.Empty"/> not what the store has.</summary>
    public static readonly VersionSet DamagedRecord = new(CausalContext.Empty, []);

    /// <summary>The newest version set, stored, on its way, or never to arrive if the store fails; null until loaded.</summary>
    public VersionSet? Newest;

    /// <summary>What was loaded, and so is known to be durable; null until loaded, and where that is damaged.</summary>
    public VersionSet? Loaded { get; private set; }

    /// <summary>What the store holds now; null until loaded, and from the first write on.</summary>
    public VersionSet? Stored => _hasWritten ? null : Loaded;

    /// <summary>The writes so far have changed only a register's notes. So an abort that overlaps its prepare makes no event.</summary>
    public bool ShowsLoaded { get; set; }

    public Task<VersionSet>? Loading;

    public int Users;

    private bool _hasWritten;

    /// <summary>True when the key was loaded, and the replica holds no record of it.</summary>
    public bool IsNewKey => Newest is { IsNothing: true } && !ReferenceEquals(Newest, DamagedRecord);

    /// <summary>
    /// False if the store holds the set already. After any write, even the loaded set must be stored again: the removal of a new key
    /// brings back the empty set.
    /// </summary>
    public bool BeginWrite(VersionSet set) => _hasWritten |= !ReferenceEquals(set, Loaded);

    public VersionSet SetLoaded(VersionSet stored)
    {
        if (!ReferenceEquals(stored, DamagedRecord)) Loaded = stored;
        return Newest = stored;
    }
}
