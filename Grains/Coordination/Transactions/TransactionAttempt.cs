// Transactions use two-phase commit with the locks of Percolator (Peng and Dabek, 2010). An intent is a key's lock, with its staged write.
// The entry in a transaction table takes the place of Percolator's primary lock: its commit is the commit point. To settle a key is to roll
// its intent forward or back. These invariants hold:
//
// 1. The entry exists before the first intent, and its number is never used again. So an intent without an entry is aborted.
// 2. Only a pending entry can commit or abort, and the decision is final. Only the coordinator commits. Any node may abort, by wound-wait
//    or when the heartbeats that renew the lease of the entry have stopped.
// 3. The coordinator commits only after every prepare has succeeded, so a committed transaction has no late prepare.
// 4. A prepare makes all checks, and a settle makes none. So every key can take a committed write.
// 5. A committed entry is forgotten only after all its keys are settled.
// 6. A key's stored value is always a committed one, and the client hears of a commit only after all written keys are settled.

using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>
/// Two-phase commit for one entry of a transaction table: prepare the keys, commit the entry, settle the keys, forget the entry.
/// </summary>
internal sealed class TransactionAttempt(TransactionRun run, TransactionId id)
{
    private const int HeartbeatsPerTimeout = 3;

    private static readonly Task<RegisterResult> Untouched = Task.FromResult<RegisterResult>(default);

    private readonly TimeProvider _time = run.Peers.Time;
    private readonly long _written = Math.Max(run.Peers.Time.GetUtcNow().ToUnixTimeMilliseconds(), run.Cutoff + 1);
    private readonly KeyLock[] _locks = new KeyLock[run.Targets.Length];

    /// <summary>A prepare has failed. Others need not wait for this attempt while its remaining prepares end.</summary>
    private volatile bool _isDoomed;

    private enum KeyLock
    {
        None,
        Locked,
        Staged,
    }

    /// <summary>A prepare has had no clear answer, and may still take effect.</summary>
    public bool IsInDoubt { get; private set; }

    /// <summary>The keys are freed even if the client has run out of time.</summary>
    private DateTimeOffset FinishDeadline =>
        _time.GetUtcNow() + (run.Left > run.Peers.Options.RequestTimeout ? run.Left : run.Peers.Options.RequestTimeout);

    /// <summary>Null if it was aborted, and another attempt may succeed.</summary>
    public async Task<PlanResult?> RunAsync(IDisposable? place)
    {
        var preparing = PrepareAllAsync();
        var renewing = Untouched;
        while (!await Waits.EndsWithinAsync(preparing, run.Peers.Options.ReplicaTimeout / HeartbeatsPerTimeout, _time))
        {
            var action = _isDoomed ? TableAction.Abort : TableAction.Renew;
            if (renewing.IsCompleted) renewing = run.Registers.DecideAsync(id, action, run.PrepareDeadline);
        }

        var (result, isPrepared) = await preparing;
        if (!isPrepared)
        {
            // Only this coordinator can commit, so it needs no agreement to abort.
            await Waits.EndsWithinAsync(SettleAsync(isCommitted: false), run.Left / 2, _time);
            return result;
        }

        // The next transaction's begin shares the round of this commit, and its prepares share those of the settles.
        place?.Dispose();
        var committing = CommitAsync(result!);
        return await Waits.EndsWithinAsync(committing, run.Left, _time) ? await committing : Unknown("The commit did not end in time.");
    }

    private async Task<(PlanResult? Result, bool IsPrepared)> PrepareAllAsync()
    {
        var result = await PrepareAsync(i => run.Plan.Keys[i].Steps);
        if (result is not { Error: null }) return (result, false);
        if (run.Plan.Then is null) return (result, true);
        if (await run.Plan.Then(result.Answers) is not { } more) return (result, false);
        var steps = more.ToDictionary(static each => each.Key, static each => each.Steps);
        var second = await PrepareAsync(i => steps.GetValueOrDefault(run.Targets[i].Key, []));
        return second is null ? default : (second with { Answers = result.Answers }, second.Error is null);
    }

