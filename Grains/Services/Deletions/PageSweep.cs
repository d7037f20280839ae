using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Deletions;

/// <summary>
/// Has each key with pages swept now and then. A proposer sweeps after its own writes, so this finds what is left by an expiry, a restart,
/// a restore or a change of roles. It goes by the store alone. Runs in the sweep grain's turns.
/// </summary>
internal sealed class PageSweep(Peers peers, NodeIndex index, Registers registers, ILogger<SweepGrain> logger)
{
    private const int OwnersAtOnce = 16;

    /// <summary>A pass is followed by a pause of so many times its length, and at least <see cref="Interval"/>.</summary>
    private const int Rest = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private readonly NamedJobs _jobs = new();

    /// <summary>By range, the checksum that its keys had at the last passes, and at how many.</summary>
    private readonly Dictionary<int, (ulong Checksum, int Passes)> _seen = [];
    private DateTimeOffset _next;

    public void BeginRound(CancellationToken stopping)
    {
        if (index.Current.HasHeads && peers.Time.GetUtcNow() >= _next)
            _ = _jobs.RunAsync("pages", () => PassAsync(stopping), logger.PagesNotSwept, stopping);
    }

    /// <summary>The next keys that have pages. One seek passes all pages of a key.</summary>
    private static List<ObjectKey> FindOwners(RangeScan scan, string bucket, string? after)
    {
        var owners = new List<ObjectKey>();
        while (owners.Count < OwnersAtOnce)
        {
            var pages = scan.AllNames(bucket, PartitionNames.PageMark, after).Where(static page => !page.Is(KeyTraits.Tombstone));
            if (pages.Select(static page => page.Key.Key).FirstOrDefault() is not { } name) break;
            owners.Add(PageNames.OwnerOf(new(bucket, name)));
            after = EndOf(owners[^1]);
        }

        return owners;
    }

    private static string EndOf(ObjectKey owner) => PageNames.PrefixOf(owner.Key) + new string('f', PartitionNames.PageIdLength);

    private async Task PassAsync(CancellationToken stopping)
    {
        var began = peers.Time.GetUtcNow();
        _next = began + Interval;
        foreach (var keys in index.Current.Ranges.Where(keys => keys.Heads > 0 && keys.Range < peers.Ring.Snapshot.KeyRanges).ToList())
        {
            var layout = peers.Ring.Snapshot.LayoutOf(keys.Range).ReadList;
            if (layout.FirstOrDefault(node => node == peers.Node || peers.IsReachable(node)) != peers.Node) continue;
            var buckets = keys.Buckets.Where(each => each.Totals.Heads > 0 && peers.Catalog.SeparatorOf(each.Name) is null).ToList();
            var checksum = buckets.Aggregate(0UL, static (sum, each) => sum ^ each.Totals.Checksum);
            var passes = _seen.GetValueOrDefault(keys.Range) is var seen && seen.Checksum == checksum ? seen.Passes + 1 : 1;
            _seen[keys.Range] = (checksum, passes);
            // A sweep may have failed without a trace, so an unchanged range is still looked at, ever more rarely.
            if (!int.IsPow2(passes)) continue;
            foreach (var bucket in buckets.TakeWhile(_ => !stopping.IsCancellationRequested)) await SweepAsync(keys, bucket.Name);
        }

        var ended = peers.Time.GetUtcNow();
        if (ended + (Rest * (ended - began)) is var rested && rested > _next) _next = rested;
    }

    private async Task SweepAsync(RangeKeys keys, string bucket)
    {
        if (peers.Catalog.Find(bucket)?.Properties is not { } properties) return;
        for (string? after = null; await keys.ScanAsync(scan => FindOwners(scan, bucket, after)) is [.., var last] owners;)
        {
            var deadline = peers.Time.GetUtcNow() + peers.Options.RequestTimeout;
            var results = await Task.WhenAll(
                owners.Select(owner => registers.RunAsync(owner, properties.N, new(RegisterAction.SweepPages), deadline)));
            // The others would wait for the same quorum.
            if (Array.Find(results, static result => result.Error is not null).Error is { } error)
            {
                logger.PagesNotSwept(error.Detail);
                return;
            }

            after = EndOf(last);
        }
    }
}
