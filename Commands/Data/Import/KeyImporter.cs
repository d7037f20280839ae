using System.Collections.Concurrent;
using OrleansKv.Client;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Primitives.Rules;
using OrleansKv.Versioning;

namespace OrleansKv.Commands.Data.Import;

/// <summary>
/// Brings single keys into a cluster, so that it has what the file says, and nothing is written where it has that already.
/// </summary>
/// <param name="client">The cluster.</param>
/// <param name="keepsExisting">Whether a key that has another value stays as it is.</param>
/// <param name="time">Decides what has expired, and how long the other values live.</param>
internal sealed class KeyImporter(IKvClient client, bool keepsExisting, ClusterTime time)
{
    private const string NulProblem = "The key has the character NUL, which HTTP cannot carry. A backup keeps it.";

    /// <summary>An expiry is sent as the time that is left, which is rounded up and takes its way. Such a difference is none.</summary>
    private static readonly TimeSpan SameExpiry = TimeSpan.FromMinutes(1);

    private static readonly KvCondition NeverHolds = KvCondition.Matches("0");
    private static readonly int DefaultSiblingBytes = new VersioningOptions().MaxSiblingBytes;

    private readonly DataImporter _data = new(client, keepsExisting, time);
    private readonly ConcurrentDictionary<string, bool> _isLinearizable = new(StringComparer.Ordinal);

    /// <summary>Whether the last keys were there already: then it is cheaper to read first. A guess, which may be out of date.</summary>
    private volatile bool _isReadFirst;

    public ClusterTime Time => time;

    /// <summary>The put that imports a new key, if one put is enough.</summary>
    public KvPut? CreationOf(Entry entry) =>
        entry.Values is [{ ContentType: not DataText.OperationMediaType } value]
        && !(value.Expires is { } end && end <= time.Now)
            ? new(
                (entry.Bucket, entry.Key), value.Bytes,
                new KvPutOptions { Condition = KvCondition.Absent, ContentType = value.ContentType, Ttl = TtlOf(value.Expires, time) })
            : null;

    /// <summary>Why no cluster would take an entry's bucket or key; null if both are valid.</summary>
    public static string? ProblemOf(Entry entry) =>
        entry.Key.Contains('\0') ? NulProblem : RequestRules.Check(new(entry.Bucket, entry.Key))?.Detail;

    /// <summary>Imports a key. It returns only once the cluster has acknowledged the write, or has shown that none is needed.</summary>
    /// <exception cref="KvException">The cluster refused it, or did not take it for minutes.</exception>
    public async Task<ImportOutcome> ImportAsync(Entry entry, bool isDoubtful, CancellationToken cancellationToken)
    {
        if (entry.IsProperties) return await BucketImporter.ImportAsync(client, entry, keepsExisting, cancellationToken);
        if (entry.Key.Contains('\0')) throw new KvException(KvCodes.InvalidArgument, NulProblem);
        if (entry is { IsLiteral: false, Values: [{ ContentType: DataText.OperationMediaType } operation] })
            return await _data.ImportAsync(entry.Bucket, entry.Key, operation, cancellationToken);
        var now = time.Now;
        if (entry.Values.Any(value => value.Expires <= now))
        {
            entry = entry with { Values = entry.Values.RemoveAll(value => value.Expires <= now) };
            if (entry.Values.IsEmpty) return ImportOutcome.Expired;
        }

        return await Patience.TryAsync(
            () => TryAsync(entry, isDoubtful, cancellationToken),
            // Of several values the first ones may be there.
            failure => isDoubtful |= !failure.IsCertainlyUndone || entry.Values.Length > 1,
            cancellationToken);
    }

