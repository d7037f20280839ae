// All keys of a partition have one proposer, so what concerns several of them needs no two-phase commit. The partition's head is a register
// with the last number, the latest entries and the trims. One accept of it commits a batch of appends, or a trim. These invariants hold:
//
// 1. An operation that shows or changes a key's value runs only after the head has had a round in this term. So the head is stable, and
//    the proposer's copy of it is its state.
// 2. Such an operation waits while an accept of the head trims or appends its key. That is checked in the turn in which it takes its
//    ballot. So a value has a lower revision than a trim exactly if it was written before that.
// 3. An entry stays in the head until it is chosen under its own key. Its append is answered only then, so feeds, links, backups and
//    listings find every acknowledged entry as a key. Whoever needs the key first has it stored, whichever proposer appended it.
// 4. A key is written only after its entry has left the head. So a deleted entry is never stored again.
// 5. No key below the head's start has a value. A write there first lowers the start.
// 6. A number is above all that the head has given, and above those of the entries that were written under their own keys.

namespace OrleansKv.Coordination.Consensus;

/// <summary>Runs the operations of a partitioned bucket.</summary>
internal sealed partial class Proposer
{
    private const int MaxAppendedBytes = 1 << 20;

    /// <summary>The search for the highest entry passes so many other keys that look much like one.</summary>
    private const int MaxLookalikes = 4_096;

    /// <summary>The reply to an operation that met an obstacle when its round came. It never leaves the proposer.</summary>
    private static readonly ConsensusReply NotAdmitted = new(ConsensusStatus.Conflict);

    private async Task<ConsensusReply> ProposeInPartitionAsync(ConsensusRequest request)
    {
        var operation = request.Operation!;
        if (operation.Action == RegisterAction.Append && !range.Acceptor.Memory.Admits(request.Key, mayUseReserve: false))
            return new ConsensusReply(ConsensusStatus.MemoryFull);
        if (operation.Action == RegisterAction.Release || operation.Partition!.Kind == PageKind.Trimmed)
        {
            if (await StoreEntriesAsync(request, upTo: long.MaxValue) is not ConsensusStatus.Ok and var failure) return new(failure);
        }

        var reply = await AdmitAsync(request, (term, partition) => operation.Action == RegisterAction.Page
            ? new PageRead(range, term, partition, key => StabilizeAsync(request, key)).RunAsync(operation)
            : EnqueueAsync(request));
        if (operation.Action != RegisterAction.Append || reply is not { Status: ConsensusStatus.Ok, Answer.Kind: AnswerKind.Done })
            return reply;
        // The reply keeps its ballot and its answer, so that a retry finds the append done. "Late" would say that nothing has happened.
        var stored = await StoreEntriesAsync(request, reply.Answer.Revision);
        return reply with { Status = stored == ConsensusStatus.Late ? ConsensusStatus.NoQuorum : stored };
    }

    /// <summary>Removes the obstacles to an operation, and then runs it. It waits outside the key's queue, which others need.</summary>
    private async Task<ConsensusReply> AdmitAsync(ConsensusRequest request, Func<Term, PartitionState, Task<ConsensusReply>> run)
    {
        var operation = request.Operation!;
        while (true)
        {
            if (await EnsureTermAsync(request) is not ConsensusStatus.Ok and var failure) return new(failure);
            var (term, partition) = (_term!, _term!.Partitions!.Of(request.Key.Key));
            partition.Users++;
            try
            {
                var obstacle = partition.ObstacleTo(request.Key.Key, operation);
                var reply = obstacle == Obstacle.None ? await run(term, partition) : await RemoveAsync(obstacle, term, partition, request);
                if (!ReferenceEquals(reply, NotAdmitted)) return reply;
            }
            finally
            {
                partition.Users--;
            }

            var now = _time.GetUtcNow().ToUnixTimeMilliseconds();
            if (operation.Deadline <= now) return new ConsensusReply(ConsensusStatus.Late) { Now = now };
        }
    }

