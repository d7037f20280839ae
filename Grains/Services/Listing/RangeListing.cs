using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;
using OrleansKv.AntiEntropy;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Listing;

/// <summary>Some keys of a key range that have values.</summary>
/// <param name="Keys">The keys; without versions where only names are wanted. With an error that is about one value alone, its key.</param>
/// <param name="UpTo">The key up to which the range has been listed: a listed one, or one without a value; null when it has none. With an
/// error that is about one value alone, the key of that; else null.</param>
/// <param name="IsLast">True when the range has no more keys.</param>
/// <param name="Error">Why the range could not be listed; null when it was.</param>
internal sealed record RangePage(IReadOnlyList<ListedKey> Keys, string? UpTo, bool IsLast, RequestError? Error = null);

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

    /// <summary>A list is for all zones: where reads ask one zone only, it takes most of all home replicas.</summary>
    private NeededReplicas Needed => properties.R.Kind == QuorumKind.LocalQuorum
        ? new NeededReplicas(QuorumArithmetic.Majority(properties.N))
        : NeededReplicas.Of(properties.R, properties.N);

    /// <summary>Whether to list only the keys of which last-write-wins would discard a value.</summary>
    public bool OnlySiblings { get; init; }

    public Task<EmptyRanges> FindEmptyRangesAsync() => EmptyRanges.FindAsync(reader.Peers, _held, properties.N, Needed);

    /// <summary>Some keys of a range.</summary>
    /// <remarks><paramref name="after"/>: the key after which to begin; null: at the first.</remarks>
    public async Task<RangePage> ListAsync(int range, string? after, int max)
    {
        for (var pause = Retry.First; ; pause = Retry.After(pause))
        {
            var replicas = new RangeReplicas(reader.Peers, range, properties.N, Needed, isSloppy: false, deadline);
            var from = _isTyped && after is not null ? CellNames.EndOf(after) : after;
            var request = new HeldNamesRequest(_held, prefix, from, max, replicas.RingVersion, IsGrouped: _isTyped);
            await replicas.ListAsync(request, asksFallbacks: true);
            var error = replicas.Missed("Too few home replicas of a key range answered. The listing can go on later with the same token.");
            // A fallback with another ring has not said what it keeps. If a home replica has one, the range may have moved.
            // So the page is made without a replica that refused only if its ring cannot be learned.
            if (!await replicas.MayPassOverRefusalsAsync(pause))
                error ??= replicas.Failure("A replica has another ring. The listing can go on later with the same token.");
            if (error is null && await (_isTyped ? ReadDataAsync(replicas, max) : ReadAsync(replicas, max)) is { } page) return page;
            error ??= new RequestError(KvErrorCode.QuorumNotMet,
                "A replica did not say in time what it holds of keys that it had listed. The listing can go on later.");
            if (!await replicas.TryPauseForRetryAsync(pause)) return new RangePage([], null, false, error);
        }
    }

    /// <summary>Indexes do not tell which keys have siblings, or an unfinished deletion has taken, so those are read.</summary>
    private List<FoundName> NamesOf(RangeReplicas replicas, int max, out bool isLast) =>
    [
        .. NameMerge.Of(replicas.Answers.Select(static answer => answer.Names), max, out isLast).Select(found =>
            reader.Peers.Deletions.FindUnfinished((_held, found.Name)) is not null ? new(found.Name, HasValue: false, IsSame: false)
            : OnlySiblings ? found with { HasValue = false }
            : found),
    ];

    /// <summary>Finds out which of the keys have values; null when a replica does not answer.</summary>
    private async Task<RangePage?> ReadAsync(RangeReplicas replicas, int max)
    {
        var names = NamesOf(replicas, max, out var isLast);
        var sets = new Dictionary<string, VersionSet>(StringComparer.Ordinal);
        var (end, lost) = (names.Count, new HashSet<string>(StringComparer.Ordinal));
        // First, where all replicas hold the same, one of them is asked. Then all are: where they differ, and for what that one had lost.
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

        // A key that those who listed it no longer have is damaged there, or was forgotten since. An ordinary read tells which.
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
            else return new RangePage([new ListedKey(name.Name, [])], name.Name, IsLast: false, error);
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

        return new RangePage(keys, end == 0 ? null : names[end - 1].Name, isLast && end == names.Count);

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
    private async Task<RangePage?> ReadDataAsync(RangeReplicas replicas, int max)
    {
        // No key of such a value has a NUL: what begins with one is none.
        if (prefix.Contains(CellNames.End)) return new RangePage([], null, IsLast: true);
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
                if (error is not null && upTo is not null) return new RangePage(keys, upTo, IsLast: false);
                if (error?.IsOfValue() == true) return new RangePage([new ListedKey(value.Key, [])], value.Key, IsLast: false, error);
                if (error is not null) return new RangePage([], null, IsLast: false, error);

                if (key is not null) keys.Add(key);
                bytes += key?.ValueBytes() ?? 0;
                (upTo, done) = (value.Key, done + 1);
            }

            if (keys.Count >= max || bytes >= RangeReplicas.MaxBytes) break;
        }

        return new RangePage(keys, upTo, isLast && done == found.Count);
    }

    /// <summary>
    /// The values that are there for sure, where names are enough: all replicas hold the same of a cell, which is one version that does not
    /// end. Of several, which nobody has joined yet, nothing may be left.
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
        // What cannot be read is there.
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

/// <summary>
/// Where a listing goes on: after a key of a key range, or at the range's beginning. It names no node, so that it holds whatever becomes of
/// the ring.
/// </summary>
/// <param name="Range">The key range; 0 in the list of buckets.</param>
/// <param name="After">The last name before; null: at the beginning.</param>
internal readonly record struct ListToken(int Range, string? After)
{
    private const byte Format = 1;
    private const int Head = 1 + sizeof(uint) + sizeof(int);

    /// <summary>The token as clients get it, for one listing only: they cannot go on by it in another.</summary>
    public string Write(string bucket, string prefix)
    {
        var bytes = new byte[Head + (After is null ? 0 : Encoding.UTF8.GetByteCount(After))];
        bytes[0] = Format;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(1), CheckOf(bucket, prefix));
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(1 + sizeof(uint)), Range);
        if (After is not null) Encoding.UTF8.GetBytes(After, bytes.AsSpan(Head));
        return Base64Url.EncodeToString(bytes);
    }

    /// <summary>Reads a token; null for one that this listing has not given out.</summary>
    public static ListToken? Read(string? text, string bucket, string prefix, int ranges)
    {
        if (text is null) return new ListToken(0, null);
        try
        {
            var bytes = Base64Url.DecodeFromChars(text);
            if (bytes.Length < Head) return null;
            var token = new ListToken(
                BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(1 + sizeof(uint))),
                bytes.Length == Head ? null : RequestRules.StrictUtf8.GetString(bytes, Head, bytes.Length - Head));
            return token.Range >= 0 && token.Range < ranges && token.Write(bucket, prefix) == text ? token : null;
        }
        catch (Exception exception) when (exception is FormatException or DecoderFallbackException)
        {
            return null;
        }
    }

    private uint CheckOf(string bucket, string prefix) => (uint)KeyHash.Of(new ObjectKey(bucket, $"{prefix}\0{Range}\0{After}"));
}
