using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage;

/// <summary>A node's store: what its replicas keep. One per silo, shared by all of the node's key ranges.</summary>
public interface INodeStore
{
    /// <summary>
    /// Under which the node's replicas mint their dots. A node whose store was lost gets another one with another epoch, and
    /// a store that finds damage begins one at once, so that it may change from one call to the next.
    /// </summary>
    Actor Actor { get; }

    /// <summary>True when opening the store showed that it may lack something that was acknowledged. A store that is new need not say so: it holds nothing at all.</summary>
    bool MayHaveForgotten { get; }

    /// <summary>Like <see cref="MayHaveForgotten"/>, for the records of linearizable buckets. A store always syncs those.</summary>
    bool MayHaveLostVotes => MayHaveForgotten;

    /// <summary>Stays the same across restarts, and differs in a copy of the store. Empty if the store cannot tell.</summary>
    string Origin => "";

    /// <summary>
    /// True where the node's replicas mint under a new epoch after a crash: others may then have a version before it is durable here. Without that, later
    /// dots would count as having seen a version that the crash took.
    /// </summary>
    bool BeginsEpochAfterCrash => false;

    /// <summary>
    /// Names of what the store is known to have lost, until it has forgotten them: what is in it now may be older than what had been acknowledged, for whoever has not made that good since.
    /// </summary>
    IReadOnlyCollection<string> Losses => [];

    /// <summary>Bytes of the records that it keeps, replaced ones included; null where it does not know.</summary>
    long? DataBytes => null;

    /// <summary>The index of its keys; null if it keeps none. A rebuild replaces it, so nobody holds on to it.</summary>
    internal KeyIndex? Index => null;

    /// <summary>In its place, a temporary index into which it enters its writes. A store with neither gets one in memory.</summary>
    internal ListedIndex? Listed => null;

    /// <summary>Verifies its records on the disk; null if the store cannot.</summary>
    internal LogScrub? Scrub => null;

    /// <summary>True if a crash may take acknowledged writes other than <see cref="SyncedWrites"/>.</summary>
    internal bool IsRelaxed => false;

    /// <summary>How full its disk is; null if the store does not watch that.</summary>
    internal DiskReserve? Disk => null;

    /// <summary>How long its disk or database takes; null if it has none.</summary>
    internal DiskMeter? Meter => null;

    /// <summary>Asks the store to report when it fails for good, whichever call or background work finds that out.</summary>
    internal void OnFailure(Action<StoreFailedException> report)
    {
    }

    /// <summary>Asks the store to free space soon, because many keys may have been removed.</summary>
    internal void Shrink()
    {
    }

    /// <summary>Durably marks the store as of that format at least. Releases that know only lower formats refuse to open it.</summary>
    internal ValueTask RaiseFormatAsync(int format) => default;

    /// <summary>Has every batch of writes begin with the prefix's records. False if the store makes no batches.</summary>
    internal bool TryAttach(IBatchPrefix prefix) => false;

    /// <summary>The keys whose records survived the last crash although an earlier record did not.</summary>
    internal IEnumerable<ObjectKey> KeysAfterTornWrite() => [];

    /// <summary>Opens a key range, empty if the store does not hold it yet. The same range is opened by one owner at a time.</summary>
    ValueTask<IRangeStore> OpenRangeAsync(int range, CancellationToken cancellationToken);

    /// <summary>The ranges that may hold keys.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    ValueTask<IReadOnlyList<int>> ListRangesAsync();

    /// <summary>How many keys the ranges hold that hold some, and how many bytes of records these take; 0 bytes where the store does not know.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    async ValueTask<IReadOnlyList<RangeSize>> GetSizesAsync()
    {
        var sizes = new List<RangeSize>();
        foreach (var range in await ListRangesAsync())
        {
            var opened = await OpenRangeAsync(range, CancellationToken.None);
            sizes.Add(new RangeSize(range, (await opened.ListAsync()).Count, 0));
        }

        return sizes;
    }
}

/// <summary>One key range of a node's store. Called by the range's replica only, from its grain turns but for <see cref="TryRead"/> and <see cref="FindDigest"/>.</summary>
public interface IRangeStore
{
    /// <summary>The counter of the replica's dots.</summary>
    IDotCounter Counter { get; }

