using OrleansKv.Replication;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Replication;

/// <summary>
/// Compares the next part of a linked bucket with the target, and repairs it on request. It keeps nothing between requests. A key differs
/// only if neither side has changed it while the links delivered all that they had.
/// </summary>
internal sealed class LinkVerifier(
    TimeProvider time, CurrentRing ring, ReplicationTable table, ReplicationSync sync, LinkedBuckets buckets, BucketDigests digests,
    LinkChannel channel, LinkRepair repair)
{
    /// <summary>These bound the memory and the time of a request. A repair must also send the values.</summary>
    private const int MaxSuspects = 16_384, MaxRepairs = 4_096;

    private static readonly TimeSpan ScanTime = TimeSpan.FromSeconds(5), Patience = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);

    private DateTimeOffset Now => time.GetUtcNow();

    public async Task<LinkReply> RunAsync(LinkRequest request)
    {
        if ((await sync.RunAsync()).Error is { } error) return new(error);
        if (table.Links.FirstOrDefault(each => each.Name == request.Name) is not { } link) return new(LinkRules.NotFound);
        if (request.Buckets is not [var bucket] || table.CheckpointOf(link.Id, bucket) is not { } at)
            return new(RequestRules.Invalid("bucket must name a bucket of the link."));
        var (from, ranges) = (request.After is null ? null : SlicePlace.Read(request.After), ring.Snapshot.KeyRanges);
        if (request.After is not null && from?.Fits(ranges) != true)
            return new(RequestRules.Invalid("after must be the token 'next' of the page before."));
        try
        {
            from ??= SlicePlace.Start(Math.Max(ranges, (await channel.AskAsync(link, bucket)).Report!.KeyRanges));
            return new(null) { Page = await VerifyAsync(link, at, from, request) ?? new() { IsBehind = true, Next = from.Write() } };
        }
        catch (LinkFailedException exception)
        {
            return new(new RequestError(KvErrorCode.QuorumNotMet, exception.Message));
        }
    }

    /// <summary>Null if a link must catch up first, as in the methods below.</summary>
    private async Task<VerifiedPage?> VerifyAsync(ClusterLink link, Checkpoint at, SlicePlace from, LinkRequest request)
    {
        var repairs = (request.Repairs || request.Overwrites) && table.IsAlive(at, Now) && LinkRules.HoldOf(link, at) != LinkStates.Differs;
        var (compared, suspects, next) = await ScanAsync(link, at.Bucket, from, repairs ? MaxRepairs : MaxSuspects);
        if (await ConfirmAsync(link, at.Bucket, suspects) is not var (found, changing)) return null;
        var properties = await buckets.FindAsync(at.Bucket);
        var left = repairs && found.Count > 0 ? await RepairAsync(link, at, found, properties, request.Overwrites) : found;
        // A paused link does not catch up.
        if (link.IsPaused) left ??= found;
        if (left is null) return null;
        var names = left.Select(each => properties.Type is null ? each.Key : CellNames.ValueOf(each.Key).ToString());
        return new VerifiedPage
        {
            Compared = compared,
            Missing = left.Count(static each => each.Target.Value == 0),
            Extra = left.Count(static each => each.Source.Value == 0),
            Different = left.Count(static each => each.Source.Value != 0 && each.Target.Value != 0),
            Repaired = found.Count - left.Count,
            Changing = changing,
            Examples = [.. names.Distinct().Take(VerifiedPage.MaxExamples)],
            Next = next?.Write(),
        };
    }

    private async Task<(long Compared, List<KeyPair> Suspects, SlicePlace? Next)> ScanAsync(
        ClusterLink link, string bucket, SlicePlace? place, int maxSuspects)
    {
        var (compared, suspects, end) = (0L, new List<KeyPair>(), Now + ScanTime);
        while (place is not null && suspects.Count < maxSuspects && Now < end)
        {
            var at = Now + DigestRules.ExpiryMargin;
            var own = await digests.ListAsync(bucket, place, upTo: null, BucketDigests.PageKeys, at);
            var query = new DigestQuery(at) { From = place, UpTo = own.UpTo, Sum = DigestRules.SumOf(own.Keys) };
            var other = (await channel.AskAsync(link, bucket, query)).Report!.Digests ?? own;
            foreach (var pair in DigestRules.Pair(own, other))
            {
                if (pair.Differs) suspects.Add(pair);
                if (pair.Differs || pair.Source.Value != 0) compared++;
            }

            place = place.Past(other);
        }

        return (compared, suspects, place);
    }

    /// <summary>Returns the keys that still differ. A merge comes first, because it discards nothing.</summary>
    private async Task<List<KeyPair>?> RepairAsync(
        ClusterLink link, Checkpoint at, List<KeyPair> found, BucketProperties properties, bool overwrites)
    {
        var (keys, merges) = (found.ConvertAll(static each => each.Key), properties.Consistency != Consistency.Linearizable);
        if (!await repair.ResendAsync(link, at, keys)) return null;
        var left = await ReadAgainAsync(link, at.Bucket, found);
        if (merges && !overwrites)
        {
            foreach (var some in left.Select(static each => each.Key).Chunk(BucketDigests.PageKeys))
                await channel.AskAsync(link, at.Bucket, new(Now) { Keys = some }, BatchKind.SendBack);
            left = await ReadAgainAsync(link, at.Bucket, left);
        }

        if (await ConfirmAsync(link, at.Bucket, left) is not var (lasting, _)) return null;
        var replaced = lasting.FindAll(each => overwrites || (merges && each.Target.Value == 0));
        if (replaced.Count == 0) return lasting;
        if (!await repair.OverwriteAsync(link, at, replaced)) return null;
        return (await ConfirmAsync(link, at.Bucket, await ReadAgainAsync(link, at.Bucket, lasting)))?.Lasting;
    }

    private async Task<(List<KeyPair> Lasting, int Changing)?> ConfirmAsync(ClusterLink link, string bucket, List<KeyPair> suspects)
    {
        if (suspects.Count > 0 && !await AwaitLinksAsync(link, bucket)) return null;
        var again = await ReadAgainAsync(link, bucket, suspects);
        var lasting = again.Intersect(suspects).ToList();
        return (lasting, again.Count - lasting.Count);
    }

    /// <summary>Those of the keys that differ now.</summary>
    private async Task<List<KeyPair>> ReadAgainAsync(ClusterLink link, string bucket, List<KeyPair> pairs)
    {
        var again = new List<KeyPair>();
        while (again.Count < pairs.Count)
        {
            var keys = pairs.Skip(again.Count).Take(BucketDigests.PageKeys).Select(static each => each.Key);
            var query = new DigestQuery(Now + DigestRules.ExpiryMargin) { Keys = [.. keys] };
            again.AddRange(await digests.PairAsync(bucket, (await channel.AskAsync(link, bucket, query)).Report!.Digests!.Keys, query.At));
        }

        return again.FindAll(static each => each.Differs);
    }

    /// <summary>
    /// Waits until the working links of both sides have delivered all earlier writes. That takes two checkpoints, because the first may be
    /// from a read that began earlier.
    /// </summary>
    private async Task<bool> AwaitLinksAsync(ClusterLink link, string bucket)
    {
        await sync.AskForChecksAsync();
        var (own, other, end) = (Now, (await channel.AskAsync(link, bucket)).Clock, Now + Patience);
        for (var passed = 0; Now < end; await Task.Delay(Poll, time))
        {
            var received = (await channel.AskAsync(link, bucket)).Report!.SentUpTo;
            var sent = table.CheckpointOf(link.Id, bucket) is { } at && table.IsWorking(at, Now) ? at.UpTo : (DateTimeOffset?)null;
            if (sent <= own || received <= other) continue;
            if (++passed == 2) return true;
            (own, other) = (sent ?? own, received ?? other);
        }

        return false;
    }
}
