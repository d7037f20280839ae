using OrleansKv.Coordination.Consensus;
using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Services.Replication;

/// <summary>
/// Sends the pages of large collections ahead of their heads. The target takes a head only with all its pages. So what this remembers of
/// the target only saves traffic, and is forgotten at any failure. Runs in the replicator grain's turns.
/// </summary>
internal sealed class LinkPages(CollectionPages pages, ILogger<ReplicatorGrain> logger)
{
    /// <summary>Beyond so many remembered pages, all are forgotten.</summary>
    private const int MaxRemembered = 2_000_000;

    private const int BatchBytes = 1 << 20;

    /// <summary>A head waits for no more pages of other keys than these, because the target keeps its own only for a while.</summary>
    private const int MaxPagesBetween = 1_024;

    private static readonly Dot AnyDot = new(new("$", 0), 1);

    private readonly Dictionary<(string Link, ObjectKey Key), HashSet<PageId>> _sent = [];
    private long _remembered;

    /// <summary>
    /// Leaves a head out whose pages were swept meanwhile. Its key has changed, so the feed brings it again, and fewer pages are new then.
    /// </summary>
    /// <param name="link">The link's id.</param>
    /// <param name="records">What is to be sent.</param>
    /// <param name="maySplit">Whether heads may be stored before the other records.</param>
    /// <param name="store">Sends pages or heads, and tells whether the target has stored them.</param>
    /// <returns>The records to send, and what to call once they are stored. Null if the target has refused pages.</returns>
    public async Task<(List<KeyVersions> Records, Action OnStored)?> SendAheadAsync(
        string link, List<KeyVersions> records, bool maySplit, Func<List<KeyVersions>, Task<bool>> store)
    {
        var (ready, heads) = (new List<KeyVersions>(records.Count), new List<(KeyVersions Record, HashSet<PageId> Pages)>());
        var between = 0;
        foreach (var record in records)
        {
            if (_sent.Remove((link, record.Key), out var known)) _remembered -= known.Count;
            if (PageNames.HeadIn(record.Set) is not { } head)
            {
                ready.Add(record);
                continue;
            }

            var used = await PageWalk.StoredPagesAsync(head, async id => await ReadAsync(record.Key, id));
            known ??= [];
            PageId[] wanted = [.. used?.Except(known) ?? []];
            if (maySplit && heads.Count > 0 && (between += wanted.Length) > MaxPagesBetween)
            {
                RememberHeads();
                if (!await store(heads.ConvertAll(static each => each.Record))) return null;
                (heads, between) = ([], 0);
            }

            if (!await SendAsync(record, wanted, known, store)) return null;
            if (used?.IsSubsetOf(known) == true)
            {
                ready.Add(record);
                heads.Add((record, used));
                continue;
            }

            logger.PagesNotSent(record.Key.Bucket);
            Remember(link, record.Key, known);
        }

        return (ready, RememberHeads);

        void RememberHeads() => heads.ForEach(head => Remember(link, head.Record.Key, head.Pages));
    }

    /// <summary>Adds those that it has sent to the known ones.</summary>
    private async Task<bool> SendAsync(
        KeyVersions head, PageId[] wanted, HashSet<PageId> known, Func<List<KeyVersions>, Task<bool>> store)
    {
        var (batch, bytes) = (new List<KeyVersions>(), 0L);
        foreach (var some in wanted.Chunk(PageWalk.AtOnce))
        {
            foreach (var (id, page) in some.Zip(await Task.WhenAll(some.Select(id => ReadAsync(head.Key, id)))))
            {
                if (page is null) continue;
                VersionedValue version = new(AnyDot, head.Set.Siblings[0].Written, PageNames.ContentOf(page));
                batch.Add(new(PageNames.KeyOf(head.Key, id), VersionSet.Empty with { Siblings = [version] }));
                known.Add(id);
                if ((bytes += page.Length) < BatchBytes) continue;
                if (!await store(batch)) return false;
                (batch, bytes) = ([], 0);
            }
        }

        return await store(batch);
    }

    private async Task<byte[]?> ReadAsync(ObjectKey key, PageId id)
    {
        var (error, page) = await pages.ReadAsync(key, id);
        return error is null ? page : throw new LinkFailedException(error.Detail);
    }

    private void Remember(string link, ObjectKey key, HashSet<PageId> known)
    {
        if ((_remembered += known.Count) > MaxRemembered + known.Count)
        {
            _sent.Clear();
            _remembered = known.Count;
        }

        if (known.Count > 0) _sent[(link, key)] = known;
    }
}
