using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;

namespace OrleansKv.Changes;

/// <summary>Asks for a page of stored records.</summary>
/// <param name="Since">A cursor, or <see cref="ChangesRequest.Now"/>. With null, the feed begins with all records, tombstones too.</param>
/// <param name="MaxRecords">The most records.</param>
/// <param name="MaxBytes">The page ends with the record that reaches this size.</param>
/// <param name="Wait">How long to wait for a change if there is none.</param>
internal sealed record RecordsRequest(string? Since, int MaxRecords = 1_000, int MaxBytes = 1 << 20, TimeSpan Wait = default);

/// <summary>A page of stored records.</summary>
/// <param name="Error">Why there is no page; null if there is one.</param>
/// <param name="Records">Keys or cells with their versions; none if swept or reaped. A register has one, whose counter is its
/// revision.</param>
/// <param name="Next">The cursor after this page.</param>
/// <param name="More">Whether further changes are known already.</param>
/// <param name="Lag">The age of the oldest change that is left on the nodes that answered, or that of the first listing.</param>
/// <param name="IsComplete">Whether every node was read to its end, so that all commits from before the request are delivered.</param>
internal sealed record RecordPage(
    RequestError? Error, ImmutableArray<KeyVersions> Records, string? Next, bool More, TimeSpan Lag, bool IsComplete);

/// <summary>The feed as replication reads it.</summary>
internal sealed class RecordFeed(FeedReader reader, TimeProvider time)
{
    public async Task<RecordPage> ReadAsync(string bucket, RecordsRequest request, CancellationToken cancellationToken)
    {
        var query = new FeedQuery(bucket, "", request.MaxRecords, request.MaxBytes, FeedDetail.Records);
        var page = await reader.ReadAsync(query, request.Since, request.Wait, cancellationToken);
        var stored = page.HasCells ? CellNames.BucketOf(bucket) : bucket;
        var lag = TimeSpan.FromMicroseconds(Math.Max(0, (JournalEntry.NumberAt(time.GetUtcNow()) - page.Oldest) ?? 0));
        // A record that is damaged on all replicas must not pass for a swept one.
        var records = page.Items.Where(static item => item.Error is null).Select(item => new KeyVersions((stored, item.Key), item.Set));
        return new RecordPage(page.Error, [.. records], page.Next?.Write(bucket), page.More, lag, page.IsComplete);
    }
}
