// Transactions use two-phase commit with the locks of Percolator (Peng and Dabek, 2010), and the parallel commits of CockroachDB (Taft et
// al., 2020). An intent is a key's lock, with its staged write. The transaction's entry in a table lists its keys, and is written beside
// the intents. To settle a key is to roll its intent forward or back. These invariants hold:
//
// 1. The table decides, and its decision is final. No key is settled forward before the entry says "committed".
// 2. A staging entry and all its intents, each proposed no later than the transaction's last term, are a commit. The coordinator answers
//    the client then, unless it has sent a heartbeat, which makes the entry pending. It does that as soon as it waits for a lock. So the
//    keys that it reads without locks must have no conditions, and their snapshot must prove that no recovery has freed the others.
// 3. Another node aborts a staging entry only if it finds a key without the intent, in a later term. If it finds all, it commits. An entry
//    cannot be written after the last term, so one that is absent in a later term is aborted.
// 4. Only the coordinator commits a pending entry, and only after every prepare has succeeded. Any node may abort one, by wound-wait or
//    when its heartbeats have stopped.
// 5. The coordinator aborts without the table only if no other node can commit.
// 6. A prepare makes all checks, and a settle makes none. So every key can take a committed write.
// 7. A committed entry is forgotten only after all its keys are settled.
// 8. A key's stored value is always a committed one, but a client may hear of a later one. Whoever reads stored records without their
//    proposers takes the staged write from OwnCommits, or first has AcknowledgedIntents settle them.
//
// Below feature level 3, the entry is written first and gets its number from the table, and the answer follows the settles.

using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>One entry of a transaction table: prepare the keys, commit the entry, settle the keys, forget the entry.</summary>
/// <remarks><paramref name="isStaged"/>: the entry is sent as staging, so another node may commit it.</remarks>
internal sealed partial class TransactionAttempt(TransactionRun run, TransactionId id, Manifest manifest, bool isStaged = false)
{
    private static readonly Task<RegisterResult> Untouched = Task.FromResult<RegisterResult>(default);

    private readonly TimeProvider _time = run.Peers.Time;
    private readonly long _began = run.Peers.Time.GetTimestamp();

    /// <summary>The write of the entry. Its result has no answer if the table has given the number.</summary>
    private Task<RegisterResult> _opening = Untouched;

    /// <summary>How long it took to get the answer that was given before the settles; null without one.</summary>
    private TimeSpan? _answeredAfter;

    /// <summary>See <see cref="DecideAsync"/>.</summary>
    private TransactionState? _decision;

    /// <summary>A prepare or the entry has had no clear answer, and may still take effect.</summary>
    public bool IsInDoubt { get; private set; }

    /// <summary>The table had no room for the entry, or did not answer.</summary>
    public bool WasRefused { get; private set; }

    private TableAction OwnAbort => id.IsParallel() ? TableAction.Withdraw : TableAction.Abort;

    /// <summary>The keys are freed even if the client has run out of time.</summary>
    private DateTimeOffset FinishDeadline =>
        _time.GetUtcNow() + (run.Left > run.Peers.Options.RequestTimeout ? run.Left : run.Peers.Options.RequestTimeout);

    /// <summary>Writes the entry beside the prepares that follow.</summary>
    public void Open(ImmutableArray<byte> encoded)
    {
        var action = isStaged ? TableAction.Stage : TableAction.Open;
        run.Piggyback.Release();
        _opening = run.Registers.DecideAsync(id, action, _time.GetUtcNow() + (run.Left / 2), manifest: encoded);
    }

    /// <summary>Null if it was aborted, and another attempt may succeed.</summary>
    public async Task<PlanResult?> RunAsync(IDisposable? place)
    {
        var preparing = PrepareWithHeartbeatsAsync();
        await ((Task)preparing).ConfigureAwait(Turns.InTurn);
        if (!preparing.IsCompletedSuccessfully)
        {
            AssumeAllPrepared();
            run.Ending = EndAsync(result: null, isPrepared: false, new());
        }

        var (result, isPrepared) = await preparing;
        // The next transaction's prepares wait at the proposers, and share the rounds of these settles.
        if (isPrepared) place?.Dispose();
        var answer = new TaskCompletionSource<PlanResult?>();
        run.Ending = EndAsync(result, isPrepared, answer);
        if (await Waits.EndsWithinAsync(answer.Task, isPrepared ? run.Left : run.Left / 2, _time)) return await answer.Task;
        return ResultOf(result, isPrepared, areSettled: false);
    }

    /// <summary>Gives the answer as soon as it is certain, and goes on until the keys are free.</summary>
    private async Task EndAsync(PlanResult? result, bool isPrepared, TaskCompletionSource<PlanResult?> answer)
    {
        try
        {
            await RecordDecisionAsync(isPrepared, AnswerEarly);
            Invariants.Assert(!answer.Task.IsCompleted || _decision != TransactionState.Aborted, "An answered transaction has committed.");
            var isCommitted = _decision == TransactionState.Committed;
            if (isPrepared && isCommitted && id.IsParallel()) AnswerEarly();
            // The next attempt waits at each key for its settle.
            if (isPrepared && _decision == TransactionState.Aborted) answer.TrySetResult(null);
            await PiggybackAsync();
            var areSettled = _decision is not null && await SettleAsync(isCommitted);
            answer.TrySetResult(ResultOf(result, isPrepared, areSettled));
        }
        catch (Exception exception)
        {
            run.Logger.TransactionNotEnded(exception.Reason());
            answer.TrySetResult(ResultOf(result, isPrepared, areSettled: false));
        }
        finally
        {
            run.OwnCommits.Remove(id);
        }

        void AnswerEarly()
        {
            if (answer.Task.IsCompleted) return;
            var bytes = run.Plan.Keys.Sum(static key => key.Bytes() + NodeLink.BytesPerMessage);
            if (!run.OwnCommits.TryAdd(id, bytes)) return;
            _answeredAfter = _time.GetElapsedTime(_began);
            answer.SetResult(result);
        }
    }

