using OrleansKv.Coordination;

namespace OrleansKv.Deletions;

/// <summary>Deletions in buckets that another cluster sends.</summary>
internal sealed partial class DeletionRequests
{
    /// <summary>Stores another cluster's deletions, with their ids and cutoffs. A repeat changes nothing.</summary>
    public async Task<RequestError?> AdoptAsync(string bucket, IReadOnlyList<Deletion> deletions)
    {
        if (deletions.Any(each => each.Bucket != bucket || each.Cutoff <= 0 || CheckScope(each.Scope, each.Prefix) is not null))
            return RequestRules.Invalid("A deletion is not valid, or is of another bucket.");
        var (unknown, properties) = await buckets.FindDecidedAsync(bucket, peers.Time.GetUtcNow() + StepTime);
        if (properties is null) return unknown;
        var clocks = await SyncAsync(peers.MembersAndSpares, [], bucket);
        if (!AreEnough(clocks, properties)) return TooFew;
        var latest = (peers.Time.GetUtcNow() + versioning.MaxClockDrift).ToUnixTimeMilliseconds();
        if (deletions.Any(each => each.Cutoff > latest))
            return RequestRules.Invalid("The source's clock is more than MaxClockDrift ahead.");

        var (known, now) = (table.All.ToDictionary(static each => each.Id), clocks.Values.Max(static report => report.Clock));
        var fresh = deletions.Where(each => !known.ContainsKey(each.Id)).ToList();
        // Both tables may be full, and each waits for the other side to take its deletions.
        if (known.Count + fresh.Count > 4 * DeletionTable.Capacity) return TooMany;
        if (properties.Consistency == Consistency.Linearizable
            && fresh.FindLast(static each => each.Scope == DeletionScope.Bucket) is { } drop
            && await buckets.ResetAsync(
                bucket, properties, DeletionTable.After(drop.Cutoff), peers.Time.GetUtcNow() + StepTime) is not null)
            return NotReset;
        foreach (var each in fresh) logger.DeletionStarted(each.Id, bucket, each.Scope);
        var news = deletions.Select(each => known.GetValueOrDefault(each.Id) ?? each with { FinishedAt = null, AdoptedAt = now });
        return AreEnough(await SyncAsync(clocks.Keys, [.. news], bucket: null), properties) ? null : InDoubt;
    }

    /// <summary>Forgets a bucket's deletions up to a time without their grace. Fails until all nodes can do so.</summary>
    public async Task<RequestError?> ForgetAsync(string bucket, DateTimeOffset upTo)
    {
        var (nodes, now) = (peers.Ring.Snapshot.Nodes.ToList(), peers.Time.GetUtcNow());
        var reports = await SyncAsync(nodes, [], bucket);
        if (2 * reports.Count <= nodes.Count) return new(KvErrorCode.QuorumNotMet, "Too few nodes answered.");
        var last = reports.Values.SelectMany(static report => report.Sweeps).Select(static each => each.Deletion)
            .Where(each => each.Bucket == bucket && each.KnownSince() <= upTo.ToUnixTimeMilliseconds())
            .Select(static each => each.KnownSince()).DefaultIfEmpty().Max();
        if (last == 0) return null;
        var forgettable = table.Forgettable(
            (now - reaping.ConfirmedFor).ToUnixTimeMilliseconds(), each => peers.Replication.Holds(each, now, reaping.ConfirmedFor));
        var isForgotten = reports.Count == nodes.Count && last <= Math.Max(forgettable, table.ForgottenUpTo)
            && (await AskAsync(nodes, (ISweepGrain node) => node.SyncAsync([], last, null))).Count == nodes.Count;
        return isForgotten ? null : new RequestError(
            KvErrorCode.LinkRefused,
            $"The target has deleted many keys of the bucket. The copy begins {reaping.ConfirmedFor.TotalSeconds:0} s after all its nodes "
                + "have finished that.");
    }
}
