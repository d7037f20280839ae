using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using OrleansKv.Access;
using OrleansKv.Admission.Load;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Walks;
using OrleansKv.Listing;
using OrleansKv.Pinning;
using OrleansKv.Services.Access;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Services.Listing;

/// <summary>
/// Lists on the silo that took the request. Not reentrant: a node makes as many pages at once as there may be activations, and the others
/// wait. Each page is made at a pace that leaves other clients what they need.
/// </summary>
[StatelessWorker(MaxPagesAtOnce), GrainDirectory(PinnedPlacement.Directory), KeepAlive]
internal sealed class ClusterListingGrain(IServiceProvider services) : Grain, IClusterListingGrain
{
    private const int MaxPagesAtOnce = 4;

    /// <summary>The most by which other clients slow listings down.</summary>
    private const double MaxSlowdown = 16;

    /// <summary>Where a bucket has few keys, so many key ranges are asked at once.</summary>
    private const int MaxRangesAtOnce = 8;

    /// <summary>Nodes are asked for so many names of buckets, however few the client wants: it may not see most of them.</summary>
    private const int MostNames = ListLimits.MaxPage;

    /// <summary>A page that took longer has waited for a replica, and earns no longer rest.</summary>
    private static readonly TimeSpan LongestPage = TimeSpan.FromMilliseconds(50);

    private static readonly PageMerge<string> BucketNames = new(static name => name, static (_, _) => true);

    private readonly Peers _peers = services.GetRequiredService<Peers>();
    private readonly QuorumReader _reader = services.GetRequiredService<QuorumReader>();
    private readonly ValueMerges _merges = services.GetRequiredService<ValueMerges>();
    private readonly BucketLookup _buckets = services.GetRequiredService<BucketLookup>();
    private readonly Registers _registers = services.GetRequiredService<Registers>();
    private readonly CollectionPages _pages = services.GetRequiredService<CollectionPages>();
    private readonly DataValues _values = services.GetRequiredService<DataValues>();
    private readonly ForegroundLatency _foreground = services.GetRequiredService<ForegroundLatency>();

    /// <summary>Completes when the pause after the last page is over. That page is returned without waiting for it.</summary>
    private Task _next = Task.CompletedTask;

    /// <inheritdoc/>
    public async ValueTask<NamePage> ListBucketsAsync(string? after, int? limit, AccessKey? caller, CancellationToken cancellationToken)
    {
        Caller.Key = caller;
        var page = await MakePageAsync(after, limit ?? ListLimits.DefaultPage, cancellationToken);
        ListMetrics.Listed("buckets", page.Names.Length, page.Error is not null);
        return page;
    }

    /// <inheritdoc/>
    public async ValueTask<ValuePage> ListKeysAsync(KeyListRequest request, bool withValues, CancellationToken cancellationToken)
    {
        await _next.WaitAsync(cancellationToken);
        var began = _peers.Time.GetTimestamp();
        var page = await MakePageAsync(request, withValues, cancellationToken);
        ListMetrics.Listed(withValues ? "values" : "keys", page.Keys.Length, page.Error is not null);
        var worked = TimeSpan.FromTicks(Math.Min(_peers.Time.GetElapsedTime(began).Ticks, LongestPage.Ticks));
        _next = Task.Delay((worked / _foreground.BackgroundShare(MaxSlowdown)) - worked, _peers.Time, CancellationToken.None);
        return page;
    }

    private async Task<ValuePage> MakePageAsync(KeyListRequest request, bool withValues, CancellationToken cancellationToken)
    {
        var (prefix, limit) = (request.Prefix ?? "", request.Limit ?? ListLimits.DefaultPage);
        var ranges = _peers.Replicas.Ring.KeyRanges;
        var refusal = RequestRules.CheckBucket(request.Bucket) ?? RequestRules.CheckLength(prefix, "prefix")
            ?? RequestRules.CheckLimit(limit);
        if (refusal is not null) return new(refusal, [], null);
        if (ListToken.Read(request.After, request.Bucket, prefix, ranges) is not { } start) return new(ListToken.Unknown, [], null);

        var began = _peers.Time.GetUtcNow();
        var deadline = began + _peers.Options.RequestTimeout;
        var bucket = await _buckets.FindTrustedAsync(request.Bucket, deadline);
        if (bucket.Error is { } error) return new(error, [], null);
        var listing = new RangeListing(
            _reader, _merges, _values, _registers, request.Bucket, bucket.Properties!, prefix, withValues, deadline)
        {
            Pages = _pages,
        };
        var walk = new RangeWalk<ListedKey>(ranges, listing.ListAsync, static listed => listed.Key)
        {
            Width = (1, MaxRangesAtOnce),
            EstimatesWidth = true,
            BytesOf = static listed => listed.ValueBytes(),
            EmptyRanges = (EmptyRanges.CostInRanges(_peers.Replicas.Ring.Ring.Members.Length), listing.FindEmptyRangesAsync),
        };
        // A bucket with few keys in many ranges takes several pages rather than one that comes too late.
        var (keys, next, failed) = await walk.RunAsync(
            new(start.Range, start.After), limit, () => _peers.Time.GetUtcNow() - began > _peers.Options.RequestTimeout / 4,
            cancellationToken);
        // A page that made progress succeeds. The next one reports the failure, if it persists.
        if (failed is null || keys.Count > 0 || next.Range > start.Range) return new(null, [.. keys], TokenAfter(next.After));
        // If one value alone has failed, the token lets the client continue behind it.
        return new(failed.Error, [.. failed.Keys], failed.UpTo is null ? null : TokenAfter(failed.UpTo));

        string? TokenAfter(string? name) => next.Range == ranges ? null : new ListToken(next.Range, name).Write(request.Bucket, prefix);
    }