    /// <summary>Returns <see cref="NotAdmitted"/> if the operation is to be tried again, and otherwise why it has failed.</summary>
    private async Task<ConsensusReply> RemoveAsync(Obstacle obstacle, Term term, PartitionState partition, ConsensusRequest request)
    {
        var key = request.Key.Key;
        var status = obstacle switch
        {
            Obstacle.HeadRound => await partition.HeadRound,
            Obstacle.UnknownHead => await ChangeHeadAsync(new(RegisterAction.Peek)),
            Obstacle.UnknownEntries when partition.Searching is { IsCompleted: false } searching => await searching,
            Obstacle.UnknownEntries => await (partition.Searching = FindHighestAsync(term, partition, request)),
            Obstacle.UnstoredEntries => await StoreEntriesAsync(request, upTo: long.MaxValue),
            Obstacle.PendingEntry => await ChangeHeadAsync(new(RegisterAction.Release)),
            _ => await ChangeHeadAsync(new(RegisterAction.Reopen) { Partition = new(term.Partitions!.Separator) { Keys = new(key, key) } }),
        };
        return status == ConsensusStatus.Ok ? NotAdmitted : new(status) { Now = _time.GetUtcNow().ToUnixTimeMilliseconds() };

        async Task<ConsensusStatus> ChangeHeadAsync(RegisterOperation change) =>
            await EnqueueAsync(Beside(request, partition.HeadKey.Key, change)) is var reply && ReferenceEquals(reply, NotAdmitted)
                ? ConsensusStatus.Ok
                : reply.Status;
    }

    private async Task<ConsensusStatus> FindHighestAsync(Term term, PartitionState partition, ConsensusRequest request)
    {
        var (prefix, separator) = (partition.Prefix, term.Partitions!.Separator);
        var keys = new KeyInterval(
            PartitionNames.EntryOf(prefix, partition.Chosen!.Last + 1), PartitionNames.EntryOf(prefix, PartitionNames.MaxNumber + 1), true);
        for (var (limit, passed) = (1, 0); ; limit = MaxLookalikes)
        {
            if (partition.Chosen is null) return ConsensusStatus.Conflict;
            var read = new RegisterOperation(RegisterAction.Page) { Partition = new(separator) { Keys = keys, Limit = limit } };
            var reply = await new PageRead(range, term, partition, key => StabilizeAsync(request, key)).RunAsync(read);
            if (reply.Answer?.Page is not { } page) return reply.Status;
            var highest = page.Rows.Select(row => PartitionNames.NumberOf(row.Key, prefix)).DefaultIfEmpty().Max();
            partition.Highest = Math.Max(partition.Highest, highest);
            (keys, passed) = (keys.After(page.UpTo), passed + page.Rows.Length);
            if (highest > 0 || page.UpTo is null || passed >= MaxLookalikes) break;
        }

        partition.KnowsEntries = true;
        return ConsensusStatus.Ok;
    }

    /// <summary>Has the head's entries up to a revision chosen under their own keys. All who wait share the work.</summary>
    private async Task<ConsensusStatus> StoreEntriesAsync(ConsensusRequest request, long upTo)
    {
        var separator = request.Operation!.Partition!.Separator;
        var head = PartitionNames.HeadOf(PartitionNames.PartitionOf(request.Key.Key, separator).ToString(), separator);
        return (await AdmitAsync(Beside(request, head, new(RegisterAction.Release)), async (_, partition) =>
        {
            upTo = Math.Min(upTo, partition.Chosen!.Pending is [.., var last] ? last.Revision : 0);
            while (partition.Chosen?.Pending is [.., var newest] && partition.StoredUpTo < Math.Min(upTo, newest.Revision))
            {
                if (partition.Storing is not { IsCompleted: false }) partition.Storing = StoreAllAsync(partition, request);
                if (await partition.Storing is not ConsensusStatus.Ok and var failure) return new(failure);
            }

            return partition.Chosen is null ? NotAdmitted : ConsensusReply.Ok;
        })).Status;
    }

