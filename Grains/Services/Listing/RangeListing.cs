using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Walks;
using OrleansKv.Listing;

namespace OrleansKv.Services.Listing;

/// <summary>
/// Lists the keys of one bucket, a key range at a time. Replicas answer from their indexes. Keys are read only where the indexes do not
/// tell whether there is a value: those that may have ended, and those of which replicas hold different versions.
/// </summary>
/// <remarks><paramref name="withValues"/>: whether the values are wanted as well.</remarks>
internal sealed class RangeListing(
    QuorumReader reader, ValueMerges merges, DataValues values, Registers registers, string bucket, BucketProperties properties,
    string prefix, bool withValues, DateTimeOffset deadline)
{
    /// <summary>So many values of data types are read at once.</summary>
    private const int ReadsAtOnce = 8;

    private static readonly Backoff Retry = Backoff.FromMilliseconds(50);

    /// <summary>Whether the values are of a data type: replicas hold cells of them, and name one of each.</summary>
    private readonly bool _isTyped = properties.Type is not null;
    private readonly string _held = properties.Type is null ? bucket : CellNames.BucketOf(bucket);

    /// <summary>A listing of all ranges covers all zones, so a local quorum becomes a majority of all home replicas.</summary>
    private NeededReplicas Needed => properties.R.Kind == QuorumKind.LocalQuorum && Keys is null
        ? new NeededReplicas(QuorumArithmetic.Majority(properties.N))
        : NeededReplicas.Of(properties.R, properties.N);

    /// <summary>Whether to list only the keys of which last-write-wins would discard a value.</summary>
    public bool OnlySiblings { get; init; }

    /// <summary>Shows large Redis collections as values; null where there are none.</summary>
    public CollectionPages? Pages { get; init; }

    /// <summary>Keys of one partition, in place of the prefix. They are listed in their own order, by the quorum of a read.</summary>
    public KeyInterval? Keys { get; init; }

    public async Task<Predicate<int>> FindEmptyRangesAsync() =>
        (await EmptyRanges.FindAsync(reader.Peers, _held, properties.N, Needed)).Contains;

    /// <summary>The next keys of a range that have values. It retries until the deadline while another attempt may succeed.</summary>
    public async Task<RangePage<ListedKey>> ListAsync(int range, string? after, int max)
    {
        var isSloppy = Keys is not null && properties.Consistency == Consistency.Eventual;
        for (var (pause, isSettled) = (Retry.First, false); ; pause = Retry.After(pause))
        {
            var replicas = new RangeReplicas(reader.Peers, range, properties.N, Needed, isSloppy, deadline);
            await (Keys is null
                ? replicas.ListNamesAsync(_held, prefix, after, max, isGrouped: _isTyped)
                : replicas.ListAsync(new(_held, "", null, max, replicas.RingVersion) { Keys = Keys.After(after) }));
            var error = replicas.Missed("Too few home replicas of a key range answered. The listing can go on later with the same token.");
            // A fallback with another ring has not said what it keeps. If a home replica has one, the range may have moved.
            // So the page is made without a replica that refused only if its ring cannot be learned.
            if (!await replicas.MayPassOverRefusalsAsync(pause))
                error ??= replicas.Failure("A replica has another ring. The listing can go on later with the same token.");
            if (error is null && replicas.MetIntents && !isSettled)
            {
                isSettled = true;
                continue;
            }

            if (error is null && await (_isTyped ? ReadDataAsync(replicas, max) : ReadAsync(replicas, max)) is { } page) return page;
            error ??= new RequestError(KvErrorCode.QuorumNotMet,
                "A replica did not say in time what it holds of keys that it had listed. The listing can go on later.");
            if (!await replicas.TryPauseForRetryAsync(pause)) return RangePage<ListedKey>.Failed(error);
        }
    }

    /// <summary>Indexes do not tell which keys have siblings, or an unfinished deletion or trim has taken, so those are read.</summary>
    private List<FoundName> NamesOf(RangeReplicas replicas, int max, out bool isLast) =>
    [
        .. replicas.MergeNames(max, out isLast, Keys?.Order()).Select(found =>
            reader.Peers.Deletions.FindUnfinished((_held, found.Name)) is not null || replicas.MayBeTrimmed(found.Name)
            ? new(found.Name, HasValue: false, IsSame: false)
            : OnlySiblings ? found with { HasValue = false }
            : found),
    ];

    /// <summary>Finds out which of the keys have values; null when a replica does not answer.</summary>
    private async Task<RangePage<ListedKey>?> ReadAsync(RangeReplicas replicas, int max)
    {
        var names = NamesOf(replicas, max, out var isLast);
        var sets = new Dictionary<string, VersionSet>(StringComparer.Ordinal);
        var (end, lost) = (names.Count, new HashSet<string>(StringComparer.Ordinal));
        // First one replica is read for the keys whose digests agree. Then all are read for the other keys, and for any it has lost.
        foreach (var isOne in (bool[])[true, false])
        {
            var unread = Enumerable.Range(0, end).Where(i => (!isOne || names[i].IsSame) && IsUnread(names[i])).ToList();
            if (await ReadAsync(replicas, [.. unread.Select(i => names[i].Name)], isOne, sets) is not { } read) return null;
            if (read < unread.Count) end = unread[read];
        }

        var unsure = names.Take(end).Where(name => !name.IsSame || IsUnread(name)).Select(static name => name.Name);
        if (properties.Consistency == Consistency.Linearizable
            && !await registers.TryReadEachAsync(bucket, unsure, properties.N, () => deadline, Take))
            return null;

        // A listed key that no replica returned is damaged, or has been reaped since. A quorum read tells which.
        for (var i = 0; i < end; i++)
        {
            var name = names[i];
            if (!IsUnread(name)) continue;
            var (error, set) = lost.Contains(name.Name)
                ? (RequestError.Lost, null)
                : await reader.ReadAsync(new DataTarget((bucket, name.Name), properties, IsSloppy: true, deadline));
            if (error is null) sets[name.Name] = set!;
            else if (!error.IsLost) return null;
            else if (!withValues) names[i] = name with { HasValue = true };
            else if (i > 0) end = i;
            else return new([new ListedKey(name.Name, [])], name.Name, IsLast: false, error);
        }

        for (var (i, bytes) = (0, 0L); withValues && Pages is not null && i < end; i++)
        {
            if (sets[names[i].Name].Siblings is not [var version, ..] || !PageNames.IsHead(version.Content)) continue;
            var (error, content) = await Pages.ShowAsync((bucket, names[i].Name), version.Content);
            if (error is not null) return null;
            sets[names[i].Name] = VersionSet.Empty with { Siblings = [version with { Content = content }] };
            if ((bytes += content.Value.Length) >= RangeReplicas.MaxBytes) end = i + 1;
        }

        var (keys, now) = (new List<ListedKey>(end), reader.Peers.Time.GetUtcNow());
        foreach (var name in names.Take(end))
        {
            if (!withValues && name.HasValue)
            {
                keys.Add(new ListedKey(name.Name, []));
            }
            else if (VersionSets.Reduce(sets[name.Name], properties.Conflict).Live(now) is { IsEmpty: false } live)
            {
                if (OnlySiblings && VersionSets.Reduce(sets[name.Name], ConflictPolicy.LastWriteWins).Live(now).Length == live.Length)
                    continue;
                if (properties.Conflict == ConflictPolicy.Merge) live = merges.Show(live);
                keys.Add(new ListedKey(name.Name, withValues ? [.. live.Select(static version => version.Content)] : []));
            }
        }

        return new(keys, end == 0 ? null : names[end - 1].Name, isLast && end == names.Count);

        bool IsUnread(FoundName name) => (withValues || !name.HasValue) && !sets.ContainsKey(name.Name);

        void Take(string key, RegisterAnswer read)
        {
            if (read.Kind == AnswerKind.Lost) lost.Add(key);
            else sets[key] = VersionSet.Empty with { Siblings = read.Content is null ? [] : [RegisterRecords.VersionOf(read)] };
        }
    }

    /// <summary>
    /// Finds out which values of a data type are there; null when a replica does not answer. Where all replicas name the same cell, and
    /// hold the same of it, the value is there. Else it is read.
    /// </summary>
    private async Task<RangePage<ListedKey>?> ReadDataAsync(RangeReplicas replicas, int max)
    {
        // The key of a typed value never has a NUL, so such a prefix matches nothing.
        if (prefix.Contains(CellNames.End)) return RangePage<ListedKey>.Empty;
        var found = NamesOf(replicas, int.MaxValue, out var isLast)
            .GroupBy(static cell => CellNames.ValueOf(cell.Name).ToString()).ToList();
        if (await FindThereAsync(replicas, found) is not { } there) return null;
        var (keys, upTo, bytes, done) = (new List<ListedKey>(), (string?)null, 0L, 0);
        foreach (var some in found.Chunk(ReadsAtOnce))
        {
            var listed = await Task.WhenAll(some.Select(cells => ListDataAsync(cells.Key, there.Contains(cells.Key))));
            foreach (var (value, (error, key)) in some.Zip(listed))
            {
                // The next page begins with it, and tells of the failure if it is still there.
                if (error is not null && upTo is not null) return new(keys, upTo, IsLast: false);
                if (error?.IsOfValue() == true) return new([new ListedKey(value.Key, [])], value.Key, IsLast: false, error);
                if (error is not null) return RangePage<ListedKey>.Failed(error);

                if (key is not null) keys.Add(key);
                bytes += key?.ValueBytes() ?? 0;
                (upTo, done) = (value.Key, done + 1);
            }

            if (keys.Count >= max || bytes >= RangeReplicas.MaxBytes) break;
        }

        return new(keys, upTo, isLast && done == found.Count);
    }

    /// <summary>
    /// For a listing of names, the values that certainly exist: the replicas agree on a cell that has one version and no expiry. Siblings
    /// prove nothing, because they may cancel each other when they are merged.
    /// </summary>
    private async Task<HashSet<string>?> FindThereAsync(RangeReplicas replicas, List<IGrouping<string, FoundName>> found)
    {
        if (withValues) return [];
        var cells = found.Where(static cells => cells.All(static cell => cell.HasValue)).Select(static cells => cells.First().Name);
        var sets = new Dictionary<string, VersionSet>(StringComparer.Ordinal);
        if (await ReadAsync(replicas, [.. cells], isOne: true, sets) is null) return null;
        return sets.Where(static held => held.Value.Siblings.Length == 1).Select(static held => CellNames.ValueOf(held.Key).ToString())
            .ToHashSet(StringComparer.Ordinal);
    }

    /// <summary>A value of a data type; no key where there is none.</summary>
    private async Task<(RequestError? Error, ListedKey? Key)> ListDataAsync(string name, bool isThere)
    {
        if (isThere) return (null, new ListedKey(name, []));
        var target = new DataTarget(new ObjectKey(bucket, name), properties, IsSloppy: true, deadline);
        var (error, value) = await values.ReadAsync(target);
        // A value that is damaged or too large still exists.
        if (error is not null) return !withValues && error.IsOfValue() ? (null, new ListedKey(name, [])) : (error, null);
        if (value is null) return (null, null);
        return (null, new ListedKey(name, withValues ? [DataValues.ContentOf(value)] : []));
    }

    /// <summary>Reads keys: all of them, or as many as a page may have values of; null when a replica does not answer.</summary>
    private async Task<int?> ReadAsync(RangeReplicas replicas, ImmutableArray<string> keys, bool isOne, Dictionary<string, VersionSet> sets)
    {
        var read = 0;
        while (read < keys.Length)
        {
            if (await replicas.ReadAsync(_held, keys[read..], isOne, withValues, sets) is not { } more) return null;
            read += more;
            if (withValues) break;
        }

        return read;
    }
}
