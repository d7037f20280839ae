using OrleansKv.Deletions;

namespace OrleansKv.Services.Deletions;

/// <summary>Deletions in buckets that another cluster sends.</summary>
internal sealed partial class DeletionRequests
{
    /// <summary>Stores another cluster's deletions, with their ids and cutoffs. A repeat changes nothing.</summary>
    public async Task<RequestError?> AdoptAsync(string bucket, IReadOnlyList<Deletion> deletions)
    {
        if (deletions.Any(each => each.Bucket != bucket || each.Cutoff <= 0 || CheckScope(each.Scope, each.Prefix) is not null))
            return RequestRules.Invalid("A deletion is not valid, or is of another bucket.");
        var (unknown, properties) = await buckets.FindDecidedAsync(bucket, StepEnd);
        if (properties is null) return unknown;
        var clocks = await SyncAsync(peers.MembersAndSpares, [], bucket);
        if (!AreEnough(clocks, bucket, properties)) return TooFew;
        var latest = (peers.Time.GetUtcNow() + versioning.MaxClockDrift).ToUnixTimeMilliseconds();
        if (deletions.Any(each => each.Cutoff > latest))
            return RequestRules.Invalid("The source's clock is more than MaxClockDrift ahead.");

        var now = clocks.Values.Max(static report => report.Clock);
        var fresh = deletions.ExceptBy(table.All.Select(static each => each.Id), static each => each.Id)
            .Select(each => each with { FinishedAt = null, AdoptedAt = now }).ToList();
        // More than the capacity: both tables may be full, and each waits for the other side to take its deletions.
        if (await catalog.ChangeAsync(state => state.Delete(fresh, 4 * DeletionTable.Capacity), StepEnd + StepTime) is { } error)
            return error;
        foreach (var each in fresh) logger.DeletionStarted(each.Id, bucket, each.Scope);
        var adopted = table.All.IntersectBy(deletions.Select(static each => each.Id), static each => each.Id);
        return AreEnough(await SyncAsync(clocks.Keys, [.. adopted], bucket: null), bucket, properties) ? null : InDoubt;
    }

    /// <summary>How far deletions could be forgotten now: no message from before them is on its way, and no link needs them.</summary>
    public long Forgettable()
    {
        var now = peers.Time.GetUtcNow();
        return table.Forgettable(
            (now - reaping.ConfirmedFor).ToUnixTimeMilliseconds(), each => peers.Replication.Holds(each, now, reaping.ConfirmedFor));
    }

    /// <summary>Forgets a bucket's deletions up to a time without their grace. Fails until they are finished.</summary>
    public async Task<RequestError?> ForgetAsync(string bucket, DateTimeOffset upTo)
    {
        var nodes = peers.Ring.Snapshot.Nodes.ToList();
        var reports = await SyncAsync(nodes, [], bucket);
        if (2 * reports.Count <= nodes.Count) return new(KvErrorCode.QuorumNotMet, "Too few nodes answered.");
        var last = reports.Values.SelectMany(static report => report.Sweeps).Select(static each => each.Deletion)
            .Where(each => each.Bucket == bucket && each.KnownSince() <= upTo.ToUnixTimeMilliseconds())
            .Select(static each => each.KnownSince()).DefaultIfEmpty().Max();
        if (last == 0) return null;
        var isForgotten = last <= Math.Max(Forgettable(), table.ForgottenUpTo)
            && await catalog.ChangeAsync(state => state.Forget(last), StepEnd + StepTime) is null;
        return isForgotten ? null : new RequestError(
            KvErrorCode.LinkRefused,
            $"The target has deleted many keys of the bucket. The copy begins {reaping.ConfirmedFor.TotalSeconds:0} s after all its nodes "
                + "have finished that, and its own links have sent it or are removed.");
    }
}