    /// <param name="entry">The key.</param>
    /// <param name="isDoubtful">Whether an earlier try may have been made, in part or on too few replicas: then it is written again though
    /// it shows.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    private async Task<ImportOutcome> TryAsync(Entry entry, bool isDoubtful, CancellationToken cancellationToken)
    {
        if (!isDoubtful && !_isReadFirst && entry.Values.Length == 1
            && await TryWriteAsync(entry, 0, KvCondition.Absent, cancellationToken))
            return ImportOutcome.Written;
        var read = await Patience.WithinRateAsync(
            () => client.GetAsync(entry.Bucket, entry.Key, null, cancellationToken), cancellationToken);
        _isReadFirst = read.IsFound;
        // Where the file says nothing of an end, and the bucket neither, a value is to live for ever.
        if (read.Siblings.Any(static stored => stored.ExpiresAt is not null) && entry.Values.Any(static value => value.Expires is null)
            && (await Patience.WithinRateAsync(() => client.GetBucketAsync(entry.Bucket, cancellationToken), cancellationToken))
                .Ttl is null)
            entry = entry with { Values = [.. entry.Values.Select(static value => value with { Expires = value.Expires ?? EntryValue.Never })] };
        var isSame = IsSame(read.Siblings, entry.Values);
        if (isSame && !isDoubtful) return ImportOutcome.Unchanged;
        var isOthers = isDoubtful ? read.Siblings.Any(stored => !entry.Values.Any(value => IsSame(stored, value))) : read.IsFound;
        if (keepsExisting && isOthers) return ImportOutcome.Kept;
        // Only buckets of other kinds have contexts.
        if (read.Context is null && (keepsExisting || entry.Values.Length > 1) && await IsLinearizableAsync(entry, cancellationToken))
        {
            if (entry.Values.Length > 1)
                throw new KvException(KvCodes.InvalidArgument, "The key has siblings, but the bucket is linearizable. Keep one value.");
            // A client may have created the key since the read.
            var isWritten = isSame || await TryWriteAsync(entry, 0, KvCondition.Absent, cancellationToken);
            return isWritten ? ImportOutcome.Written : ImportOutcome.Kept;
        }

        if (entry.Values.Length == 1) await WriteAsync(entry, 0, new KvPutOptions { Context = read.Context }, cancellationToken);
        else await WriteSiblingsAsync(entry, read, cancellationToken);
        return ImportOutcome.Written;
    }

    private async Task<bool> IsLinearizableAsync(Entry entry, CancellationToken cancellationToken)
    {
        if (_isLinearizable.TryGetValue(entry.Bucket, out var known)) return known;
        var bucket = await Patience.WithinRateAsync(() => client.GetBucketAsync(entry.Bucket, cancellationToken), cancellationToken);
        return _isLinearizable[entry.Bucket] = bucket.Consistency == Consistency.Linearizable;
    }

    /// <summary>False when the condition does not hold.</summary>
    private async Task<bool> TryWriteAsync(Entry entry, int index, KvCondition condition, CancellationToken cancellationToken)
    {
        try
        {
            await WriteAsync(entry, index, new KvPutOptions { Condition = condition }, cancellationToken);
            return true;
        }
        catch (KvException exception) when (exception.Code == KvCodes.PreconditionFailed)
        {
            return false;
        }
    }

    /// <summary>Only the last write has the context, so the old values stay until all new ones are stored.</summary>
    private async Task WriteSiblingsAsync(Entry entry, KvGetResult old, CancellationToken cancellationToken)
    {
        // A dry run: the cluster checks size, media type and expiry before the condition.
        for (var i = 1; i < entry.Values.Length; i++) await TryWriteAsync(entry, i, NeverHolds, cancellationToken);
        // The limit on the bytes of siblings does not count the last one, so that must be the largest.
        if (entry.Length >= DefaultSiblingBytes)
            entry = entry with { Values = [.. entry.Values.OrderBy(static value => value.Bytes.Length)] };
        var (added, last) = (0, entry.Values.Length - 1);
        try
        {
            for (; added <= last; added++)
                await WriteAsync(entry, added, new KvPutOptions { Context = added == last ? old.Context : null }, cancellationToken);
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.TooManySiblings && added > 0)
        {
            if (await TryUndoAsync(entry, old, added, cancellationToken)) throw;
            throw new KvException(refusal.Code, $"{refusal.Message} It has its old values, and {added} of the file's.", refusal);
        }
    }

    /// <summary>Takes the added siblings back if one write can do that, and nobody else has written.</summary>
    private async Task<bool> TryUndoAsync(Entry entry, KvGetResult old, int added, CancellationToken cancellationToken)
    {
        var now = await Patience.TryAsync(() => client.GetAsync(entry.Bucket, entry.Key, null, cancellationToken), cancellationToken);
        ImmutableArray<EntryValue> values =
            [.. old.Siblings.Select(static value => new EntryValue(value.Bytes, value.ContentType, value.ExpiresAt ?? EntryValue.Never))];
        if (values.Length > 1 || !IsSame(now.Siblings, values.AddRange(entry.Values[..added]))) return false;
        await (values.IsEmpty
            ? Patience.TryAsync(
                () => client.DeleteAsync(entry.Bucket, entry.Key, new() { Context = now.Context }, cancellationToken), cancellationToken)
            : WriteAsync(entry with { Values = values }, 0, new KvPutOptions { Context = now.Context }, cancellationToken));
        return true;
    }

