using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>Runs a plan until an attempt ends it, or its time is up. All attempts have the age of the first, so none starves.</summary>
/// <param name="peers">The node.</param>
/// <param name="registers">Runs the operations.</param>
/// <param name="tables">Picks the table.</param>
/// <param name="plan">The plan.</param>
/// <param name="targets">One for each key of the plan.</param>
internal sealed class TransactionRun(Peers peers, Registers registers, TableChoice tables, TransactionPlan plan, DataTarget[] targets)
{
    private const int ReadsWithoutLocks = 2;

    /// <summary>A transaction with a larger manifest would slow all those that share the node's table.</summary>
    private const int MaxSharedManifestBytes = 1024;

    private static readonly RegisterOperation Peek = new(RegisterAction.Peek);
    private static readonly Backoff Retry = Backoff.FromMilliseconds(4, 256);

    private static readonly RequestError OutOfTime = new RequestError(
        KvErrorCode.QuorumNotMet, "The transaction did not get all its keys in time. The request was not done.").NotDone();

    private readonly long _began = peers.Time.GetTimestamp();

    public Peers Peers => peers;

    public Registers Registers => registers;

    public TransactionPlan Plan => plan;

    public DataTarget[] Targets => targets;

    /// <summary>The latest cutoff of a range delete that a proposer has reported.</summary>
    public long Cutoff { get; set; }

    public TimeSpan Left => Timeout - peers.Time.GetElapsedTime(_began);

    /// <summary>The rest of the time is for the commit. So a transaction that waits too long fails with a known outcome.</summary>
    public DateTimeOffset PrepareDeadline => peers.Time.GetUtcNow() + Left - (Timeout / 5);

    /// <summary>False for a Redis client, which expects to wait under load.</summary>
    public bool HasDeadline => plan.NotAfter is not null;

    /// <summary>How long it may wait for others of its node.</summary>
    public TimeSpan Patience => TimeSpan.FromTicks(Math.Max(0, Left.Ticks / 2));

    public bool OnlyReads => plan.Then is null && plan.Keys.All(static key => !key.Steps.Any(static step => step.Writes()));

    private TimeSpan Timeout { get; } = targets[0].Deadline - peers.Time.GetUtcNow();

    /// <summary>A run whose time begins now.</summary>
    public TransactionRun Anew(TransactionPlan next, IEnumerable<DataTarget> keys)
    {
        var deadline = peers.Time.GetUtcNow() + peers.Options.RequestTimeout;
        return new(peers, registers, tables, next, [.. keys.Select(key => key with { Deadline = deadline })]);
    }

    /// <summary>Null if the plan needs locks. It has changed nothing then.</summary>
    public async ValueTask<PlanResult?> TryWithoutLocksAsync()
    {
        if (!OnlyReads) return plan is { Then: null, Keys.Length: 1 } ? await WriteOneKeyAsync() : null;
        for (var i = 0; i < ReadsWithoutLocks; i++)
            if (await ReadAsync() is { } read) return read;
        return null;
    }

    /// <summary>Runs two-phase commit. It gives up its place in the <see cref="LockQueue"/> when all keys are prepared.</summary>
    public async Task<PlanResult> LockAsync(IDisposable? place)
    {
        // Reads without locks do not count toward the age. Otherwise each such transaction would abort all that came meanwhile.
        var started = peers.Time.GetUtcNow().UtcTicks;
        for (var pause = Retry.First; Left > Timeout / 5; pause = Retry.After(pause))
        {
            var (error, id) = await BeginAsync(started);
            if (id is null) return new(error, []);
            var attempt = new TransactionAttempt(this, id);
            if (await attempt.RunAsync(place) is { } result) return result;
            TransactionMetrics.Retries.Add(1);
            // Each such attempt leaves an entry for the sweep, and its cause may last.
            if (attempt.IsInDoubt) await Task.Delay(pause, peers.Time);
        }

        return new(OutOfTime, []);
    }

    /// <summary>One round of consensus is atomic by itself.</summary>
    private async Task<PlanResult?> WriteOneKeyAsync()
    {
        var result = await registers.RunAsync(targets[0], new(RegisterAction.Commands) { Part = new(plan.Keys[0].Steps, plan.MaxBytes) });
        if (result.Error is { Outcome: FailureOutcome.Unknown }) return new(result.Error, []);
        return KeyRounds.ResultOf([result], plan.MaxBytes);
    }

    /// <summary>
    /// Reads twice, and writes nothing (Idziorek et al., 2023, section 3.4). If no key has changed, all had these values at the moment
    /// between the two passes. Null if one has.
    /// </summary>
    private async Task<PlanResult?> ReadAsync()
    {
        var stamps = targets.Length == 1 ? [default] : await Task.WhenAll(targets.Select(target => registers.RunAsync(target, Peek)));
        if (Array.Find(stamps, static stamp => stamp.Error is not null).Error is { } error) return new(error, []);
        var results = await KeyRounds.RunAsync(targets.Length, plan.MaxBytes, (i, room) => registers.RunAsync(
            targets[i], new(RegisterAction.Read) { Part = new(plan.Keys[i].Steps, room) { Stamp = stamps[i].Answer?.Number } }));
        return KeyRounds.ResultOf(results, plan.MaxBytes);
    }

    /// <summary>The decision survives as many failures as the best replicated of its keys.</summary>
    private async Task<(RequestError? Error, TransactionId? Id)> BeginAsync(long started)
    {
        var n = Math.Max(RegisterRecords.InternalN, targets.Max(static target => target.Bucket.N));
        List<ObjectKey> keys = [.. targets.Select(static target => target.Key)];
        var manifest = new Manifest(started, PrepareDeadline.ToUnixTimeMilliseconds(), peers.Catalog.State.Version, keys).Write();
        var begin = new RegisterOperation(RegisterAction.Decide) { Table = new(TableAction.Begin, 0) { Manifest = manifest } };
        var own = manifest.Length <= MaxSharedManifestBytes ? tables.Own(n) : null;
        for (var (next, pause) = (0, Retry.First); Left > Timeout / 5; (own, pause) = (null, Retry.After(pause)))
        {
            var table = own ?? tables.Beside(n, keys[next++ % keys.Count]);
            var deadline = own is null ? PrepareDeadline : peers.Time.GetUtcNow() + (Left / 2);
            var (error, answer, _) = await registers.RunAsync(TransactionTable.KeyOf(n, table), n, begin, deadline);
            if (answer?.Number == (long)TransactionState.Pending) return (null, new(n, table, answer.Revision, started));
            if (error is not null && own is null)
                return (error.NotDone() with { Detail = "No majority could record the transaction. The request was not done." }, null);
            await Task.Delay(pause, peers.Time);
        }

        return (OutOfTime, null);
    }
}