    private async Task<ConsensusStatus> StoreAllAsync(PartitionState partition, ConsensusRequest request)
    {
        var entries = partition.Chosen!.Release(partition.StoredUpTo).Pending;
        var statuses = await Task.WhenAll(entries.Select(async entry =>
        {
            var store = Beside(request, PartitionNames.EntryOf(partition.Prefix, entry.Number), entry.Store());
            var reply = await EnqueueAsync(store);
            if (reply.Answer?.Holder is null) return reply.Status;
            // A transaction locked the key while it was missing. A coordinator knows how to end that.
            var deadline = _time.GetUtcNow() + range.Peers.Options.RequestTimeout;
            var result = await range.Registers.RunAsync(store.Key, store.N, store.Operation!, deadline);
            return result.Error is null ? ConsensusStatus.Ok : ConsensusStatus.NoQuorum;
        }));
        var status = statuses.Max();
        if (status == ConsensusStatus.Ok) partition.StoredUpTo = Math.Max(partition.StoredUpTo, entries[^1].Revision);
        return status;
    }

    /// <summary>Gives a key a round that changes nothing and waits for no transaction. Afterwards the own record is its state.</summary>
    private Task<ConsensusReply> StabilizeAsync(ConsensusRequest request, string key) =>
        EnqueueAsync(Beside(request, key, new(RegisterAction.FindIntent)));

    private long DropTimeOf(string bucket) => range.Peers.Deletions.CutoffOf(new(bucket, PartitionNames.HeadMark));

    /// <summary>The proposer's own operation on another key of the partition. Others may wait for it, so it has its own deadline.</summary>
    private ConsensusRequest Beside(ConsensusRequest request, string key, RegisterOperation operation)
    {
        var copy = range.Peers.Replication.CopyOf(request.Key.Bucket);
        var part = operation.Partition ?? new(request.Operation!.Partition!.Separator);
        return request with
        {
            Key = request.Key with { Key = key },
            CopyVersion = copy?.Version,
            Operation = operation with
            {
                Partition = copy?.LinkId is null ? part : part with { IsInCopy = true },
                Deadline = (_time.GetUtcNow() + range.Peers.Options.RequestTimeout).ToUnixTimeMilliseconds(),
            },
        };
    }

    /// <summary>Takes the operations that meet an obstacle by now out of the batch, and tells the register what the head says.</summary>
    private PartitionState Admit(TermPartitions partitions, ObjectKey key, Register register, List<Waiting> batch)
    {
        var partition = partitions.Of(key.Key);
        var refused = batch.FindAll(waiting => partition.ObstacleTo(key.Key, waiting.Operation) != Obstacle.None);
        if (refused.Count > 0) batch.RemoveAll(refused.Contains);
        // Their callers go on in a later turn, so that the partition stays as it was judged.
        foreach (var waiting in refused) _ = RefuseLaterAsync(waiting);
        foreach (var waiting in batch) partitions.LatestPrepare = Math.Max(partitions.LatestPrepare, waiting.Operation.Part?.Written ?? 0);
        if (PartitionNames.IsHead(key.Key))
        {
            register.HeadContext = new(
                partition.Prefix, partition.Highest, partition.StoredUpTo, partitions.LatestPrepare,
                entry => range.Peers.Deletions.CutoffOf(key with { Key = entry }));
        }
        else
        {
            register.Cover = partition.Chosen?.CoverOf(key.Key) ?? default;
        }

        return partition;

        static async Task RefuseLaterAsync(Waiting waiting)
        {
            await Task.Yield();
            waiting.SetResult(NotAdmitted);
        }
    }

    /// <summary>Whether a batch that has waited for a script may still take its ballots.</summary>
    private static bool StillAdmits(
        TermPartitions partitions, PartitionState partition, ObjectKey key, Register register, List<Waiting> batch) =>
        partitions.Of(key.Key) == partition && partition.Chosen?.CoverOf(key.Key) == register.Cover
        && batch.TrueForAll(waiting => partition.ObstacleTo(key.Key, waiting.Operation) == Obstacle.None);

    /// <summary>Bounds the size of a head.</summary>
    private void PostponeAppends(ObjectKey key, List<Waiting> batch)
    {
        for (var (i, bytes) = (0, 0L); i < batch.Count; i++)
        {
            var values = batch[i].Operation.Partition!.Values;
            if (!values.IsEmpty) bytes += batch[i].Operation.Partition!.Bytes() + ((long)values.Length * key.Key.Length);
            if (bytes > MaxAppendedBytes) Postpone(key, batch, kept: Math.Max(1, i));
        }
    }
}