    private Task<KvWriteResult> WriteAsync(Entry entry, int index, KvPutOptions options, CancellationToken cancellationToken)
    {
        var value = entry.Values[index];
        return Patience.WithinRateAsync(
            () => client.PutAsync(
                entry.Bucket, entry.Key, value.Bytes, options with { ContentType = value.ContentType, Ttl = TtlOf(value.Expires, time) },
                cancellationToken),
            cancellationToken);
    }

    internal static TimeSpan? TtlOf(DateTimeOffset? expires, ClusterTime time)
    {
        if (expires is not { } end) return null;
        if (end == EntryValue.Never) return TimeSpan.Zero;
        var left = end - time.Now;
        return left < TimeSpan.FromSeconds(1) ? TimeSpan.FromSeconds(1) : left;
    }

    /// <summary>Whether a key has exactly these values, in whatever order.</summary>
    internal static bool IsSame(ImmutableArray<KvValue> stored, ImmutableArray<EntryValue> wanted)
    {
        if (stored.Length != wanted.Length) return false;
        var left = stored.ToList();
        foreach (var value in wanted)
        {
            var at = left.FindIndex(known => IsSame(known, value));
            if (at < 0) return false;
            left.RemoveAt(at);
        }

        return true;
    }

    private static bool IsSame(KvValue stored, EntryValue wanted) =>
        stored.Bytes.Span.SequenceEqual(wanted.Bytes.Span)
        && stored.ContentType == (wanted.ContentType ?? EntryValue.NoContentType)
        && (wanted.Expires is not { } expires || HasExpiry(stored, expires));

    internal static bool HasExpiry(KvValue stored, DateTimeOffset expires) =>
        stored.ExpiresAt is { } end ? expires != EntryValue.Never && (end - expires).Duration() <= SameExpiry : expires == EntryValue.Never;
}

/// <summary>Gives a bucket the properties that a file has.</summary>
internal static class BucketImporter
{
    /// <summary>Sets them. With <paramref name="keepsExisting"/>, a bucket that has keys keeps its own.</summary>
    /// <exception cref="KvException">They are not valid, would hide values, or were refused.</exception>
    public static async Task<ImportOutcome> ImportAsync(
        IKvClient client, Entry entry, bool keepsExisting, CancellationToken cancellationToken)
    {
        var stored = await Patience.TryAsync(() => client.GetBucketAsync(entry.Bucket, cancellationToken), cancellationToken);
        if (!BucketReader.TryRead(entry.Values[0].Bytes, out var change, out var problem))
            throw new KvException(KvCodes.InvalidArgument, problem);
        if (BucketChange.NamesOf(change.Cleared).FirstOrDefault() is { } empty)
            throw new KvException(KvCodes.InvalidArgument, $"{empty} must not be null.");
        var wanted = change.ApplyTo(stored, stored);
        if (wanted == stored) return ImportOutcome.Unchanged;
        // The cluster itself refuses to make a bucket with keys linearizable.
        var mayHide = stored.Conflict != wanted.Conflict
            && wanted is { Conflict: not ConflictPolicy.Siblings, Consistency: not Consistency.Linearizable };
        if ((keepsExisting || mayHide) && await Patience.TryAsync(HasKeysAsync, cancellationToken))
        {
            return keepsExisting ? ImportOutcome.Kept : throw new KvException(
                KvCodes.InvalidArgument,
                $"The bucket {entry.Bucket} has keys, and the file's conflict={EnumText.Of(wanted.Conflict)} could hide values. "
                + $"Import into a new bucket, or change this one with '{TypedCommand.Name} bucket' first.");
        }

        var inForce = await Patience.TryAsync(
            () => client.UpdateBucketAsync(entry.Bucket, found => change.ApplyTo(found, found), cancellationToken), cancellationToken);
        return inForce == stored ? ImportOutcome.Unchanged : ImportOutcome.Configured;

        async Task<bool> HasKeysAsync() =>
            await client.ListKeysAsync(entry.Bucket, new KvListOptions { PageSize = 1 }, cancellationToken).AnyAsync(cancellationToken);
    }
}
