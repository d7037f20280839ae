using System.Runtime.CompilerServices;
using OrleansKv.Simulation.Histories;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.States;

namespace OrleansKv.Simulation.World;

/// <summary>
/// Writes into the history what replicas give their store. Every version passes here, in its minter's turn, before anybody else can see it. Reads take the longer the larger
/// the values are, as the world says.
/// </summary>
internal sealed class ObservedNodeStore : INodeStore
{
    /// <summary>Under which a client's request carries the number of its operation through the cluster.</summary>
    public const string OperationEntry = "simulation.operation";

    /// <summary>Under which a request carries its <see cref="DataRecord"/>.</summary>
    public const string DataEntry = "simulation.data";

    /// <summary>Under which a replica names the key that it rewrites because its store is an old copy.</summary>
    public const string OldCopyEntry = "simulation.old-copy";

    private static readonly ConditionalWeakTable<WriteCommand, Dictionary<string, object>?> Contexts = [];

    private readonly INodeStore _store;
    private readonly Func<int, IRangeStore, ObservedRange> _observe;

    public ObservedNodeStore(INodeStore store, SimulatedWorld world, TimeProvider clock, string node, int life)
    {
        _store = store;
        var unfinished = world.History.Stored.Where(stored => stored.Node == node && stored.Completed is null)
            .ToLookup(static stored => stored.Key);
        _observe = (number, range) => new ObservedRange(number, range, world, clock, node, life, unfinished);
    }

    public Actor Actor => _store.Actor;

    public bool MayHaveForgotten => _store.MayHaveForgotten;

    public bool MayHaveLostVotes => _store.MayHaveLostVotes;

    public string Origin => _store.Origin;

    public bool BeginsEpochAfterCrash => _store.BeginsEpochAfterCrash;

    public IReadOnlyCollection<string> Losses => _store.Losses;

    public long? DataBytes => _store.DataBytes;

    KeyIndex? INodeStore.Index => _store.Index;

    ListedIndex? INodeStore.Listed => _store.Listed;

    bool INodeStore.IsRelaxed => _store.IsRelaxed;

    DiskReserve? INodeStore.Disk => _store.Disk;

    LogScrub? INodeStore.Scrub => _store.Scrub;

    DiskMeter? INodeStore.Meter => _store.Meter;

    void INodeStore.OnFailure(Action<StoreFailedException> report) => _store.OnFailure(report);

    void INodeStore.Shrink() => _store.Shrink();

    ValueTask INodeStore.RaiseFormatAsync(int format) => _store.RaiseFormatAsync(format);

    bool INodeStore.TryAttach(IBatchPrefix prefix) => _store.TryAttach(prefix);

    IEnumerable<ObjectKey> INodeStore.KeysAfterTornWrite() => _store.KeysAfterTornWrite();

    public static void Sends(WriteCommand command)
    {
        // The table's growth depends on when the garbage collector runs, which would make counts of allocations vary.
        if (RequestContext.Values is { } values) Contexts.AddOrUpdate(command, values);
        else Contexts.Remove(command);
    }

    public static void Receives(WriteCommand command) => RequestContext.Values = Contexts.TryGetValue(command, out var sent) ? sent : null;

    /// <summary>The states of grains are not observed: no client wrote them.</summary>
    public async ValueTask<IRangeStore> OpenRangeAsync(int range, CancellationToken cancellationToken)
    {
        var opened = await _store.OpenRangeAsync(range, cancellationToken);
        return range < NodeStates.FirstRange ? _observe(range, opened) : opened;
    }

    public ValueTask<IReadOnlyList<int>> ListRangesAsync() => _store.ListRangesAsync();

    public ValueTask<IReadOnlyList<RangeSize>> GetSizesAsync() => _store.GetSizesAsync();

    internal sealed class ObservedRange(
        int number, IRangeStore range, SimulatedWorld world, TimeProvider clock, string node, int life,
        ILookup<ObjectKey, StoredSet> unfinished)
        : IRangeStore, IDotCounter, IReadsListed
    {
        private readonly HashSet<Dot> _new = [];

        public IDotCounter Counter => this;

        public Actor Actor => range.Counter.Actor;

        public ulong HighWaterMark => range.Counter.HighWaterMark;

        public IReadOnlyCollection<ObjectKey> Unlisted => (range as IReadsListed)?.Unlisted ?? [];

        public Dot Next()
        {
            var dot = range.Counter.Next();
            _new.Add(dot);
            return dot;
        }

        public void Renew(Actor actor) => range.Counter.Renew(actor);

        public ValueTask<VersionSet?[]> ReadListedAsync(List<PlacedKey> keys) =>
            range is IReadsListed pages ? pages.ReadListedAsync(keys) : new(new VersionSet?[keys.Count]);

        public async ValueTask<VersionSet?> ReadAsync(ObjectKey key)
        {
            var set = await range.ReadAsync(key);
            // A replica acknowledges a merge of what it finds in its store without writing it again.
            foreach (var stored in unfinished[key])
                if (stored.Set.Context.Equals(set?.Context)) stored.Recovered ??= world.Now;
            if (set is not null && world.NextReadTime(set.ValueBytes()) is var time && time > TimeSpan.Zero) await clock.DelayAsync(time);
            return set;
        }

        public ulong FindFingerprint(ObjectKey key) => range.FindFingerprint(key);

        public uint? FindDigest(ObjectKey key) => range.FindDigest(key);

        /// <summary>A read that takes time is no look.</summary>
        public bool TryRead(ObjectKey key, out VersionSet? set) => range.TryRead(key, out set) && (set is null || world.NextReadTime(set.ValueBytes()) <= TimeSpan.Zero);

        public async ValueTask<uint> WriteAsync(ObjectKey key, VersionSet set)
        {
            foreach (var sibling in set.Siblings)
                if (_new.Remove(sibling.Dot)) world.History.Add(MintedOf(key, sibling));
            if (ObservedCoordinator.Withdrawal is { } withdrawal) world.History.Withdrawals.Add(withdrawal);
            var stored = new StoredSet(world.Now, node, life, key, set)
            {
                Range = number,
                IsOfOldCopy = key.Equals(RequestContext.Get(OldCopyEntry)),
            };
            world.History.Add(stored);
            if (set.IsRegister()) world.Trace.Add(world.Now, "accept", node, $"{key.Bucket}/{key.Key}", RegisterRecords.BallotOf(set));
            // A cell's name has characters that no line should have.
            else world.Trace.Add(world.Now, "store", node, key.Key.Replace('\0', '/'), set.Siblings.Length);
            try
            {
                var digest = await range.WriteAsync(key, set);
                stored.Completed = world.Now;
                return digest;
            }
            catch (IOException exception)
            {
                stored.HasFailed = true;
                world.Trace.Add(world.Now, "store failed", node, exception.GetType().Name);
                throw;
            }
        }

        public ValueTask<IReadOnlyList<StoredKey>> ListAsync() => range.ListAsync();

        private MintedVersion MintedOf(ObjectKey key, VersionedValue version) =>
            new(world.Now, node, key, version, BulkPutOf(version.Content) ?? OperationOf())
            {
                Range = number,
                Read = ObservedCoordinator.Read,
                Data = RequestContext.Get(DataEntry) as DataRecord,
            };

        private Operation? BulkPutOf(ValueContent content) => world.History.WriterOf(content) is { IsBulk: true } put ? put : null;

        private Operation? OperationOf() => RequestContext.Get(OperationEntry) is int id ? world.History.Operations[id] : null;
    }
}
