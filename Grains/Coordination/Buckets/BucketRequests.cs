using OrleansKv.Coordination.Catalog;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Buckets;

/// <summary>Runs clients' changes of bucket properties. Each is computed from the present properties, and set by compare-and-set.</summary>
internal sealed class BucketRequests(
    CurrentRing ring, TimeProvider time, ClusterCatalog catalog, BucketLookup lookup, BucketChanges changes)
{
    private static readonly RequestError TagDiffers = new RequestError(
        KvErrorCode.PreconditionFailed, "The bucket's properties are not those of If-Match. Read them again.").NotDone();

    /// <summary>Replaces all properties, whatever they are.</summary>
    public async Task<BucketResult> PutAsync(string bucket, BucketProperties wanted, DateTimeOffset deadline)
    {
        var (error, former) = await lookup.FindTrustedAsync(bucket, deadline);
        if (former is null) return new(error, null);
        // An Orleans client may send back what it has read.
        wanted = wanted with { RaisingTo = null };
        while (true)
        {
            // This call cannot leave n out, so the default n counts as left out.
            var omitsN = wanted.N == lookup.Defaults.N && former.N == ring.Snapshot.MostMembers;
            var result = await SetAsync(bucket, former, wanted, omitsN, expected: null, deadline);
            // Whether the request is a raise depends on the present properties.
            var mayBeRaise = result.Error == CatalogRules.Raced || result.Error?.Code == KvErrorCode.BucketInUse;
            var present = lookup.PropertiesOf(bucket);
            if (!mayBeRaise || present == former || time.GetUtcNow() >= deadline) return result;
            former = present;
        }
    }

    /// <inheritdoc cref="IBucketGrain.ChangeAsync"/>
    public async Task<ChangedBucket> ChangeAsync(string bucket, BucketChange change, DateTimeOffset deadline)
    {
        var (error, former) = await lookup.FindTrustedAsync(bucket, deadline);
        // An outdated copy must not decide a condition.
        if (change.IfMatch is not null && (error ??= (await catalog.SyncAsync(deadline)).Error) is null)
            former = lookup.PropertiesOf(bucket);
        if (error is not null) return Failed(error.NotDone());
        var (omitsN, isInDoubt) = (change.Replaces && !change.Given.HasFlag(BucketFields.N), false);
        while (change.IfMatch?.Contains(BucketChange.TagOf(former!)) != false)
        {
            var result = await SetAsync(bucket, former!, change.ApplyTo(former!, lookup.Defaults), omitsN, former, deadline);
            if (result.Error is null) return new(lookup.WithRaise(bucket, result), former);
            // The change may be invalid only for the properties in an outdated copy.
            var present = result.Error.Code == KvErrorCode.InvalidArgument
                ? (await lookup.ReadAsync(bucket, deadline)).Properties
                : result.Properties;
            isInDoubt |= result.Error == ClusterCatalog.InDoubt;
            if (present is null || present == former || time.GetUtcNow() >= deadline)
                return Failed(isInDoubt ? ClusterCatalog.InDoubt : result.Error);
            former = present;
        }

        return Failed(isInDoubt ? ClusterCatalog.InDoubt : TagDiffers);
    }

    private static ChangedBucket Failed(RequestError error) => new(new(error, null));

    /// <summary>
    /// Releases before 0.3.0 lowered the default n to the size of a small cluster. Programs that set their properties at each start must
    /// go on working. So a bucket that is in use keeps its n, if the request leaves n out or asks for that lowered default.
    /// </summary>
    private async Task<BucketResult> SetAsync(
        string bucket, BucketProperties former, BucketProperties wanted, bool omitsN, BucketProperties? expected, DateTimeOffset deadline)
    {
        if (wanted.Evicts && !former.Evicts && KeptBuckets.UseOf(bucket) is { } use)
            return new(RequestRules.Invalid($"The bucket '{bucket}' is for {use}, so it cannot evict."), null);
        var kept = wanted with { N = former.N };
        var mayKeep = (former.N < wanted.N ? omitsN : former.N > wanted.N && wanted.N == ring.Snapshot.MostMembers)
            && Check(kept) is null;
        if (mayKeep && (former.Kind().IsLinearizable || Check(wanted) is not null)) return await WriteAsync(kept);
        // Strong quorums that intersect only among the present nodes ask for the lowered default.
        var lowered = wanted with { N = Math.Min(wanted.N, ring.Snapshot.MostMembers) };
        if (omitsN && wanted.Consistency == Consistency.Strong && Check(wanted) is not null && Check(lowered) is null) wanted = lowered;
        if (Check(wanted) is { } reason) return new(RequestRules.Invalid(reason), null);
        var result = await WriteAsync(wanted);
        var mayRaise = RaiseRules.IsRaise(former, wanted) && !(wanted.KeepsConflictUnderKeys && former.Conflict != wanted.Conflict);
        if (!mayKeep && mayRaise && result.Error?.Code == KvErrorCode.BucketInUse)
            return await changes.RaiseAsync(bucket, former, wanted, deadline);
        return !mayKeep ? result : result.Error switch
        {
            { Code: KvErrorCode.BucketInUse } => await WriteAsync(kept),
            // Asking for the present properties needs no majority.
            { Code: KvErrorCode.QuorumNotMet, Outcome: not FailureOutcome.Unknown } when omitsN && kept == lookup.PropertiesOf(bucket) =>
                new(null, kept),
            _ => result,
        };

        Task<BucketResult> WriteAsync(BucketProperties properties) => changes.WriteAsync(bucket, properties, deadline, expected);

        string? Check(BucketProperties properties) => changes.Check(properties, former)
            ?? (properties.DeadNodes?.Split(',').Except(ring.Snapshot.Nodes).FirstOrDefault() is { } unknown
                ? $"'{unknown}' is named as dead, but is not a node of the ring."
                : null);
    }
}
