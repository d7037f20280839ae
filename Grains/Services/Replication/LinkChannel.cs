using System.Collections.Concurrent;
using OrleansKv.Replication;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Replication;

/// <summary>
/// Calls a link's target beside the bucket's sender, at any URL that works. Each method throws <see cref="LinkFailedException"/>.
/// </summary>
internal sealed class LinkChannel(NodeCatalog catalog, LinkedBuckets buckets, ILinkTransport transport, LinkPages pages)
{
    /// <summary>By link, the URL to try first.</summary>
    private readonly ConcurrentDictionary<string, int> _urls = new(StringComparer.Ordinal);

    public async Task<BatchReceipt> SendAsync(ClusterLink link, string bucket, LinkBatch batch)
    {
        // Most are of former links by now.
        if (_urls.Count > 4 * LinkRules.MaxLinks) _urls.Clear();
        var (urls, first, bytes) = (link.Target!.Urls, _urls.GetValueOrDefault(link.Id), batch.Write());
        for (var i = 0; ; i++)
        {
            try
            {
                return await transport.SendAsync(link.Target, urls[(first + i) % urls.Length], bucket, bytes, CancellationToken.None);
            }
            catch (LinkFailedException) when (i + 1 < urls.Length)
            {
                _urls[link.Id] = (first + i + 1) % urls.Length;
            }
        }
    }

    /// <summary>False if the target did not store them. With <paramref name="replaces"/>, see <see cref="LinkBatch.Replaces"/>.</summary>
    public async Task<bool> StoreAsync(ClusterLink link, Checkpoint at, List<KeyVersions> records, long[]? replaces = null)
    {
        if (records.Count == 0) return true;
        var bucket = catalog.FindWritten(at.Bucket) ?? throw new LinkFailedException("The bucket was dropped at the source.");
        if (await SendPagesAsync(link, at, records, maySplit: replaces is null) is not var (ready, onStored) || ready.Count < records.Count)
            return false;
        var receipt = await SendAsync(link, at.Bucket, buckets.DataOf(link, at, bucket).With(records) with { Replaces = replaces });
        if (!LinkRules.IsStored(at, receipt)) return false;
        onStored();
        return true;
    }

    /// <inheritdoc cref="LinkPages.SendAheadAsync"/>
    public Task<(List<KeyVersions> Records, Action OnStored)?> SendPagesAsync(
        ClusterLink link, Checkpoint at, List<KeyVersions> records, bool maySplit = true) =>
        pages.SendAheadAsync(link.Id, records, maySplit, some => StoreAsync(link, at, some));

    /// <summary>The receipt has a report, whose digests answer the query.</summary>
    public async Task<BatchReceipt> AskAsync(ClusterLink link, string bucket, DigestQuery? query = null, BatchKind kind = BatchKind.Digests)
    {
        var properties = await buckets.FindAsync(bucket);
        var receipt = await SendAsync(link, bucket, buckets.BatchOf(kind, link, bucket, properties) with { Query = query });
        if (receipt.Report is not { } report) throw new LinkFailedException(LinkRules.NeedsLevel);
        return KeySpace.IsKeyRangeCount(report.KeyRanges) && (kind != BatchKind.Digests || query?.IsAnsweredBy(report.Digests) != false)
            ? receipt
            : throw new LinkFailedException("The target's digests are not those that were asked for.");
    }
}
