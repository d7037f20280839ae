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
        if (Needed(found) != found)
            found = await ChangeAsync(Needed(found), cancellationToken);
        IsLinearizable = found.Consistency == Consistency.Linearizable;
        _isPrepared = true;
    }

    private BucketProperties Needed(BucketProperties found)
    {
        if (found.Type is not null)
            throw new KvException(KvCodes.BucketInUse, $"{BucketTypes.Describe(name, found)}. Choose another bucket.");
        // A linearizable bucket has no concurrent versions and no stale reads, which suits every package.
        var needed = change(found);
        if (found.Consistency == Consistency.Linearizable)
            needed = found with { Ttl = needed.Ttl, QuotaBytes = needed.QuotaBytes, Evicts = needed.Evicts };
        return needed == found ? found : needed with
        {
            // Two majorities have a replica in common: so what one host has written the others find at once.
            R = AtLeastMajority(needed.R),
            W = AtLeastMajority(needed.W),
            // The cluster checks for keys, because the package's access key need not have the right to list.
            KeepsConflictUnderKeys = needed.Conflict == ConflictPolicy.LastWriteWins,
        };

        QuorumSize AtLeastMajority(QuorumSize size) => size.Kind == QuorumKind.All || size.Count > found.N / 2 ? size : QuorumSize.Quorum;
    }

    private async Task<BucketProperties> ChangeAsync(BucketProperties needed, CancellationToken cancellationToken)
    {
        try
        {
            return await client.UpdateBucketAsync(name, Needed, cancellationToken);
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.BucketInUse && needed.KeepsConflictUnderKeys)
        {
            // The keys may be those of a host that was faster.
            if (await client.GetBucketAsync(name, cancellationToken) is var present && present.Conflict == needed.Conflict)
                return present;
            throw new KvException(
                KvCodes.BucketInUse,
                $"The bucket '{name}' has keys, and conflict=lww would hide their siblings. Nothing was changed. Set the option Bucket to "
                + $"another bucket. Or, if only the last write of each key matters, run: kv bucket {name} conflict=lww --yes",
                refusal);
        }
    }
}