    /// <summary>
    /// What the last completed write of the key left, or null. A write that has not completed is not seen, so that
    /// nothing is served that a crash could take back.
    /// </summary>
    /// <exception cref="RecordDamagedException">
    /// What the store holds of the key is damaged. <see cref="Counter"/> is in a new epoch already; the key reads as damaged until it is written again.
    /// </exception>
    ValueTask<VersionSet?> ReadAsync(ObjectKey key);

    /// <summary>Tells what <see cref="ReadAsync"/> would, on any thread; false where that takes reading from the disk, or more than a look.</summary>
    bool TryRead(ObjectKey key, out VersionSet? set)
    {
        set = null;
        return false;
    }

    /// <summary>The digest of what <see cref="ReadAsync"/> would tell, on any thread; null where there is nothing, or that takes more than a look.</summary>
    uint? FindDigest(ObjectKey key) => null;

    /// <summary>
    /// Stores a key's version set; completes when it is durable as the store defines it, with the set's digest: equal sets of a key have
    /// equal ones on every node. Writes of a key take effect in the order of the calls. The empty set removes the key.
    /// </summary>
    /// <exception cref="StoreOverloadedException">Too much waits for the disk; nothing was written.</exception>
    /// <exception cref="StoreFullException">No space is left; reads do not see the write. Later writes succeed once there is space.</exception>
    /// <exception cref="StoreFailedException">The store has failed; whether the write is durable is unknown. No later one succeeds.</exception>
    /// <exception cref="ArgumentException">The key or its versions are larger than the store takes.</exception>
    ValueTask<uint> WriteAsync(ObjectKey key, VersionSet set);

    /// <summary>The keys that the range holds, without those that read as damaged, in no order: all whose writes completed before the call, and neither all nor none of later ones.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    ValueTask<IReadOnlyList<StoredKey>> ListAsync();

    /// <summary>The <see cref="RecordFingerprint"/> of what the key's last completed write left, on any thread.</summary>
    internal ulong FindFingerprint(ObjectKey key) => RecordFingerprint.Unknown;
}

/// <summary>Records that must be durable no later than the writes which follow them. They share those writes' sync.</summary>
internal interface IBatchPrefix
{
    /// <summary>Called when a batch has its writes. If the batch fails, the next call returns the records again.</summary>
    IReadOnlyList<(int Range, ObjectKey Key, VersionSet Set)> Take();

    /// <summary>The batch with the last records is written. Its writers have not heard of that yet.</summary>
    void Confirm();
}

/// <summary>The writes that a store syncs whatever its settings say, because consensus relies on them.</summary>
internal static class SyncedWrites
{
    /// <summary>The node's own states, such as its ring and its catalog. Clients cannot name this bucket.</summary>
    public const string States = "$states";

    /// <summary>Bucket properties and access keys at feature level 1.</summary>
    public const string Buckets = DeletionTable.PropertiesBucket;

    public static bool Include(ObjectKey key, VersionSet set) => set.IsRegister() || key.Bucket is States or Buckets;
}

/// <summary>A key that a range holds.</summary>
/// <param name="Key">The key.</param>
/// <param name="Digest">The digest of its version set: equal sets of a key have equal ones on every node.</param>
public readonly record struct StoredKey(ObjectKey Key, uint Digest);

/// <summary>
/// The digest of a stored version set: its record's checksum but for the lowest bit, which says whether the set may end. So who has only the digests of a
/// range's keys knows of which it is worth reading more.
/// </summary>
internal static class RecordDigest
{
    private const uint MayEndBit = 1;

    /// <summary>The digest of a record.</summary>
    /// <param name="checksum">The checksum of the record's body.</param>
    /// <param name="mayEnd">What <see cref="LiveValues.MayEnd"/> says of the set.</param>
    public static uint Of(uint checksum, bool mayEnd) => (checksum & ~MayEndBit) | (mayEnd ? MayEndBit : 0);

    /// <summary>True for the digest of a set in which every sibling is a tombstone or expires: <see cref="LiveValues.MayEnd"/>.</summary>
    public static bool MayEnd(uint digest) => (digest & MayEndBit) != 0;

    /// <summary>True for the digest of a record with that checksum.</summary>
    public static bool Is(uint digest, uint checksum) => ((digest ^ checksum) & ~MayEndBit) == 0;
}