    private async Task<PlanResult?> PrepareAsync(Func<int, ImmutableArray<RegisterOperation>> stepsOf)
    {
        var results = await KeyRounds.RunAsync(_locks.Length, run.Plan.MaxBytes, async (i, room) =>
        {
            if (stepsOf(i).IsEmpty) return default;
            var prepare = new RegisterOperation(RegisterAction.Prepare) { Part = new(stepsOf(i), room) { Owner = id, Written = _written } };
            var result = await run.Registers.RunAsync(run.Targets[i].Key, run.Targets[i].Bucket.N, prepare, run.PrepareDeadline);
            if (result.Error is not null) _isDoomed = true;
            return result;
        });
        foreach (var (i, (error, answer, _)) in results.Index())
        {
            IsInDoubt |= error?.Outcome == FailureOutcome.Unknown;
            if (answer?.Kind == AnswerKind.Done) _locks[i] = answer.Revision == 0 ? KeyLock.Locked : KeyLock.Staged;
            if (answer?.Kind == AnswerKind.Outdated) run.Cutoff = Math.Max(run.Cutoff, answer.Number);
        }

        return KeyRounds.ResultOf(results, run.Plan.MaxBytes);
    }

    /// <summary>
    /// The client hears of a commit only when all written keys are settled. So a backup, a listing or a scan that begins afterwards has the
    /// whole transaction, although it knows nothing of intents.
    /// </summary>
    private async Task<PlanResult?> CommitAsync(PlanResult prepared)
    {
        Invariants.Assert(!_isDoomed && !IsInDoubt, "A transaction commits only after every prepare has succeeded.");
        var (error, answer, _) = await run.Registers.DecideAsync(id, TableAction.Commit, FinishDeadline);
        if (error?.Outcome == FailureOutcome.Unknown) return Unknown("No majority confirmed the commit in time.");
        var state = error is null ? (TransactionState)answer!.Number : TransactionState.Aborted;
        var settling = SettleAsync(state == TransactionState.Committed);
        // A repeated commit finds no entry if its first try counted, and another node has finished the transaction since.
        if (state == TransactionState.Absent) return Unknown("Another node has ended the transaction.");
        if (state == TransactionState.Aborted) return null;
        return await settling ? prepared : Unknown("The transaction has committed, but not all keys have stored that yet.");
    }

    /// <summary>Frees the keys. True when all that have a staged write are settled.</summary>
    private async Task<bool> SettleAsync(bool isCommitted)
    {
        var (settle, deadline) = (new RegisterOperation(RegisterAction.Settle) { Verdict = new(id, isCommitted) }, FinishDeadline);
        var calls = new Task<RegisterResult>[_locks.Length];
        foreach (var (i, target) in run.Targets.Index())
            calls[i] = _locks[i] == KeyLock.None ? Untouched : run.Registers.RunAsync(target.Key, target.Bucket.N, settle, deadline);
        _ = EndEntryAsync(calls, isCommitted);
        return AllSucceeded(await Task.WhenAll(calls.Where((_, i) => _locks[i] == KeyLock.Staged)));
    }

    /// <summary>While an intent may remain, the entry stays for the sweep.</summary>
    private async Task EndEntryAsync(Task<RegisterResult>[] settling, bool isCommitted)
    {
        var isClean = !IsInDoubt && AllSucceeded(await Task.WhenAll(settling));
        if (isClean || !isCommitted) await run.Registers.DecideAsync(id, isClean ? TableAction.Forget : TableAction.Abort, FinishDeadline);
    }

    private static bool AllSucceeded(RegisterResult[] results) => Array.TrueForAll(results, static result => result.Error is null);

    private PlanResult Unknown(string reason) => _locks.Contains(KeyLock.Staged)
        ? new(new(KvErrorCode.QuorumNotMet, $"{reason} The outcome is unknown.") { Outcome = FailureOutcome.Unknown }, [])
        : new(new RequestError(KvErrorCode.QuorumNotMet, $"{reason} The request was not done.").NotDone(), []);
}
