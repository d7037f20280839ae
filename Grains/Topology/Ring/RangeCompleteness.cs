namespace OrleansKv.Topology.Ring;

/// <summary>
/// Tracks the key ranges in which this node still has every write that it acknowledged. After a node has lost data, a range is incomplete
/// until it is refilled from the other home replicas. Buckets with a larger N have more of those, so completeness is known up to some N.
/// All replicas of the silo read it without a lock.
/// </summary>
internal sealed class RangeCompleteness
{
    /// <summary>
    /// For each range of the present refill, the N up to which it is complete, and the version of the range for which that holds. Null
    /// while nothing is known.
    /// </summary>
    private volatile ImmutableDictionary<int, (int UpTo, long Version)>? _filling;

    /// <summary>Ranges in which damage was found, and whose refill has not begun.</summary>
    private ImmutableHashSet<int> _doubted = [];
    private volatile RecordKinds _suspect = RecordKinds.All;
    private volatile int _lapses;
    private volatile int _caughtUpAt = -1;
    private volatile Age _age;

    /// <summary>The ranges that are not withheld; null if none is.</summary>
    private volatile ImmutableHashSet<int>? _released;

    private enum Age { Current, FoundOld, Refilling }

    /// <summary>The largest N up to which the node's replica of a range has all that it acknowledged; 0 if that is not known.</summary>
    /// <param name="range">The range.</param>
    /// <param name="version">
    /// The caller's version of the range. A node that lost its disk may also have forgotten a newer ring, in which it was home to more
    /// buckets. So what it knows for another version does not count.
    /// </param>
    public int CompleteUpTo(int range, long version) => CompleteUpTo(range, version, RecordKinds.Plain);

    /// <summary>What the ranges that are being filled may lack. Other records count as complete meanwhile.</summary>
    internal RecordKinds Suspect { get => _suspect; set => _suspect = value; }

    /// <summary>Like <see cref="CompleteUpTo(int, long)"/>, for the given kinds of records.</summary>
    internal int CompleteUpTo(int range, long version, RecordKinds kinds) => IsRemembered ? FilledUpTo(range, version, kinds) : 0;

    /// <summary>The same, also for a new node that most others have not met yet.</summary>
    internal int FilledUpTo(int range, long version, RecordKinds kinds)
    {
        if (!_doubted.IsEmpty && _doubted.Contains(range)) return 0;
        if (_age == Age.FoundOld || !Comparing.IsCompleted) return 0;
        if ((Suspect & kinds) == 0) return int.MaxValue;
        if (_filling is not { } filling) return 0;
        if (filling.IsEmpty || !filling.TryGetValue(range, out var known)) return int.MaxValue;
        return known.Version == version ? known.UpTo : 0;
    }

    /// <summary>Whether the node had another store before this one; null while that is not known.</summary>
    public bool? LostDisk { get; internal set; }

    /// <summary>Whether the store was found to be new, damaged or a copy since the node started.</summary>
    internal bool MayHaveLostVotes => _lapses > 0;

    /// <summary>Raised each time that this is found.</summary>
    internal event Action? Lapsed;

    /// <summary>How often it was found.</summary>
    internal int Lapses => _lapses;

    /// <summary>The node is no witness until it has fetched the catalog again.</summary>
    internal void NoteLapse()
    {
        _lapses++;
        Lapsed?.Invoke();
    }

    /// <summary>True if the node's catalog has every change that the node ever stored. A crash takes only plain records.</summary>
    internal bool IsWitness => _caughtUpAt == _lapses || (_lapses == 0 && (LostDisk == false || Suspect == RecordKinds.Plain));

    /// <summary>Says that the node has fetched the catalog from enough witnesses, after so many <see cref="Lapses"/>.</summary>
    internal void CaughtUp(int lapses) => _caughtUpAt = Math.Max(_caughtUpAt, lapses);

    /// <summary>This process has changed the catalog. So each vote that the node may have lost was for a decided decree.</summary>
    internal bool HasDecided { get; set; }

    /// <summary>True while the node may have lost a vote on the catalog that still matters.</summary>
    internal bool IsUnsure => (MayHaveLostVotes || LostDisk is null) && !HasDecided;

