// Finishes what the heads of partitions have left open: it releases their entries, and deletes the keys that their trims have taken. No
// reader waits for that. These invariants hold:
//
// 1. It goes by the store alone, so restarts and ring changes lose nothing. The first reachable home replica of a range does the work.
// 2. A key is deleted by a read at its proposer, which knows the trim. So a value that was written after the trim stays.
// 3. A trim is forgotten only after pages have covered all its keys, and each key that it had taken or that had an intent was read.
// 4. A restored head is left alone while any node takes a restore: the keys that it has trimmed may still be on their way.
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Deletions;

/// <summary>Without partitions, or while their keys do not change, it only looks at totals. Runs in the sweep grain's turns.</summary>
internal sealed class PartitionSweep(Peers peers, NodeIndex index, Registers registers, TransferPace pace, ILogger<SweepGrain> logger)
{
    private const int HeadsPerRound = 1_024, HeadsAtOnce = 32, TrimsAtOnce = 32, KeysAtOnce = 128;

    private readonly NamedJobs _jobs = new();

    /// <summary>The checksum of each range's heads and keys, when it last had no work of a kind.</summary>
    private readonly Dictionary<(int Range, long Mark), ulong> _finished = [];

    /// <summary>The heads whose trims are being swept.</summary>
    private readonly Dictionary<ObjectKey, Task> _trimming = [];

    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + peers.Options.RequestTimeout;

    /// <summary>Two jobs, so that entries never wait for large trims.</summary>
    public void BeginRound(CancellationToken stopping)
    {
        if (!index.Current.HasHeads) return;
        _ = _jobs.RunAsync("entries", () => SweepAsync(PartitionHead.HasEntries, stopping), logger.PartitionsNotSwept, stopping);
        _ = _jobs.RunAsync("trims", () => SweepAsync(PartitionHead.HasTrims, stopping), logger.PartitionsNotSwept, stopping);
    }

    private async Task SweepAsync(long mark, CancellationToken stopping)
    {
        ForgetFinished();
        foreach (var keys in index.Current.Ranges.Where(keys => keys.Heads > 0 && keys.Range < peers.Ring.Snapshot.KeyRanges).ToList())
        {
            var checksum = keys.Buckets.Aggregate(0UL, static (sum, each) => each.Totals.Heads > 0 ? sum ^ each.Totals.Checksum : sum);
            if (_finished.TryGetValue((keys.Range, mark), out var known) && known == checksum) continue;
            var (hasWork, heads) = await keys.ScanAsync(scan => FindHeads(scan, keys.Range, mark));
            if (!hasWork) _finished[(keys.Range, mark)] = checksum;
            foreach (var some in heads.Chunk(HeadsAtOnce).TakeWhile(_ => !stopping.IsCancellationRequested))
            {
                var replica = await peers.OpenOwnAsync(keys.Range);
                var (releases, isRestoring) = (new List<Task<RegisterResult>>(), (bool?)null);
                foreach (var key in some)
                {
                    // Waits for its turn, so that each trim gets one, however many there are. A restore may begin meanwhile.
                    if (mark == PartitionHead.HasTrims && _trimming.Count >= TrimsAtOnce)
                    {
                        await Task.WhenAny(_trimming.Values);
                        ForgetFinished();
                        isRestoring = null;
                    }

                    var read = await replica.ReadAsync(key, peers.Ring.Snapshot.VersionOf(keys.Range));
                    if (RegisterRecords.ProposalOf(read.Set) is not { } record) continue;
                    if (RegisterNotes.Read(record.Notes).RestoredFrom > 0
                        && (isRestoring ??= await CollectionPages.IsRestoringAsync(peers)))
                        continue;
                    if (PartitionHead.Read(record.Content).Trims is not [var trim, ..])
                        releases.Add(RunAsync(key, new(RegisterAction.Release)));
                    else if (mark == PartitionHead.HasTrims && !_trimming.ContainsKey(key))
                        _trimming[key] = FinishAsync(key, trim, stopping);
                }

                // The others would wait for the same quorum.
                if (Array.Find(await Task.WhenAll(releases), static result => result.Error is not null).Error is not { } error) continue;
                logger.PartitionsNotSwept(error.Detail);
                break;
            }
        }
    }

