using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>The first phase: it takes the locks, and stages the writes.</summary>
internal sealed partial class TransactionAttempt
{
    private const int HeartbeatsPerTimeout = 3;

    private readonly long _written = Math.Max(run.Peers.Time.GetUtcNow().ToUnixTimeMilliseconds(), run.Cutoff + 1);
    private readonly KeyLock[] _locks = new KeyLock[run.Targets.Length];

    /// <summary>The keys that have an intent, or may get one from a prepare without an answer.</summary>
    private readonly bool[] _mayBeLocked = new bool[run.Targets.Length];
    private Task _renewing = Task.CompletedTask;
    private long _highestBallot;

    /// <summary>A prepare has failed. Others need not wait for this attempt while its remaining prepares end.</summary>
    private volatile bool _isDoomed;
    private volatile bool _hasRenewed;

    private enum KeyLock
    {
        None,
        Locked,
        Staged,
    }

    private bool MayCommitElsewhere => isStaged && _mayBeLocked.Index().All(key => key.Item || run.IsUnlocked(key.Index));

    private async Task<(PlanResult? Result, bool IsPrepared)> PrepareWithHeartbeatsAsync()
    {
        var preparing = PrepareAllAsync();
        while (!await Waits.EndsWithinAsync(preparing, run.Peers.Options.ReplicaTimeout / HeartbeatsPerTimeout, _time)) Renew();
        return await preparing;
    }

    private void Renew()
    {
        _hasRenewed = true;
        if (_renewing.IsCompleted) _renewing = RenewAsync();

        async Task RenewAsync()
        {
            await _opening;
            await run.Registers.DecideAsync(id, _isDoomed ? OwnAbort : TableAction.Renew, run.PrepareDeadline);
        }
    }

    /// <summary>After an exception, it is not known which prepares have taken effect.</summary>
    private void AssumeAllPrepared()
    {
        IsInDoubt = _isDoomed = true;
        Array.Fill(_locks, KeyLock.Staged);
        Array.Fill(_mayBeLocked, true);
    }

    /// <summary>An older transaction may be waiting for this one, and cannot abort it while it is staging.</summary>
    private void OnBlocked(ObjectKey key)
    {
        run.Contended.Note(manifest.Keys.Prepend(key));
        if (isStaged && !_hasRenewed) Renew();
    }

    private async Task<(PlanResult? Result, bool IsPrepared)> PrepareAllAsync()
    {
        var result = await LockAndReadAsync();
        if (result is not { Error: null } || result.Answers.Any(Register.MetLimit)) return (result, false);
        if (run.Plan.Then is null) return (result, true);
        if (await run.Plan.Then(result.Answers) is not { } more) return (result, false);
        var (steps, results) = (more.ToDictionary(static each => each.Key, static each => each.Steps), new RegisterResult[_locks.Length]);
        await PrepareAsync(i => steps.GetValueOrDefault(run.Targets[i].Key, []), results);
        return KeyRounds.ResultOf(results, run.Plan.MaxBytes) is { } second
            ? (second with { Answers = result.Answers }, second.Error is null)
            : default;
    }

    /// <summary>Runs the plan's own steps.</summary>
    private async Task<PlanResult?> LockAndReadAsync()
    {
        var (results, keys) = (new RegisterResult[_locks.Length], run.Plan.Keys);
        var first = run.Contended.FirstOf(keys.Select(static each => each.Key)) is { } lowest && !run.IsUnlocked(lowest) ? lowest : -1;
        if ((first < 0 || await PrepareAsync(i => i == first ? keys[i].Steps : [], results))
            && await PrepareAsync(i => i == first || run.IsUnlocked(i) ? [] : keys[i].Steps, results)
            && run.ReadsWithoutLocks && !await run.TryReadUnlockedAsync(results, _written, isStaged ? id.LastTerm : null))
        {
            // A staging entry does not list those keys, so only another attempt can lock them.
            if (isStaged) return null;
            await PrepareAsync(i => run.IsUnlocked(i) ? keys[i].Steps : [], results);
        }

        return KeyRounds.ResultOf(results, run.Plan.MaxBytes);
    }

    /// <summary>Prepares the keys that have steps, and fills in their results. True if it has got all those locks.</summary>
    private async Task<bool> PrepareAsync(Func<int, ImmutableArray<RegisterOperation>> stepsOf, RegisterResult[] results)
    {
        int[] asked = [.. Enumerable.Range(0, results.Length).Where(i => !stepsOf(i).IsEmpty)];
        if (asked.Length == 0) return true;
        var left = Math.Max(0, run.Plan.MaxBytes - results.Sum(static result => result.Answer?.Bytes() ?? 0));
        var answered = await KeyRounds.RunAsync(asked.Length, left, async (at, room) =>
        {
            var (target, part) = (run.Targets[asked[at]], new KeyPart(stepsOf(asked[at]), room) { Owner = id, Written = _written });
            var prepare = new RegisterOperation(RegisterAction.Prepare) { Part = part, WaitsBriefly = isStaged && !_hasRenewed };
            var result = await run.Registers.PrepareAsync(target, prepare, run.PrepareDeadline, () => OnBlocked(target.Key));
            if (result.Error is not null) _isDoomed = true;
            return result;
        });
        foreach (var (i, result) in asked.Zip(answered))
        {
            var (error, answer, _) = results[i] = result;
            IsInDoubt |= error?.Outcome == FailureOutcome.Unknown;
            _mayBeLocked[i] |= IsLocked(result) || error?.Outcome == FailureOutcome.Unknown;
            if (answer?.Kind == AnswerKind.Outdated) run.Cutoff = Math.Max(run.Cutoff, answer.Number);
            if (answer?.Kind != AnswerKind.Done) continue;
            _locks[i] = answer.Revision == 0 ? KeyLock.Locked : KeyLock.Staged;
            _highestBallot = Math.Max(_highestBallot, answer.Number);
        }

        run.Commits.NoteBallot(_highestBallot);
        return Array.TrueForAll(answered, IsLocked);
    }

    private static bool IsLocked(RegisterResult result) => result.Answer?.Kind == AnswerKind.Done && !Register.MetLimit(result.Answer);
}
