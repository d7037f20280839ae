using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using OrleansKv.Backup;
using OrleansKv.Configuration;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Services.Transfer;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Backup;

/// <summary>
/// Makes a backup's pages: it reads an interval of hashes or some keys from their holders, and merges the copies. Safe for any grain.
/// </summary>
/// <remarks>
/// A page ends at the lowest hash at which a holder stopped, and all its answers are of one version of the ring. It is no
/// <c>RangeWalk</c>: it reads every holder and not a quorum, reports a missing quorum as a gap, and leaves the cursor to the tool.
/// </remarks>
internal sealed class BackupPages(
    Peers peers, BucketLookup buckets, BucketGroups groups, NodeHistory history, ChosenStates chosen, ILogger<BackupPages> logger)
{
    private const int FallbacksAtOnce = 8;
    private const int MaxPageBytes = MessageSize.Most - (8 << 20);

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10), SkippedFor = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(3);
    private static readonly RequestError OtherRing = new(KvErrorCode.QuorumNotMet, "The ring has changed. Ask for the page again.");

    /// <summary>A node whose disk hangs still answers gossip. It must not cost every page a timeout.</summary>
    private readonly ConcurrentDictionary<string, (SiloAddress? Silo, long At)> _late = new(StringComparer.Ordinal);

    private readonly BackupHolders _holders = new(peers);

    public async Task<BackupPage> ReadAsync(BackupCursor cursor)
    {
        if (cursor.Cut is { Id: var id })
            return history.Find(id) is { } cut ? await ReadAtCutAsync(cursor, cut) : Void("The cut has ended.");
        if (await ReadRangeAsync(cursor, cut: null) is not { } page) return BackupPage.Of(OtherRing);
        // A full copy leaves unsure registers to the changes, which it copies later.
        if (cursor.Keys is not null) await chosen.ConfirmAsync(page.Records);
        var unsure = page.Records.Where(static each => !each.IsSure || ChosenStates.WriterOf(each.Record.Set) is not null);
        var result = PageOf(page, [.. page.Locked.Union(unsure.Select(static each => each.Record.Key))]);
        if (page.Rest.TotalMilliseconds >= 1) await Task.Delay(page.Rest < LongestRest ? page.Rest : LongestRest, peers.Time);
        return result;
    }

    private static BackupPage Void(string reason) => new(null, new(0, null, [], [], []) { Void = reason }, []);

    /// <summary>The registers at a cut, with the writes of the transactions that had committed by then.</summary>
    private async Task<BackupPage> ReadAtCutAsync(BackupCursor cursor, NodeCut cut)
    {
        if (await ReadChosenAsync(cursor, cut) is not { } page) return Void("A write at that moment has not reached a majority.");
        var (tables, undecided) = (new Dictionary<ObjectKey, VersionSet?>(), new List<ObjectKey>());
        for (var i = 0; i < page.Records.Count; i++)
        {
            var (key, set) = page.Records[i].Record;
            if (ChosenStates.WriterOf(set) is not { } writer) continue;
            var name = TransactionTable.KeyOf(writer.N, writer.Table);
            if (!tables.TryGetValue(name, out var table))
            {
                var range = KeySpace.RangeOf(name.Bucket, name.Key, cut.Ring.KeyRanges);
                if (await ReadChosenAsync(cursor with { Range = range, Keys = [name] }, cut) is not { Gaps: [] } read)
                    return Void("Too few replicas knew how a transaction had ended at that moment.");
                tables[name] = table = read.Records.FirstOrDefault()?.Record.Set;
            }

            var state = ChosenStates.StateOf(writer, table);
            // Its client may have heard of a commit, and written other keys since.
            if (state == TransactionState.Staging) return Void("A transaction at that moment had not recorded its decision.");
            if (state == TransactionState.Committed) page.Records[i] = new(new(key, set.WithCommit(writer)));
            else undecided.Add(key);
        }

        var ballots = tables.Select(static each => new TableBallot(each.Key, RegisterRecords.BallotOf(each.Value ?? VersionSet.Empty)));
        return PageOf(page, [.. undecided], [.. ballots]);
    }

    /// <summary>Null if the page has a register state that is not known to be chosen.</summary>
    private async Task<MergedPage?> ReadChosenAsync(BackupCursor cursor, NodeCut cut)
    {
        // The replicas that a later raise of N has added may not have been filled at the cut.
        if (cursor.Keys!.Value.Any(key => cut.Catalog.EntryOf(key.Bucket).Properties?.N < buckets.PropertiesOf(key.Bucket).N)) return null;
        if (await ReadRangeAsync(cursor, cut) is not { } page) return null;
        if (!page.Gaps.IsEmpty) return page;
        await chosen.ConfirmAsync(page.Records);
        return page.Records.TrueForAll(static each => each.IsSure) ? page : null;
    }

    /// <summary>Null if the ring has changed.</summary>
    private async Task<MergedPage?> ReadRangeAsync(BackupCursor cursor, NodeCut? cut)
    {
        var ring = cut?.Ring ?? peers.Ring.Snapshot;
        var (layout, last) = (ring.LayoutOf(cursor.Range), ulong.MaxValue);
        var (answers, homes) = (new Dictionary<string, HeldRecords?>(StringComparer.Ordinal), layout.ReadList.Where(IsMember));
        // Hand-offs move keys toward the head of the preference list, and a node drops its copy only afterwards. Reading in the same
        // direction misses none. The homes of wide buckets are fallbacks of narrow ones, so they too are read one after the other.
        var steps = cut is null
            ? (await _holders.FindFallbacksAsync(ring, cursor)).Chunk(FallbacksAtOnce).Concat(homes.Reverse().Chunk(1))
            : [[.. homes.Intersect(layout.ReadList.Take(cursor.Keys!.Value.Max(key => buckets.PropertiesOf(key.Bucket).N)))]];
        foreach (var nodes in steps)
        {
            foreach (var (node, answer) in nodes.Zip(await Task.WhenAll(nodes.Select(AskAsync))))
            {
                if (answer?.Status == ExchangeStatus.StaleRing && cut is null)
                {
                    if (peers.Sync is { } sync && node != peers.Node) await sync.WithAsync(node);
                    return null;
                }

                answers[node] = answer?.Status == ExchangeStatus.Ok ? answer : null;
                last = Math.Min(last, answers[node]?.Last ?? last);
            }
        }

        var coverage = new PageCoverage(layout.ReadList, answers, node => ring.MemberOf(node)?.Zone);
        return Merge(cursor, last, answers, coverage, ring.Moves(cursor.Range));

        bool IsMember(string node) => !ring.IsRemoved(node);

        Task<HeldRecords?> AskAsync(string node) => ReadNodeAsync(node, cursor, layout.Version, last);
    }

    private async Task<HeldRecords?> ReadNodeAsync(string node, BackupCursor cursor, long ringVersion, ulong last)
    {
        var silo = peers.Nodes.AddressOf(node);
        var isLate = _late.TryGetValue(node, out var late) && Equals(late.Silo, silo) && peers.Time.GetElapsedTime(late.At) < SkippedFor;
        if (isLate || (node != peers.Node && peers.StandingOf(node) >= Standing.Silent)) return null;
        if (cursor.Cut?.Ends.Any(end => end.Node == node) == false) return null;
        try
        {
            var replica = peers.Grains.Replica<IReplicaBackupGrain>(cursor.Range, node);
            var reading = cursor.Keys is { } keys
                ? replica.ReadChangedAsync(ringVersion, keys, last, cursor.Cut?.Id)
                : replica.ReadHashesAsync(ringVersion, cursor.From, last, cursor.Bucket);
            return await reading.AsTask().WaitAsync(CallTimeout, peers.Time);
        }
        catch (Exception exception)
        {
            if (exception is TimeoutException) _late[node] = (silo, peers.Time.GetTimestamp());
            logger.NotReadForBackup(node, cursor.Range, exception.Reason());
            return null;
        }
    }

    private static BackupPage PageOf(MergedPage page, ImmutableArray<ObjectKey> unsure, ImmutableArray<TableBallot>? tables = null)
    {
        var records =
            page.Records.ConvertAll(static each => new KeyVersions(each.Record.Key, each.Record.Set.WithoutIntent().WithoutReceipts()));
        var packed = PackedRecords.Pack(records);
        if (packed.Sum(static chunk => (long)chunk.Value.Length) > MaxPageBytes)
        {
            var bucket = records.MaxBy(static each => ExchangeSize.Of(each.Key, each.Set))!.Key.Bucket;
            return BackupPage.Of(RequestRules.Invalid($"The siblings of a key in '{bucket}' exceed {MaxPageBytes} bytes. Resolve them."));
        }

        var next = page.Last == ulong.MaxValue ? (ulong?)null : page.Last + 1;
        var head = new BackupPageHead(records.Count, next, page.Gaps, page.Warnings, page.Incomplete) { Unsure = unsure, Tables = tables };
        return new(null, head, packed);
    }

    /// <summary>It names the key, so it is for the administrator's answer and never for a log.</summary>
    private static string DescribeDamage(IGrouping<ObjectKey, string> nodes)
    {
        var (bucket, key) = nodes.Key;
        var what = CellNames.IsBucket(bucket) ? $"A part of the key '{CellNames.ValueOf(key)}'" : $"The key '{key}'";
        return $"{what} of '{CellNames.OwnerOf(bucket)}' is damaged on {string.Join(", ", nodes.Order(StringComparer.Ordinal))}. "
            + "If no replica has it any more, restore it or write it again.";
    }

    private MergedPage Merge(BackupCursor cursor, ulong last, Dictionary<string, HeldRecords?> answers, PageCoverage coverage, bool moves)
    {
        var damage = answers.SelectMany(static each => (each.Value?.Damaged ?? []).Select(key => (Key: key, Node: each.Key)))
            .Where(each => KeyHash.Of(each.Key) <= last).ToLookup(static each => each.Key, static each => each.Node);
        var lost = damage.Where(nodes => coverage.HasGap(Redundancy.Of(buckets.PropertiesOf(nodes.Key.Bucket)), nodes)).ToList();
        var all = cursor.Keys is { } keys ? groups.Of(keys.Select(static key => CellNames.OwnerOf(key.Bucket)).Distinct()) : groups.All();
        var gaps = lost.Select(DescribeDamage).Union(all.Select(each => coverage.GapOf(each.Names, each.Redundancy)).OfType<string>());
        // No linearizable write is on one node only, and a busy node often misses a cut.
        var absence = cursor.Cut is null ? coverage.Absence : null;
        var warnings = all.Select(each => coverage.WarningOf(each.Names, each.Redundancy)).Append(absence).OfType<string>();
        var incomplete = all.Where(each => coverage.HasGap(each.Redundancy, [])).SelectMany(static each => each.Buckets)
            .Union(lost.Select(static each => CellNames.OwnerOf(each.Key.Bucket)));
        return new(MergeRecords(cursor, last, answers, coverage, damage, moves), last, [.. gaps], [.. warnings], [.. incomplete])
        {
            Locked = [.. answers.Values.SelectMany(static answer => answer?.Locked ?? []).Where(key => KeyHash.Of(key) <= last)],
            Rest = answers.Values.Select(static answer => answer?.Rest ?? TimeSpan.Zero).DefaultIfEmpty().Max(),
        };
    }

    private List<PageRecord> MergeRecords(
        BackupCursor cursor, ulong last, Dictionary<string, HeldRecords?> answers, PageCoverage coverage, ILookup<ObjectKey, string> damage,
        bool moves)
    {
        // A plain write that waits to be set aside must not be joined with the register of the same name.
        var merged = new Dictionary<(ObjectKey Key, bool IsRegister), (VersionSet Set, int Holders)>();
        foreach (var (node, answer) in answers)
        {
            foreach (var (key, held) in PackedRecords.Unpack(answer?.Records ?? []))
            {
                if (KeyHash.Of(key) > last) break;
                // Only an empty bucket changes its kind. So these keys are later than the backup, and do not fit its catalog.
                if (cursor.Keys is null && peers.Catalog.EmptiedAt(key.Bucket) > cursor.Catalog) continue;
                var (bucket, isRegister) = (buckets.PropertiesOf(key.Bucket), held.IsRegister());
                // A replica without a vote may hold a register that the others have deleted and reaped.
                if (isRegister && Redundancy.Of(bucket) is var voters && !coverage.IsSound(node, voters)
                    && !coverage.HasGap(voters, damage[key])) continue;
                if (peers.Deletions.Apply(key, held) is not { IsNothing: false } set) continue;
                ref var known = ref CollectionsMarshal.GetValueRefOrAddDefault(merged, (key, isRegister), out var isKnown);
                var later = isKnown ? RegisterRecords.BallotOf(set).CompareTo(RegisterRecords.BallotOf(known.Set)) : 1;
                // Of a register, the highest ballot wins, as it would for a new proposer.
                known = later > 0 ? (set, 1)
                    : isRegister ? (known.Set, known.Holders + (later == 0 ? 1 : 0))
                    : (VersionSets.Sync(known.Set, set, bucket.Kind().IsLinearizable ? ConflictPolicy.Siblings : bucket.Conflict), 0);
            }
        }

        // A deletion may be later than the cut. The restore applies those of the cut's catalog.
        return
        [
            .. from each in merged
            let record = new KeyVersions(each.Key.Key, each.Value.Set)
            where cursor.Cut is not null || !PointRecords.IsDeletedRegister(peers.Deletions, record)
            select new PageRecord(record, !each.Key.IsRegister || IsSure(record.Key, each.Value.Holders)),
        ];

        // While the range moves, a write needs the majority of the other replicas too.
        bool IsSure(ObjectKey key, int holders) => Redundancy.Of(buckets.PropertiesOf(key.Bucket)) is var voters
            && (Learner.IsChosen(holders, coverage.MajorityOf(voters), moves && cursor.Keys is not null)
                || coverage.HasGap(voters, damage[key]));
    }

    /// <summary>The records of a page, with their intents, and what the page covers.</summary>
    private sealed record MergedPage(
        List<PageRecord> Records, ulong Last, ImmutableArray<string> Gaps, ImmutableArray<string> Warnings,
        ImmutableArray<string> Incomplete)
    {
        public ImmutableArray<ObjectKey> Locked { get; init; }

        public TimeSpan Rest { get; init; }
    }
}
