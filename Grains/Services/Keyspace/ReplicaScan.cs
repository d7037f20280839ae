using OrleansKv.AntiEntropy;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Redis;

/// <summary>
/// A replica's side of scans. The Merkle tree has the keys by their hashes, and the index of reaping knows which have ended. So a scan
/// builds no index of its own, and seldom reads a record. To be made in the replica's turns.
/// </summary>
internal sealed class ReplicaScan(int range, ReplicaReads reads, ReplicaIndexes indexes, Peers peers)
{
    private const int ReadsAtOnce = 32;
    private const int KeysPerTurn = 4_096;

    private readonly Turns _turns = new();

    /// <summary>By bucket, the checksum of records that were all tombstones. Repeated flushes need not walk them again.</summary>
    private readonly Dictionary<string, ulong> _flushed = new(StringComparer.Ordinal);

    public static Liveness StateOfLive(ValueContent content) => content.ExpiresAt is null ? Liveness.Live : Liveness.Expiring;

    /// <summary>Scans the range, and returns the position before which it stopped. It may be called on any thread.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<(ScannedRange Held, long Next)> ScanAsync(ScanCall call, int maxKeys, int maxChars, Func<bool> isLate)
    {
        await _turns;
        var (from, end) = (Math.Max(call.From, ScanPosition.Of(range)), ScanPosition.Of(range + 1));
        var tree = await indexes.GetTreeAsync();
        if (!tree.Holds(call.Bucket)) return (new(range, [], 0, 0), end);
        var maySkip = from == ScanPosition.Of(range) && call.Detail == ScanDetail.WithoutTombstones;
        if (maySkip && _flushed.TryGetValue(call.Bucket, out var flushed) && flushed == tree.ChecksumOf(call.Bucket))
            return (new(range, [], 0, flushed), end);

        var (keys, live, expiring, checksum, last, inTurn) = (new List<ScannedKey>(), (int?)0, 0, 0UL, -1L, 0);
        foreach (var part in tree.ListParts(call.Bucket, ScanPosition.FirstHashOf(from)))
        {
            var states = await StatesOfAsync(call.Bucket, part);
            for (var i = 0; i < part.Count; i++)
            {
                var ((hash, digest), state) = (part[i], states[i]);
                var position = ScanPosition.Of(range, hash);
                if (position > last && (keys.Count >= maxKeys || maxChars <= 0)) return Before(position);
                (last, checksum) = (position, checksum ^ MerkleTree.TermOf(hash, digest));
                live = state == Liveness.Unsure ? null : state is Liveness.Live or Liveness.Expiring ? live + 1 : live;
                if (state == Liveness.Expiring) expiring++;
                if (call.Detail == ScanDetail.NoKeys || (call.Detail != ScanDetail.AllKeys && state == Liveness.Tombstone)) continue;
                if (await NameOfAsync(hash) is not { } key) continue;
                keys.Add(new(key.Key, digest, state));
                maxChars -= key.Key.Length;
            }

            if (isLate()) return Before(last + 1);
            if ((inTurn += part.Count) < KeysPerTurn) continue;
            inTurn = 0;
            await Task.Yield();
        }
        if (maySkip && keys.Count == 0 && live == 0) _flushed[call.Bucket] = checksum;
        return Before(end);

        (ScannedRange, long) Before(long next) => (new(range, [.. keys], live, checksum, expiring), next);
    }

    private async ValueTask<Liveness[]> StatesOfAsync(string bucket, List<KeyDigest> part)
    {
        var ending = await indexes.GetEndingKeysAsync();
        var (states, now) = (new Liveness[part.Count], peers.Time.GetUtcNow());
        // No index tells which values an unfinished deletion covers.
        var isBeingDeleted = peers.Deletions.Unfinished.Any(deletion => deletion.Bucket == bucket);
        for (var i = 0; i < states.Length; i++)
        {
            states[i] = ending.EndOf(part[i]) switch
            {
                { IsTombstone: true } => Liveness.Tombstone,
                { } end when !isBeingDeleted => end.At <= now ? Liveness.Ended : Liveness.Expiring,
                _ => isBeingDeleted || RecordDigest.MayEnd(part[i].Digest) ? Liveness.Unsure : Liveness.Live,
            };
        }

        if (Array.IndexOf(states, Liveness.Unsure) < 0) return states;
        foreach (var some in Enumerable.Range(0, states.Length).Where(i => states[i] == Liveness.Unsure).Chunk(ReadsAtOnce))
            await Task.WhenAll(some.Select(async i => states[i] = await ReadAsync(part[i])));
        return states;
    }

    private async Task<Liveness> ReadAsync(KeyDigest held)
    {
        if (await NameOfAsync(held.Key) is not { } key) return Liveness.Unsure;
        var (set, ending) = (await reads.ReadSoundAsync(key), await indexes.GetEndingKeysAsync());
        var isUnchanged = (await indexes.GetTreeAsync()).TryFind(held.Key, out var digest) && digest == held.Digest;
        if (!isUnchanged || RegisterRecords.ProposalOf(set) is not { } record) return Liveness.Unsure;
        ending.Note(key, digest, set);
        if (record.Content.IsTombstone) return Liveness.Tombstone;
        var isCovered = peers.Deletions.CutoffOf(key) is > 0 and var cutoff && record.Written.UnixMilliseconds <= cutoff;
        return isCovered || record.Content.HasExpired(peers.Time.GetUtcNow()) ? Liveness.Ended : StateOfLive(record.Content);
    }

    /// <summary>Null for a key that was just reaped, or dropped as damaged. Damage takes the replica's vote.</summary>
    private async ValueTask<ObjectKey?> NameOfAsync(ulong hash) => (await indexes.GetNamesAsync()).NameOf(hash);
}
