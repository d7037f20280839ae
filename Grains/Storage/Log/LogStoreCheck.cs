using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Consensus;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.States;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

/// <summary>
/// Looks through a store that no process runs on: verifies every record of every segment and every index snapshot, and changes nothing. It takes the
/// directory's lock meanwhile, and needs as much memory as the node for its index, twice where there is a snapshot.
/// </summary>
public static class LogStoreCheck
{
    /// <summary>Checks a store.</summary>
    /// <exception cref="StoreUnusableException">There is no store, a process runs on it, or it is none that this program can read; the message says which.</exception>
    /// <exception cref="IOException">The directory cannot be read.</exception>
    public static async ValueTask<LogStoreReport> RunAsync(IStoreDirectory directory)
    {
        try
        {
            // Ahead of the lock, which would make a directory that is not there.
            if (!(await directory.ListAsync()).Any(static name => Segment.NumberOf(name) is not null))
                throw new StoreUnusableException($"There is no store in {directory.Name}: it has no segments.");
        }
        catch (DirectoryNotFoundException exception)
        {
            throw new StoreUnusableException($"There is no store in {directory.Name}: there is no such directory.", exception);
        }

        await using var directoryLock = await directory.LockAsync();
        var segments = await SegmentCatalog.OpenAsync(directory, node: null);
        try
        {
            return await CheckAsync(directory, [.. segments]);
        }
        finally
        {
            foreach (var segment in segments) await segment.File.DisposeAsync();
        }
    }

    private static async ValueTask<LogStoreReport> CheckAsync(IStoreDirectory directory, List<Segment> segments)
    {
        var header = segments.Find(static segment => segment.Header is not null)!.Header!;
        var log = new RecoveredLog(header.StoreId, cacheBytes: 0);
        var recovery = new LogRecovery(segments, log, NullLogger.Instance);
        await recovery.RunAsync();
        var snapshots = ImmutableArray.CreateBuilder<LogStoreSnapshotReport>();
        foreach (var number in await IndexSnapshots.ListAsync(directory))
            snapshots.Add(await CheckSnapshotAsync(directory, number, header, segments, log));
        var live = log.Usage.LiveBytes;
        var states = log.Indexes.Values.Where(static index => index.Range >= NodeStates.FirstRange).Sum(static index => (long)index.Count);
        var consensus = log.Indexes.Values.Sum(
            static index => index.Where(static _ => true).LongCount(static held => RegisterRecords.IsInternal(held.Key.Bucket)));
        return new LogStoreReport(
            Node: header.Node,
            Epoch: log.Epoch,
            Recovery: log.Recovery,
            Records: Enum.GetValues<RecordKind>().Where(static kind => kind != RecordKind.None)
                .ToImmutableSortedDictionary(static kind => kind.ToString().ToLowerInvariant(), recovery.Count, StringComparer.Ordinal),
            Keys: log.Recovery.Keys - states - consensus,
            States: states,
            LiveBytes: live,
            DeadBytes: recovery.RecordBytes - live,
            Damage: [.. recovery.Damage.OrderBy(static damage => damage.Segment, StringComparer.Ordinal).ThenBy(static damage => damage.Start)],
            Snapshots: snapshots.ToImmutable());
    }

    /// <summary>A snapshot is right when a start from it finds every key where a start from all segments does. Where segments are damaged, it may know more than they.</summary>
    private static async ValueTask<LogStoreSnapshotReport> CheckSnapshotAsync(
        IStoreDirectory directory, int number, SegmentHeader header, List<Segment> segments, RecoveredLog whole)
    {
        var log = new RecoveredLog(header.StoreId, cacheBytes: 0);
        var problem = await IndexSnapshots.TryReadAsync(directory, number, segments[^1].Number, header, log);
        if (problem is null && whole.Recovery is { DamagedExtents: 0, DamagedKeys: 0, MissingSegments: 0, IsCutShort: false } && whole.Damage.TrueForAll(static extent => extent.IsTorn))
        {
            await new LogRecovery(segments, log, NullLogger.Instance).RunAsync();
            var ranges = whole.Indexes.Keys.Union(log.Indexes.Keys);
            var different = ranges.Sum(range => CountDifferences(whole.IndexOf(range), log.IndexOf(range)));
            if (different > 0) problem = $"it has {different} keys otherwise than the segments";
        }

        await using var file = await directory.OpenAsync(SnapshotHeader.NameOf(number));
        return new LogStoreSnapshotReport(SnapshotHeader.NameOf(number), file.Length, problem);
    }

