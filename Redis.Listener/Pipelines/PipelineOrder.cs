// The commands of a pipeline run at the proposers of their keys, so the listener must keep their order. KeyQueues does that for each key,
// PipelineOrder across keys, and WriteBarrier after a failure. These invariants hold:
//
// 1. Work starts only when it is first in the queue of each of its keys, or together with the work before it. So a connection's commands on
//    one key take effect in the order in which they were sent.
// 2. In strict order, the default, no work overtakes earlier work. Only the parts of one WATCH overlap, and consecutive commands may run as
//    one transaction, which keeps their order.
// 3. In free order, no write overtakes a write on several keys. Such a write, a delete and a script that may write wait for all earlier
//    work, because they may release a lock. Only repeats of one command on single keys overlap among those.
// 4. Work waits only for earlier work of its connection, so the queues cannot deadlock.
// 5. In strict order, once a write has failed for a fault or a limit of the store, no later write of that pipeline runs.

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>
/// The order of one connection's work across keys. It holds work back until the earlier work that it must not overtake has finished.
/// <see cref="KeyQueues"/> keeps the order for each key, and calls this under its lock.
/// </summary>
/// <param name="isStrict">Whether no command may overtake another.</param>
internal sealed class PipelineOrder(bool isStrict)
{
    /// <summary>A transaction that writes is answered after one round or two, but stores each key twice.</summary>
    private const int WriteRounds = 2;

    /// <summary>A longer chain keeps the replicas busier between its rounds, but holds its keys for longer.</summary>
    private const int MaxChain = 512;

    private readonly LinkedList<QueuedWork> _unfinished = [];

    /// <summary>The latest work that the next one may overlap with. Work that may overlap shares a run number.</summary>
    private QueuedWork? _latest;
    private long _runs;
    private int _held, _leaders;

    public void Add(QueuedWork work)
    {
        var continues = _latest is not null && (work.IsPartWith(_latest) || (!isStrict && work.WaitsForAll && work.Repeats(_latest)));
        work.Run = continues ? _latest!.Run : ++_runs;
        work.IsHeld = WaitsForAll(work) ? _unfinished.Count > 0 : work.Writes && _leaders > 0;
        if (isStrict || work.Writes) _latest = work;
        if (work.IsHeld) _held++;
        if (work.HoldsUpWrites) _leaders++;
        _unfinished.AddLast(work.Place);
    }

    public void Remove(QueuedWork work)
    {
        _unfinished.Remove(work.Place);
        if (work.IsHeld) _held--;
        if (work.HoldsUpWrites) _leaders--;
        if (_unfinished.Count == 0) _latest = null;
    }

    /// <summary>Releases the work that no longer waits for other keys, and marks it ready if it is first in its own keys' queues.</summary>
    public void Release(Queue<QueuedWork> ready)
    {
        var (isBehindRun, isBehindLeader) = (false, isStrict);
        for (var place = _unfinished.First; place is not null && _held > 0; place = place.Next)
        {
            var work = place.Value;
            isBehindRun |= work.Run != _unfinished.First!.Value.Run;
            if (isBehindRun && isBehindLeader) return;
            isBehindLeader |= work.HoldsUpWrites;
            if (!work.IsHeld || (isBehindRun && work.WaitsForAll)) continue;
            (work.IsHeld, _held) = (false, _held - 1);
            if (work.BusyKeys == 0 && !work.IsTaken) ready.Enqueue(work);
        }
    }

    /// <summary>
    /// The oldest work and what follows it, if that takes fewer round trips as one transaction than in turn. An atomic step keeps every
    /// order. Null otherwise.
    /// </summary>
    public List<QueuedWork>? ChainFrom(QueuedWork first, long maxBytes)
    {
        if (_held == 0 || first.Place.Previous is not null || !WaitsForAll(first)) return null;
        var (chain, keys) = (new List<QueuedWork>(), new HashSet<ScriptKey>());
        var (rounds, length, run, commands, writes, publishes) = (0, 0, 0L, 0, false, false);
        for (var place = first.Place; place?.Value is { IsTaken: false, MayJoin: true } work; place = place.Next)
        {
            // The store sends the messages of scripts, which would overtake those of an earlier MULTI.
            if (publishes && work.Batch.FirstScript is not null) break;
            publishes |= work.MessageBytes > 0;
            keys.UnionWith(work.Keys);
            if (keys.Count > MaxChain || work.Batch.IsResp3 != first.Batch.IsResp3
                || (commands += work.Batch.Commands.Length) > MaxChain || (maxBytes -= work.Bytes) < 0) break;
            chain.Add(work);
            if (!WaitsForAll(work)) continue;
            writes |= work.Writes;
            if (work.Run != run) rounds += work.HoldsUpWrites ? WriteRounds : 1;
            (length, run) = (chain.Count, work.Run);
        }

        // One key's proposer runs its commands in one round. But it goes on after one that meets a limit, and strict order must not.
        return rounds > (writes ? WriteRounds : 1) && (isStrict || keys.Count > 1) ? chain[..length] : null;
    }

    private bool WaitsForAll(QueuedWork work) => isStrict || work.WaitsForAll;
}
