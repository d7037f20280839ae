using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;

namespace OrleansKv.Services.Changes;

/// <summary>Turns stored states into what a reader gets: live values, chosen registers and whole CRDTs.</summary>
internal sealed class ShownStates(
    Peers peers, QuorumReader reader, Registers registers, CollectionPages pages, ValueMerges merges, DataTypeOptions limits)
{
    private const int ReadsAtOnce = 16;

    /// <summary>Sets the keys' items, as of a time in Unix milliseconds, until the page is full or late.</summary>
    public async Task ShowAsync(FeedQuery query, List<KeyState> keys, long at)
    {
        var (began, bytes, isLate) = (peers.Time.GetTimestamp(), 0L, false);
        var values = keys.Where(static key => key.Outcome is KeyOutcome.Settled or KeyOutcome.Provisional)
            .GroupBy(key => query.NameOf(key.Key.Key));
        foreach (var some in values.Chunk(ReadsAtOnce))
        {
            var items = isLate || bytes >= query.MaxBytes ? null : await Task.WhenAll(some.Select(value => ShowAsync(query, value, at)));
            foreach (var (i, value) in some.Index())
            {
                foreach (var key in value)
                {
                    if (items is null || bytes >= query.MaxBytes) key.Outcome = KeyOutcome.Later;
                    else if (items[i] is { } item) key.Item = item;
                    else key.Outcome = key.Outcome == KeyOutcome.Provisional ? KeyOutcome.Unknown : KeyOutcome.Failed;
                }
                if (query.Detail != FeedDetail.Names) bytes += items?[i]?.Set.ValueBytes() ?? 0;
            }
            isLate = peers.Time.GetElapsedTime(began) > peers.Options.RequestTimeout / 4;
        }
    }

    /// <summary>Null if it cannot be read now.</summary>
    private async Task<FeedItem?> ShowAsync(FeedQuery query, IGrouping<string, KeyState> value, long at)
    {
        if (query.JoinsCells) return await ReadDataAsync(query, value, at);
        var (key, now) = (value.First(), DateTimeOffset.FromUnixTimeMilliseconds(at));
        if (query.Properties.Consistency == Consistency.Linearizable) return await ReadRegisterAsync(query, key, now);
        if (key.Set.IsNothing && key.Answers.Exists(static answer => answer.Held.Reply.Status == ReadStatus.Corrupt)
            && key.AtHome.All(static answer => answer.Held.Reply.Status == ReadStatus.Corrupt))
            return new FeedItem(value.Key, key.Set, RequestError.Lost);
        if (query.Detail == FeedDetail.Records) return new FeedItem(value.Key, key.Set);
        var live = key.Set.Live(now);
        if (query is { Detail: FeedDetail.Values, Properties.Conflict: ConflictPolicy.Merge } && !live.IsEmpty) live = merges.Show(live);
        return ItemOf(query, value.Key, live);
    }

    private static FeedItem ItemOf(FeedQuery query, string key, ImmutableArray<VersionedValue> versions)
    {
        var set = VersionSet.Empty with { Siblings = versions };
        return new FeedItem(key, query.Detail == FeedDetail.Names ? set.WithoutValues() : set);
    }

    private async Task<FeedItem?> ReadRegisterAsync(FeedQuery query, KeyState key, DateTimeOffset now)
    {
        RegisterAnswer? read;
        // Expiry and range tombstones take effect by consensus.
        if (key.IsChosen && RegisterRecords.ProposalOf(key.Set) is { } record && !record.Content.HasExpired(now)
            && (record.Content.IsTombstone || record.Written.UnixMilliseconds > peers.Deletions.CutoffOf(key.Key)))
            read = new RegisterAnswer(AnswerKind.Done, RegisterNotes.Read(record.Notes).Revision, 0, record.Content, record.Written);
        else
            read = (await registers.RunAsync(key.Key, query.Properties.N, RegisterOperation.Read, query.Deadline)).Answer;
        if (read is null) return null;
        if (read.Kind == AnswerKind.Lost) return new FeedItem(key.Key.Key, VersionSet.Empty, RequestError.Lost);
        if (query.Detail is not (FeedDetail.Records or FeedDetail.Names) && PageNames.IsHead(read.Content))
        {
            var (error, content) = await pages.ShowAsync(key.Key, read.Content!);
            if (error is not null) return null;
            read = read with { Content = content };
        }

        var version = RegisterRecords.VersionOf(read with { Content = read.Content ?? RegisterRecords.Nothing });
        return ItemOf(query, key.Key.Key, version.Content.IsLive(now) || query.Detail == FeedDetail.Records ? [version] : []);
    }

    private async Task<FeedItem?> ReadDataAsync(FeedQuery query, IGrouping<string, KeyState> cells, long at)
    {
        // One version that does not end is there for sure, as in a listing.
        if (query.Detail == FeedDetail.Names
            && cells.FirstOrDefault(static cell => cell.Set.Siblings.Length == 1 && !cell.Set.MayEnd()) is { } present)
            return ItemOf(query, cells.Key, present.Set.Siblings);
        var isSloppy = cells.Any(static cell => cell.Outcome == KeyOutcome.Provisional);
        var target = new DataTarget((query.Bucket, cells.Key), query.Properties with { R = QuorumSize.Quorum }, isSloppy, query.Deadline);
        var read = new CellRead(reader, target, limits.MaxBytes, new CellPages(peers, target, "", withContent: true) { At = at });
        var (error, shown) = await read.RunAsync();
        if (error is not null) return error.IsOfValue() ? new FeedItem(cells.Key, VersionSet.Empty, error) : null;
        if (ValueBuilder.Of(shown, "") is not { } data) return ItemOf(query, cells.Key, []);
        return ItemOf(query, cells.Key, [new(default, default, DataValues.ContentOf(data with { ExpiresAt = read.Lifetime.ExpiresAt }))]);
    }
}
