using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Storage.States;

namespace OrleansKv.Storage.Log;

/// <summary>
/// Verifies every record of a store that no process runs on, and changes nothing. It takes the directory's lock meanwhile. It builds an
/// index of its own in temporary files, and does not read the node's.
/// </summary>
internal static class LogStoreCheck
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
            return await CheckAsync(segments);
        }
        finally
        {
            foreach (var segment in segments) await segment.File.DisposeAsync();
        }
    }

    private static async ValueTask<LogStoreReport> CheckAsync(List<Segment> segments)
    {
        var header = segments.Find(static segment => segment.Header is not null)!.Header!;
        using var engine = ScratchIndex.Open();
        var recovery = await LogRecovery.RunAsync(segments, new KeyIndex(engine), 0, NullLogger.Instance);
        var (log, states, consensus) = (recovery.Log, 0L, 0L);
        foreach (var range in log.Index.Ranges)
        {
            if (range.Range >= NodeStates.FirstRange) states += range.Count;
            else consensus += await CountConsensusAsync(range);
        }

        var live = log.Usage.LiveBytes;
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
            Damage: [.. recovery.Damage.OrderBy(static damage => damage.Segment, StringComparer.Ordinal)
                .ThenBy(static damage => damage.Start)]);
    }

    private static async ValueTask<long> CountConsensusAsync(RangeKeys range)
    {
        var count = range.Buckets.Where(static bucket => RegisterRecords.IsInternal(bucket.Name)).Sum(static bucket => bucket.Totals.Keys);
        if (range.Sum(static bucket => bucket.Damaged) == 0) return count;
        await foreach (var page in range.PagePlacesAsync(static place => place.IsDamaged))
            count += page.Count(static each => RegisterRecords.IsInternal(each.State.Key.Bucket));
        return count;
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
internal sealed record LogStoreReport(
    string Node, ulong Epoch, LogStoreRecovery Recovery, ImmutableSortedDictionary<string, long> Records, long Keys, long States,
    long LiveBytes, long DeadBytes, ImmutableArray<LogStoreDamage> Damage)
{
    /// <summary>True when anything is damaged, known or not. What a crash left of unfinished records is no damage.</summary>
    public bool IsDamaged => Damage.Length > 0 || Recovery.DamagedHeaders > 0 || Recovery.IsCutShort;
}

/// <summary>A damaged stretch of a log store.</summary>
/// <param name="Segment">The segment's file name.</param>
/// <param name="Start">The first byte.</param>
/// <param name="End">The byte behind the last one; equal to <paramref name="Start"/> for a segment that is not there.</param>
/// <param name="Reason">What is the matter.</param>
/// <param name="IsKnown">True when the store has counted it at an earlier start or read.</param>
internal sealed record LogStoreDamage(string Segment, int Start, int End, LogStoreDamageReason Reason, bool IsKnown);

/// <summary>What is the matter with a stretch of a log store.</summary>
internal enum LogStoreDamageReason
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
