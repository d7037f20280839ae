using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Walks;
using OrleansKv.Listing;

namespace OrleansKv.Services.Listing;

/// <summary>
/// Lists keys of one partition, in order. A linearizable bucket's proposer makes the page. In other buckets it is a page of the quorum walk
/// within one key range. For the turns of a grain.
/// </summary>
internal sealed class PartitionListing(
    Peers peers, RequestRunner runner, BucketLookup buckets, Registers registers, QuorumReader reader, ValueMerges merges,
    DataValues values)
{
    private const string NeedsPartition =
        "from, to, reverse and wait need a bucket with partitionBy, and a prefix that includes the partition and its separator.";

    private const string EntriesComeLate =
        "wait does not work in a read-only copy: its entries arrive in any order, so a reader would pass some. Read the source.";

    /// <summary>Whether the request is for one partition, or asks for what only a partition has.</summary>
    public async ValueTask<bool> TakesAsync(KeyListRequest request) =>
        request is not { From: null, To: null, Reverse: false }
        || (request.Prefix is [_, ..] && RequestRules.CheckBucket(request.Bucket) is null
            && (await buckets.FindTrustedAsync(request.Bucket, runner.DeadlineOf(null))).Properties is { } bucket
            && IsInPartition(request, bucket));

    /// <summary>By what the node knows now.</summary>
    public bool IsKnownAsPartition(KeyListRequest request) =>
        RequestRules.CheckBucket(request.Bucket) is null && IsInPartition(request, buckets.PropertiesOf(request.Bucket));

    public ValueTask<ValuePage> ListAsync(KeyListRequest request, bool withValues, CancellationToken cancellationToken) =>
        runner.MeasureAsync(
            KvOperation.Range, this, (request, withValues), 0, static (self, read) => self.ReadAsync(read.request, read.withValues),
            static (_, error) => new ValuePage(error, [], null), static page => page.Error, cancellationToken);

    /// <summary>A proposer that has been replaced hears of no more writes. So a wait is short, and its caller repeats it.</summary>
    public async Task<WaitResult> WaitAsync(WaitRequest request)
    {
        var (refusal, target, keys) = await PrepareAsync(request.Listing, waits: true);
        if (refusal is not null) return new(refusal);
        var wait = Math.Clamp(request.Wait.TotalMilliseconds, 0, 2 * peers.Options.ReplicaTimeout.TotalMilliseconds);
        var part = new PartitionPart(target.Bucket.PartitionBy!) { Keys = keys, Limit = 1, Wait = (long)wait };
        var (error, page) = await ReadPageAsync(target with { Deadline = target.Deadline.AddMilliseconds(wait) }, part);
        return new(error, page is not (null or { Rows.IsEmpty: true, UpTo: null }));
    }

    /// <summary>What a token is bound to. It fits no listing of all ranges, since a prefix has no such character.</summary>
    public static string ScopeOf(KeyListRequest request) => $"{request.Prefix}\uD800{request.Reverse}";

    private static bool IsInPartition(KeyListRequest request, BucketProperties bucket) =>
        bucket.PartitionBy is { } separator && request.Prefix?.Contains(separator, StringComparison.Ordinal) == true;

    private async ValueTask<(RequestError? Refusal, DataTarget Target, KeyInterval Keys)> PrepareAsync(
        KeyListRequest request, bool waits = false)
    {
        // A key and a NUL name the place just behind that key.
        var refusal = RequestRules.CheckLength(request.Prefix ?? "", "prefix")
            ?? RequestRules.CheckLength(request.From is [.. var key, '\0'] ? key : request.From ?? "", "key in 'from'")
            ?? RequestRules.CheckLength(request.To ?? "", "key in 'to'")
            ?? RequestRules.CheckLimit(request.Limit ?? ListLimits.DefaultPage);
        if (refusal is not null) return (refusal, null!, null!);
        (refusal, var target) = await runner.PrepareAsync(
            new(request.Bucket, RequestRunner.AnyKey), r: null, w: null, timeout: null, sloppy: null,
            kind: (name, bucket) => !IsInPartition(request, bucket) ? NeedsPartition
                : !waits ? null
                : bucket.Consistency != Consistency.Linearizable ? "wait needs a linearizable bucket."
                : peers.Replication.CopyOf(name)?.LinkId is not null ? EntriesComeLate
                : null);
        if (target is null) return (refusal, null!, null!);
        if (ListToken.Read(request.After, request.Bucket, ScopeOf(request), ranges: 1) is not { } token)
            return (ListToken.Unknown, null!, null!);
        var (prefix, separator) = (request.Prefix!, target.Bucket.PartitionBy!);
        var head = PartitionNames.HeadOf(prefix[..prefix.IndexOf(separator, StringComparison.Ordinal)], separator);
        var keys = KeyInterval.Of(prefix).Within(request.From, request.To) with { IsReverse = request.Reverse };
        return (null, target with { Key = new(request.Bucket, head) }, keys.After(token.After));
    }

    private async Task<ValuePage> ReadAsync(KeyListRequest request, bool withValues)
    {
        var (refusal, target, keys) = await PrepareAsync(request);
        if (refusal is not null) return new(refusal, [], null);
        peers.NoteRequest(target.Key, target.Bucket);
        var limit = request.Limit ?? ListLimits.DefaultPage;
        var page = await (target.IsLinearizable
            ? AskProposerAsync(target, keys, limit, withValues)
            : AskQuorumAsync(target, keys, limit, withValues));
        ListMetrics.Listed(withValues ? "values" : "keys", page.Keys.Count, page.Error is not null);
        var next = page.IsLast || page.UpTo is null ? null : new ListToken(0, page.UpTo).Write(request.Bucket, ScopeOf(request));
        return new(page.Error, [.. page.Keys], next);
    }

    private async Task<(RequestError? Error, RowPage? Page)> ReadPageAsync(DataTarget head, PartitionPart part)
    {
        var (error, answer, _) = await registers.RunAsync(head, new(RegisterAction.Page) { Partition = part });
        return (error, answer?.Page);
    }

    private async Task<RangePage<ListedKey>> AskProposerAsync(DataTarget head, KeyInterval keys, int limit, bool withValues)
    {
        var part = new PartitionPart(head.Bucket.PartitionBy!) { Keys = keys, Limit = limit };
        var (error, page) = await ReadPageAsync(head, withValues ? part with { Kind = PageKind.Values } : part);
        if (page is null) return RangePage<ListedKey>.Failed(error!);
        var listed = new List<ListedKey>(page.Rows.Length);
        foreach (var (key, content, _, _) in page.Rows)
        {
            // As in other listings, a lost value ends the page, and the next one tells of it.
            if (withValues && content is null)
                return listed is [.., var last] ? new(listed, last.Key, IsLast: false) : new([new(key, [])], key, false, RequestError.Lost);
            if (content is not null && !ValueChecksum.Verify(content))
                throw new InvalidDataException("A value did not match its checksum on arrival.");
            listed.Add(new(key, content is null ? [] : [content]));
        }

        return new(listed, page.UpTo, IsLast: page.UpTo is null);
    }

    /// <summary>Behind deleted keys it asks for ever more names, until the page is full or late.</summary>
    private async Task<RangePage<ListedKey>> AskQuorumAsync(DataTarget head, KeyInterval keys, int limit, bool withValues)
    {
        var listing = new RangeListing(reader, merges, values, registers, head.Key.Bucket, head.Bucket, "", withValues, head.Deadline)
        {
            Keys = keys,
        };
        var (range, began) = (head.RangeIn(peers.Ring.Snapshot), peers.Time.GetTimestamp());
        var (found, upTo) = (new List<ListedKey>(), (string?)null);
        for (var names = limit; ; names = Math.Max(limit, Math.Min(4 * names, ListLimits.DefaultPage)))
        {
            var page = await listing.ListAsync(range, upTo, names);
            // A page that made progress succeeds. The next one reports the failure, if it persists.
            if (page.Error is not null) return upTo is null ? page : new(found, upTo, IsLast: false);
            found.AddRange(page.Keys);
            if (found.Count > limit) return new(found[..limit], found[limit - 1].Key, IsLast: false);
            upTo = page.UpTo ?? upTo;
            if (page.IsLast || found.Count == limit || found.Sum(static listed => listed.ValueBytes()) >= RangeReplicas.MaxBytes / 2
                || (upTo is not null && peers.Time.GetElapsedTime(began) > peers.Options.ReplicaTimeout / 4))
                return new(found, upTo, page.IsLast);
        }
    }
}
