using OrleansKv.Coordination;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Buckets;

/// <summary>
/// The bucket in which a package keeps its data, such as the entries of a cache. Before it is first used it gets the properties that the
/// package needs.
/// </summary>
/// <remarks><paramref name="change"/>: changes the properties that would not do. Where all of them do, the bucket stays as it is.</remarks>
internal sealed class PackageBucket(IKvClient client, string name, Func<BucketProperties, BucketProperties> change)
{
    private volatile bool _isPrepared;

    /// <summary>Whether this process has prepared it.</summary>
    public bool IsPrepared => _isPrepared;

    /// <summary>Known once it is prepared.</summary>
    public bool IsLinearizable { get; private set; }

    /// <summary>Prepares it, unless that was done. Callers and hosts that come at the same time all write the same.</summary>
    public async ValueTask PrepareAsync(CancellationToken cancellationToken)
    {
        if (_isPrepared)
            return;
        var found = await client.GetBucketAsync(name, cancellationToken);
        if (found.Type is not null)
            throw new KvException(KvCodes.BucketInUse, $"{BucketTypes.Describe(name, found)}. Choose another bucket.");
        IsLinearizable = found.Consistency == Consistency.Linearizable;
        // A linearizable bucket has no concurrent versions and no stale reads, which suits every package.
        var needed = IsLinearizable ? found with { Ttl = change(found).Ttl } : change(found);
        if (needed != found)
            await ChangeAsync(needed, cancellationToken);
        _isPrepared = true;
    }

    private async Task ChangeAsync(BucketProperties needed, CancellationToken cancellationToken)
    {
        // Two quorums have a replica in common: so what one host has written the others find at once.
        needed = needed with { R = QuorumSize.Quorum, W = QuorumSize.Quorum };
        // The cluster checks for keys, because the package's access key need not have the right to list.
        var guarded = needed with { KeepsConflictUnderKeys = needed.Conflict == ConflictPolicy.LastWriteWins };
        try
        {
            await client.PutBucketAsync(name, guarded, cancellationToken);
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.BucketInUse && guarded.KeepsConflictUnderKeys)
        {
            // The keys may be those of a host that was faster.
            if ((await client.GetBucketAsync(name, cancellationToken)).Conflict == needed.Conflict)
                return;
            throw new KvException(
                KvCodes.BucketInUse,
                $"The bucket '{name}' has keys, and conflict=lww would hide their siblings. Nothing was changed. Set the option Bucket to "
                + $"another bucket. Or, if only the last write of each key matters, run: kv bucket {name} conflict=lww",
                refusal);
        }
    }
}
