namespace OrleansKv.Services.Changes;

/// <summary>Where the latest page for a query has ended, and whether that had more.</summary>
internal sealed record Frontier(FeedCursor Cursor, bool More);

/// <summary>
/// Brings watchers to one cursor, so that they share their pages. On a busy bucket, two pages that are made at different moments never end
/// at the same positions. So a watcher that is behind another with its query ends its page at that one's cursor, the frontier. Used in the
/// turns of the journal grain.
/// </summary>
internal sealed class FeedFrontiers(TimeProvider time)
{
    /// <summary>After this time, nobody may be at a frontier any more. It also bounds the memory.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(string Bucket, string Prefix, int Limit, FeedDetail Detail), Frontier> _frontiers = [];
    private long _clearedAt;

    /// <summary>Null unless the cursor is behind the frontier.</summary>
    public Frontier? Ahead(FeedQuery query, FeedCursor cursor)
    {
        if (time.GetElapsedTime(_clearedAt) >= KeptFor)
        {
            _frontiers.Clear();
            _clearedAt = time.GetTimestamp();
        }

        var frontier = cursor.MayBeShared ? _frontiers.GetValueOrDefault(KeyOf(query)) : null;
        return frontier is not null && cursor.IsBehind(frontier.Cursor) ? frontier : null;
    }

    /// <summary>Takes the end of a page that a watcher is given.</summary>
    public void Note(FeedQuery query, Frontier end)
    {
        if (Ahead(query, end.Cursor) is null && end.Cursor.MayBeShared) _frontiers[KeyOf(query)] = end;
    }

    private static (string, string, int, FeedDetail) KeyOf(FeedQuery query) => (query.Bucket, query.Prefix, query.Limit, query.Detail);
}
