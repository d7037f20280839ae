namespace OrleansKv.Services.Changes;

/// <summary>
/// Brings watchers to one cursor, so that they share their pages. On a busy bucket, two pages that are made at different moments never end
/// at the same positions. So a watcher that is behind another with its query ends its page at that one's cursor, the frontier. Used in the
/// turns of the journal grain.
/// </summary>
internal sealed class FeedFrontiers(TimeProvider time)
{
    /// <summary>After this time, nobody may be at a frontier any more. It also bounds the memory.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(string Bucket, string Prefix, int Limit, FeedDetail Detail), FeedCursor> _frontiers = [];
    private long _clearedAt;

    /// <summary>Null unless the cursor is behind the frontier.</summary>
    public FeedCursor? Ahead(FeedQuery query, FeedCursor cursor)
    {
        if (time.GetElapsedTime(_clearedAt) >= KeptFor)
        {
            _frontiers.Clear();
            _clearedAt = time.GetTimestamp();
        }

        return cursor.MayBeShared && _frontiers.TryGetValue(KeyOf(query), out var frontier) && cursor.IsBehind(frontier) ? frontier : null;
    }

    /// <summary>Takes the cursor that a watcher is given.</summary>
    public void Note(FeedQuery query, FeedCursor cursor)
    {
        if (Ahead(query, cursor) is null && cursor.MayBeShared) _frontiers[KeyOf(query)] = cursor;
    }

    private static (string, string, int, FeedDetail) KeyOf(FeedQuery query) => (query.Bucket, query.Prefix, query.Limit, query.Detail);
}