    private async Task RecordDecisionAsync(bool isPrepared, Action onParallelCommit)
    {
        try
        {
            _decision = await DecideAsync(isPrepared, onParallelCommit);
        }
        finally
        {
            if (isStaged) run.Commits.EndStaging();
        }
    }

    /// <summary>Many transactions share their rounds anyway, and others may be waiting for a contended key.</summary>
    private Task PiggybackAsync() => _answeredAfter is { } round && !run.Commits.AreMany && !run.Contended.ContainsAny(manifest.Keys)
        ? run.Piggyback.WaitAsync(round)
        : Task.CompletedTask;

    private PlanResult? ResultOf(PlanResult? result, bool isPrepared, bool areSettled) => _decision switch
    {
        null => Unknown("No majority confirmed the commit in time."),
        TransactionState.Aborted => isPrepared ? null : result,
        TransactionState.Committed when isPrepared =>
            areSettled || id.IsParallel() ? result : Unknown("The transaction has committed, but not all keys have stored that yet."),
        _ => Unknown("Another node has ended the transaction."),
    };

    /// <summary>Committed or aborted; absent if another node has ended it in an unknown way; null if the table has not answered.</summary>
    private async Task<TransactionState?> DecideAsync(bool isPrepared, Action onParallelCommit)
    {
        if (!isPrepared && !MayCommitElsewhere) return TransactionState.Aborted;
        var opened = await _opening;
        var entry = id.IsParallel() ? Registers.StateOf(opened) : TransactionState.Pending;
        if (opened.Answer is { } answer) run.Commits.NoteBallot(answer.Revision);
        WasRefused = entry is null or TransactionState.Aborted;
        IsInDoubt |= opened.Error?.Outcome == FailureOutcome.Unknown;
        if (entry is TransactionState.Committed or TransactionState.Aborted) return entry;
        if (!isPrepared || entry is null or TransactionState.Absent)
            return isStaged && opened.Error?.Outcome != FailureOutcome.NotDone ? await WithdrawAsync() : TransactionState.Aborted;

        Invariants.Assert(!_isDoomed && !IsInDoubt, "A transaction commits only after every prepare has succeeded.");
        if (entry == TransactionState.Staging && !_hasRenewed && CasPaxos.TermOf(_highestBallot) <= id.LastTerm) onParallelCommit();
        await PiggybackAsync();
        var commit = await run.Registers.DecideAsync(id, TableAction.Commit, FinishDeadline);
        if (commit.Error?.Outcome == FailureOutcome.NotDone && !isStaged) return TransactionState.Aborted;
        return Registers.StateOf(commit) is var state && state == TransactionState.Expected ? TransactionState.Absent : state;
    }

    /// <summary>Aborts an entry that another node might commit.</summary>
    private async Task<TransactionState?> WithdrawAsync()
    {
        var fences = Registers.StateOf(await _opening) is null;
        var state = Registers.StateOf(await run.Registers.DecideAsync(id, TableAction.Withdraw, FinishDeadline, fences));
        if (state is not (TransactionState.Absent or TransactionState.Expected)) return state;
        // A committed entry is forgotten only when no key has its intent any more.
        var found = await run.Registers.FindIntentsAsync(id, manifest, FinishDeadline);
        return found.Some ? TransactionState.Aborted : TransactionState.Absent;
    }

    /// <summary>Frees the keys. True when all that have a staged write are settled.</summary>
    private async Task<bool> SettleAsync(bool isCommitted)
    {
        var (settle, deadline) = (new RegisterOperation(RegisterAction.Settle) { Verdict = new(id, isCommitted) }, FinishDeadline);
        var calls = new Task<RegisterResult>[_locks.Length];
        foreach (var (i, target) in run.Targets.Index())
            calls[i] = _locks[i] is KeyLock.None ? Untouched : run.Registers.RunAsync(target.Key, target.Bucket.N, settle, deadline);
        _ = EndEntryAsync(calls, isCommitted);
        return AllSucceeded(await Task.WhenAll(calls.Where((_, i) => _locks[i] == KeyLock.Staged)));
    }

    /// <summary>While an intent may remain, the entry stays for the sweep.</summary>
    private async Task EndEntryAsync(Task<RegisterResult>[] settling, bool isCommitted)
    {
        var isClean = AllSucceeded(await Task.WhenAll(settling)) && !IsInDoubt;
        await _opening;
        await PiggybackAsync();
        if (isClean || !isCommitted) await run.Registers.DecideAsync(id, isClean ? TableAction.Forget : OwnAbort, FinishDeadline);
    }

    private static bool AllSucceeded(RegisterResult[] results) => Array.TrueForAll(results, static result => result.Error is null);

    private PlanResult Unknown(string reason) => _locks.Contains(KeyLock.Staged) || (IsInDoubt && !run.OnlyReads)
        ? new(new(KvErrorCode.QuorumNotMet, $"{reason} The outcome is unknown.") { Outcome = FailureOutcome.Unknown }, [])
        : new(new RequestError(KvErrorCode.QuorumNotMet, $"{reason} The request was not done.").NotDone(), []);
}
