using System.Runtime.InteropServices;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Reaping;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Reads and stores the pages of large collections from outside their proposers. Safe on any thread.</summary>
internal sealed class CollectionPages(Peers peers, Registers registers, BucketLookup buckets, PageCache cache)
{
    public static readonly RequestError Missing = RequestRules.Invalid(
        "The value is the head of a large Redis collection, and lacks some of its pages. Copy such a key with COPY, a backup or a link, "
        + "to a bucket without partitions in a cluster at feature level 3.").NotDone();

    public static readonly RequestError TooLarge =
        new(KvErrorCode.ValueTooLarge, "The key has a Redis collection that is larger than a value may be. Read it with Redis commands.");

    public static readonly RequestError Replaced =
        new RequestError(KvErrorCode.Overloaded, "A page of the collection is missing, or was removed during the request.").NotDone();

    private static readonly RegisterOperation Peek = new(RegisterAction.Peek);

    public PageCache Cache => cache;

    /// <summary>The keys of a partition would lie with their pages, but its trims and pages know nothing of those.</summary>
    public static bool AreAllowed(Peers peers, string bucket) =>
        peers.Level >= FeatureLevel.PeerProof && peers.Catalog.SeparatorOf(bucket) is null;

    /// <summary>Whether a node takes a restore. One that does not answer may do so.</summary>
    public static async Task<bool> IsRestoringAsync(Peers peers)
    {
        var nodes = peers.Ring.Snapshot.Nodes.Where(peers.IsReachable).ToList();
        var answers = await peers.AskAllAsync(nodes, static (IReapGrain node) => node.GetStatusAsync(), peers.Options.ReplicaTimeout);
        return answers.Count < nodes.Count || answers.Values.Any(static status => status.IsRestoring);
    }

    /// <summary>A page without bytes is not stored.</summary>
    public async Task<(RequestError? Error, byte[]? Page)> ReadAsync(ObjectKey owner, PageId id)
    {
        if (cache.Find(owner, id) is { } cached) return (null, cached);
        var key = PageNames.KeyOf(owner, id);
        var (error, answer, _) = await RunAsync(key, Peek);
        var page = PageNames.BytesOf(key, answer?.Content);
        if (page is not null) cache.Add(owner, id, page);
        return (error, page);
    }

    /// <summary>Gives a source the pages that it needs.</summary>
    public async Task<RequestError?> FetchAsync(ObjectKey owner, PageSource source)
    {
        foreach (var some in source.Needed.ToArray().Chunk(PageWalk.AtOnce).TakeWhile(_ => !source.IsFull))
        {
            foreach (var (id, (error, page)) in some.Zip(await Task.WhenAll(some.Select(id => ReadAsync(owner, id)))))
            {
                if (error is not null) return error.NotDone();
                source.Add(id, page);
            }
        }

        source.Needed.Clear();
        return null;
    }

    /// <summary>Stores pages ahead of their head, which must follow within a minute.</summary>
    public async Task<RequestError?> StoreAsync(ObjectKey owner, IEnumerable<KeyValuePair<PageId, byte[]>> pages)
    {
        foreach (var some in pages.Chunk(PageWalk.AtOnce))
        {
            var results = await Task.WhenAll(some.Select(page =>
                RunAsync(PageNames.KeyOf(owner, page.Key), new(RegisterAction.Put) { Content = PageNames.ContentOf(page.Value) })));
            if (Array.Find(results, static result => result.Error is not null).Error is { } error) return error.NotDone();
        }

        return null;
    }

    /// <summary>
    /// A value as readers other than Redis' get it. A large collection that fits the limit of a value has the form of a small one, and a
    /// larger one stays its head.
    /// </summary>
    public async ValueTask<(RequestError? Error, ValueContent Content)> ShowAsync(ObjectKey key, ValueContent content)
    {
        if (PageNames.HeadOf(content) is not { } head || head.LeastFlatSize > peers.Options.MaxValueBytes) return (null, content);
        var (source, type) = (cache.SourceOf(key), CollectionFormat.TypeOf(content.ContentType));
        while (true)
        {
            try
            {
                var flat = PagedCollection.Read(type, ImmutableCollectionsMarshal.AsArray(content.Value)!, source, new(0)).EncodeFlat();
                return (null, flat.Length > peers.Options.MaxValueBytes
                    ? content
                    : ValueChecksum.Create(ImmutableCollectionsMarshal.AsImmutableArray(flat), content.ContentType, content.ExpiresAt));
            }
            catch (PagesNeededException)
            {
                if (await FetchAsync(key, source) is { } error) return (error, content);
            }
            catch (CommandException)
            {
                return (source.HasAbsent ? Replaced : null, content);
            }
        }
    }

    private Task<RegisterResult> RunAsync(ObjectKey key, RegisterOperation operation) =>
        registers.RunAsync(key, buckets.PropertiesOf(key.Bucket).N, operation, peers.Time.GetUtcNow() + peers.Options.RequestTimeout);
}