    /// <summary>How many keys have their newest record elsewhere in one than in the other, or are only in one of both.</summary>
    private static long CountDifferences(RangeIndex one, RangeIndex other)
    {
        var (keys, others) = (one.Where(static _ => true), other.Where(static _ => true));
        return Math.Max(keys.Count, others.Count) - keys.Intersect(others).Count();
    }
}

/// <summary>What a check of a log store found. Bytes are those of whole records, heads included.</summary>
/// <param name="Node">The node whose store it is.</param>
/// <param name="Epoch">The last epoch that the log knows.</param>
/// <param name="Recovery">What a start would find that reads all segments.</param>
/// <param name="Records">Whole records, by what they say: set, epoch, damage, closed, removed.</param>
/// <param name="Keys">Keys, damaged ones included. The internal records of linearizable buckets do not count.</param>
/// <param name="States">States of grains, cleared and damaged ones included.</param>
/// <param name="LiveBytes">Bytes of the newest record of each key and state.</param>
/// <param name="DeadBytes">Bytes of all other records.</param>
/// <param name="Damage">Damaged stretches, in the order of the log.</param>
/// <param name="Snapshots">The index snapshots, the newest first.</param>
public sealed record LogStoreReport(
    string Node, ulong Epoch, LogStoreRecovery Recovery, ImmutableSortedDictionary<string, long> Records, long Keys, long States,
    long LiveBytes, long DeadBytes, ImmutableArray<LogStoreDamage> Damage, ImmutableArray<LogStoreSnapshotReport> Snapshots)
{
    /// <summary>True when anything is damaged, known or not. What a crash left of unfinished records is no damage.</summary>
    public bool IsDamaged =>
        Damage.Length > 0 || Recovery.DamagedHeaders > 0 || Recovery.IsCutShort || Snapshots.Any(static each => each.Problem is not null);

    /// <inheritdoc cref="LogStoreRecovery.Segments"/>
    public int Segments => Recovery.Segments;

    /// <inheritdoc cref="LogStoreRecovery.DamagedHeaders"/>
    public int DamagedHeaders => Recovery.DamagedHeaders;

    /// <inheritdoc cref="LogStoreRecovery.DamagedKeys"/>
    public long DamagedKeys => Recovery.DamagedKeys;

    /// <inheritdoc cref="LogStoreRecovery.TornBytes"/>
    public long TornBytes => Recovery.TornBytes;

    /// <inheritdoc cref="LogStoreRecovery.IsCutShort"/>
    public bool IsCutShort => Recovery.IsCutShort;

    /// <inheritdoc cref="LogStoreRecovery.WasClosed"/>
    public bool WasClosed => Recovery.WasClosed;
}

/// <summary>A damaged stretch of a log store.</summary>
/// <param name="Segment">The segment's file name.</param>
/// <param name="Start">The first byte.</param>
/// <param name="End">The byte behind the last one; equal to <paramref name="Start"/> for a segment that is not there.</param>
/// <param name="Reason">What is the matter.</param>
/// <param name="IsKnown">True when the store has counted it at an earlier start or read.</param>
public sealed record LogStoreDamage(string Segment, int Start, int End, LogStoreDamageReason Reason, bool IsKnown);

/// <summary>What is the matter with a stretch of a log store.</summary>
public enum LogStoreDamageReason
{
    /// <summary>The body of a record fails its checksum; its key is known and reads as damaged unless a newer record is whole.</summary>
    DamagedRecord,

    /// <summary>No whole head of a record stands where one should; whose records they were, nobody knows.</summary>
    Unrecognizable,

    /// <summary>The segment ends before its data does.</summary>
    CutShort,

    /// <summary>A segment is not there although none said that it was removed.</summary>
    MissingSegment,

    /// <summary>Neither copy of a segment's header is whole.</summary>
    DamagedHeader,
}

/// <summary>What a check found of an index snapshot.</summary>
/// <param name="Name">The file's name.</param>
/// <param name="Bytes">Its length.</param>
/// <param name="Problem">Why a start would not use it, or what it says otherwise than the segments; null when it is right.</param>
public sealed record LogStoreSnapshotReport(string Name, long Bytes, string? Problem);