    /// <summary>
    /// Whether most other nodes have stored that this one exists. Until then its ranges count as incomplete: after a loss of its disk it
    /// might meet nobody who remembers it, and take itself for a new node.
    /// </summary>
    public bool IsRemembered
    {
        get => Volatile.Read(ref field);
        internal set => Volatile.Write(ref field, value);
    }

    internal KnownDirectories Directories { get; set; } = new([], IsRemembered: false);

    /// <summary>The number of ranges that are known to lack something; null while nothing is known.</summary>
    public int? Lacking => _filling?.Values.Count(static known => known.UpTo < int.MaxValue);

    /// <summary>True from when the node is found to lack something until all its ranges are filled.</summary>
    internal bool IsRefilling => IsOld || IsDoubted || (Lacking is { } lacking ? lacking > 0 : MayHaveLostVotes);

    /// <summary>The ranges of the present refill, finished ones included; null while nothing is known.</summary>
    internal IEnumerable<int>? Filling => _filling?.Keys;

    /// <summary>Notes that damage has taken acknowledged writes from a range. What replaces them may be older.</summary>
    public void Doubt(int range) => ImmutableInterlocked.Update(ref _doubted, static (doubted, range) => doubted.Add(range), range);

    /// <summary>Completes when the starting node has compared its mark with the peers that answer.</summary>
    internal Task Comparing { get; set; } = Task.CompletedTask;

    /// <summary>True from when a peer shows that the store has gone back in time, until all ranges are refilled.</summary>
    internal bool IsOld => _age != Age.Current;

    /// <summary>From now on, nothing that the node holds or has voted for is known to be its latest.</summary>
    internal void FoundOld()
    {
        _age = Age.FoundOld;
        NoteLapse();
        HasDecided = false;
    }

    /// <summary>True once after <see cref="FoundOld"/>. All ranges then count as lacking something.</summary>
    internal bool TakeOld()
    {
        if (_age != Age.FoundOld) return false;
        (_filling, _suspect, _age) = (null, RecordKinds.All, Age.Refilling);
        return true;
    }

    internal void EndRefill() => Interlocked.CompareExchange(ref _age, Age.Current, Age.Refilling);

    /// <summary>True while a range may hold reaped versions. Nothing of it is read or written meanwhile.</summary>
    internal bool IsWithheld(int range) => _released is { } released && !released.Contains(range);

    internal void WithholdAll() => _released = [];

    internal void Release(int range) => _released = _released?.Add(range);

    internal void ReleaseAll() => _released = null;

    /// <summary>True while a doubted range waits for <see cref="TakeDoubted"/>.</summary>
    internal bool IsDoubted => !_doubted.IsEmpty;

    /// <summary>The ranges that are doubted, which then count as lacking something.</summary>
    internal ImmutableHashSet<int> TakeDoubted()
    {
        var taken = _doubted;
        if (!taken.IsEmpty) Suspect = RecordKinds.All;
        foreach (var range in taken) Completed(range, 0, 0);
        ImmutableInterlocked.Update(ref _doubted, static (doubted, taken) => doubted.Except(taken), taken);
        return taken;
    }

    /// <summary>Begins a refill. An empty table says that the node is complete, and null that nothing is known.</summary>
    internal void Set(ImmutableDictionary<int, (int UpTo, long Version)>? filling) => _filling = filling;

    /// <summary>Notes that a range is complete up to an N, for one version of the range.</summary>
    internal void Completed(int range, int upTo, long version)
    {
        if (_filling is { } filling) _filling = filling.SetItem(range, (upTo, version));
    }
}

/// <summary>The identities of some data directories of the node's cluster; none while a new node has met nobody.</summary>
internal sealed record KnownDirectories(ImmutableArray<string> Identities, bool IsRemembered);

/// <summary>The kinds of records that a node may have to rebuild.</summary>
[Flags]
internal enum RecordKinds
{
    /// <summary>Those of eventual and strong buckets. A crash can take them if the store does not sync each write.</summary>
    Plain = 1,

    /// <summary>Those of linearizable buckets. A copy of a store is not trusted with them, because it may be an old one.</summary>
    Votes = 2,
    All = Plain | Votes,
}