    /// <summary>Whether any head has work, and some of those whose work is this node's. It runs outside the grain's turns.</summary>
    private (bool HasWork, List<ObjectKey> Own) FindHeads(RangeScan scan, int range, long mark)
    {
        var layout = peers.Ring.Snapshot.LayoutOf(range).ReadList;
        var place = layout.IndexOf(peers.Node);
        var isFirst = place >= 0 && !layout.Take(place).Any(peers.IsReachable);
        var marked = scan.HeadsMarked(mark).Take(HeadsPerRound).Select(static head => head.Key);
        if (!isFirst) return (marked.Any(), []);
        var heads = marked.ToList();
        // The source of a read-only copy sweeps for it.
        return (heads.Count > 0, heads.FindAll(head =>
            peers.Catalog.SeparatorOf(head.Bucket) is not null && peers.Replication.CopyOf(head.Bucket)?.LinkId is null));
    }

    private void ForgetFinished()
    {
        foreach (var (head, sweep) in _trimming)
            if (sweep.IsCompleted) _trimming.Remove(head);
    }

    private async Task FinishAsync(ObjectKey head, OpenTrim trim, CancellationToken stopping)
    {
        var reason = await Fallible.TryAsync(async () => (await SweepAsync(head, trim, stopping))?.Detail, Report);
        if (reason is not null) Report(reason);

        void Report(string failure)
        {
            if (!stopping.IsCancellationRequested) logger.PartitionsNotSwept(failure);
        }
    }

    private async Task<RequestError?> SweepAsync(ObjectKey head, OpenTrim trim, CancellationToken stopping)
    {
        var (prefix, separator) = (PartitionNames.PrefixOfHead(head.Key), peers.Catalog.SeparatorOf(head.Bucket)!);
        var (bare, keys) = (prefix[..^separator.Length], KeyInterval.Of(prefix).Within(trim.From, trim.To));
        // An entry that stayed in the head would be stored again once its tombstone is reaped.
        if ((await RunAsync(head, new(RegisterAction.Release))).Error is { } unreleased) return unreleased;
        if (trim.From == bare && await DeleteAsync(head with { Key = bare }) is { } failure) return failure;
        while (true)
        {
            var (begun, part) = (pace.Now, new PartitionPart(separator) { Keys = keys, Limit = KeysAtOnce, Kind = PageKind.Trimmed });
            var (error, answer, _) = await RunAsync(head, new(RegisterAction.Page) { Partition = part });
            if (answer?.Page is not { } page) return error;
            var errors = await Task.WhenAll(page.Rows.Select(row => DeleteAsync(head with { Key = row.Key })));
            if (Array.Find(errors, static each => each is not null) is { } first) return first;
            if (page.UpTo is null) return (await RunAsync(head, new(RegisterAction.EndTrim) { Amount = trim.Revision })).Error;
            keys = keys.After(page.UpTo);
            await pace.RestAsync(begun, stopping);
        }
    }

    /// <summary>Nobody can tell whether a lost value is older than the trim, and nobody can read it either.</summary>
    private async Task<RequestError?> DeleteAsync(ObjectKey key)
    {
        var visit = new RegisterOperation(RegisterAction.Read) { Part = new([new(RegisterAction.Check)], MaxBytes: 0) };
        var error = (await RunAsync(key, visit)).Error;
        return error is { IsLost: true } ? (await RunAsync(key, new(RegisterAction.Delete))).Error : error;
    }

    private Task<RegisterResult> RunAsync(ObjectKey key, RegisterOperation operation) =>
        registers.RunAsync(key, peers.Catalog.Find(key.Bucket)!.Properties!.N, operation, Deadline);
}