    /// <summary>A page of the list of buckets. All nodes are asked: a bucket may have keys on any of them.</summary>
    private async Task<NamePage> MakePageAsync(string? after, int limit, CancellationToken cancellationToken)
    {
        if (RequestRules.CheckLimit(limit) is { } refusal) return new(refusal, [], null);
        if (ListToken.Read(after, BucketLookup.ReservedBucket, "", 1) is not { } start) return new(ListToken.Unknown, [], null);
        var from = start.After ?? "";
        var deadline = _peers.Time.GetUtcNow() + _peers.Options.RequestTimeout;
        if (await _buckets.CheckCatalogAsync(deadline) is { } doubt) return new(doubt, [], null);
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var (nodes, left) = (_peers.Ring.Snapshot.Nodes.ToList(), deadline - _peers.Time.GetUtcNow());
            var unasked = left > TimeSpan.Zero ? ReplicaStatus.Down : ReplicaStatus.TimedOut;
            var outcomes = nodes.ToDictionary(static node => node, node => new ReplicaOutcome(node, unasked, null));
            var leftOut = Missed(node => _peers.StandingOf(node) < Standing.Sick, []) is null ? Standing.Sick : Standing.Doubtful;
            var answers = await _peers.AskAllAsync(
                nodes.Where(node => left > TimeSpan.Zero && _peers.StandingOf(node) < leftOut),
                (INodeListGrain node) => node.ListBucketsAsync(from, MostNames), left,
                (node, why) => outcomes[node] =
                    new(node, why is TimeoutException ? ReplicaStatus.TimedOut : ReplicaStatus.Failed, why.Reason()))
                .WaitAsync(cancellationToken);
            foreach (var node in answers.Keys) outcomes[node] = new(node, ReplicaStatus.Ok, null);
            if (Missed(answers.ContainsKey, [.. outcomes.Values]) is { } error) return new(error, [], null);
            var pages = answers.Values.Select(static all => new SortedPage<string>(all, IsLast: all.Length < MostNames));
            var (merged, end) = BucketNames.Of([.. pages]);
            var names = merged.Keys.Where(Caller.MayList).Order(StringComparer.Ordinal).ToList();
            if (end is null && names.Count <= limit) return new(null, [.. names], null);
            // A token contains a name, so it must end at one that the caller may see.
            if (names.Count > 0)
            {
                names = names[..Math.Min(limit, names.Count)];
                return new(null, [.. names], new ListToken(0, names[^1]).Write(BucketLookup.ReservedBucket, ""));
            }

            from = end!;
        }
    }

    /// <summary>The error if some key range lacks answers from a majority of its home replicas; otherwise null.</summary>
    private RequestError? Missed(Func<string, bool> hasAnswered, ImmutableArray<ReplicaOutcome> outcomes)
    {
        var ring = _peers.Replicas.Ring;
        // The default n is enough: a bucket with another n is in the catalog, which every node has.
        foreach (var range in Enumerable.Range(0, ring.KeyRanges))
        {
            var homes = ring.LayoutOf(range).ReadList.Take(_buckets.Defaults.N).ToList();
            if (homes.Count(hasAnswered) is var got && got < QuorumArithmetic.Majority(homes.Count))
            {
                return new RequestError(
                    KvErrorCode.QuorumNotMet,
                    "Too few home replicas of a key range answered. The listing can go on later with the same token.",
                    QuorumArithmetic.Majority(homes.Count), got, outcomes);
            }
        }

        return null;
    }
}

/// <summary>The metrics of listings, on the one meter.</summary>
internal static class ListMetrics
{
    private static readonly KnownCounter Pages = Create("kv.list.pages", "{page}", "Pages of lists that a node was asked for");
    private static readonly KnownCounter Names = Create("kv.list.names", "{name}", "Names of buckets and keys that a node has listed");
    private static readonly KnownCounter Failures = Create("kv.list.failures", "{page}", "Pages of lists that were refused or failed");

    /// <summary>Notes how a page ended.</summary>
    public static void Listed(string kind, int names, bool hasFailed)
    {
        Pages.Add(1, kind);
        Names.Add(names, kind);
        if (hasFailed) Failures.Add(1, kind);
    }

    private static KnownCounter Create(string name, string unit, string what) =>
        new(KvMetrics.Meter, name, unit, $"{what}, by kind: buckets, keys, or values for keys with their values.", "kv.kind",
            "buckets", "keys", "values");
}
