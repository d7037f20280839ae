using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>What the transactions of a node share.</summary>
internal sealed record TransactionServices(
    Peers Peers, Registers Registers, TableChoice Tables, SnapshotReads Snapshots, ParallelCommits Commits, OwnCommits OwnCommits,
    ContendedKeys Contended, Piggyback Piggyback, ILogger<TransactionRun> Logger);

/// <summary>Runs a plan until an attempt ends it, or its time is up. All attempts have the age of the first, so none starves.</summary>
/// <param name="services">The node.</param>
/// <param name="plan">The plan.</param>
/// <param name="targets">One for each key of the plan.</param>
internal sealed class TransactionRun(TransactionServices services, TransactionPlan plan, DataTarget[] targets)
{
    private const int ReadsAtProposers = 2;

    /// <summary>From so many keys on, their locks cost more than the two rounds that it takes to read them without.</summary>
    private const int MinUnlockedKeys = 4;

    /// <summary>A transaction with a larger manifest would slow all those that share the node's table.</summary>
    private const int MaxSharedManifestBytes = 1024;

    private static readonly RegisterOperation Peek = new(RegisterAction.Peek);
    private static readonly Backoff Retry = Backoff.FromMilliseconds(4, 256);

    private static readonly RequestError OutOfTime = new RequestError(
        KvErrorCode.QuorumNotMet, "The transaction did not get all its keys in time. The request was not done.").NotDone();

    private readonly long _began = services.Peers.Time.GetTimestamp();

    /// <summary>For each key, whether a snapshot reads it while the others are locked; null for none.</summary>
    private bool[]? _unlocked;
    private bool _hasMissedSnapshot;

    public Peers Peers => services.Peers;

    public Registers Registers => services.Registers;

    public ParallelCommits Commits => services.Commits;

    public OwnCommits OwnCommits => services.OwnCommits;

    public ContendedKeys Contended => services.Contended;

    public Piggyback Piggyback => services.Piggyback;

    public ILogger Logger => services.Logger;

    /// <summary>Completes when the last attempt has settled its keys, which may be after the answer.</summary>
    public Task Ending { get; set; } = Task.CompletedTask;

    public TransactionPlan Plan => plan;

    public DataTarget[] Targets => targets;

    /// <summary>The latest cutoff of a range delete that a proposer has reported.</summary>
    public long Cutoff { get; set; }

    public TimeSpan Left => Timeout - Peers.Time.GetElapsedTime(_began);

    /// <summary>The rest of the time is for the commit. So a transaction that waits too long fails with a known outcome.</summary>
    public DateTimeOffset PrepareDeadline => Peers.Time.GetUtcNow() + Left - (Timeout / 5);

    /// <summary>False for a Redis client, which expects to wait under load.</summary>
    public bool HasDeadline => plan.NotAfter is not null;

    /// <summary>How long it may wait for others of its node.</summary>
    public TimeSpan Patience => TimeSpan.FromTicks(Math.Max(0, Left.Ticks / 2));

    public bool OnlyReads => plan.Then is null && plan.Keys.All(static key => !key.Steps.Any(static step => step.Writes()));

    public bool ReadsWithoutLocks => _unlocked is not null;

    /// <summary>A proposer of release 0.3.0 would store the other commands beside one that has met a limit.</summary>
    private bool SuitsOneProposer =>
        plan is { Then: null, Keys: [var only] } && (Commits.AreAllowed || only.Steps.All(static step => step.Commands is null));

    /// <summary>The decision survives as many failures as the best replicated of its keys.</summary>
    private int TableN => Math.Max(RegisterRecords.InternalN, targets.Max(static target => target.Bucket.N));

    private TimeSpan Timeout { get; } = targets[0].Deadline - services.Peers.Time.GetUtcNow();

    /// <summary>A run whose time begins now.</summary>
    public TransactionRun Anew(TransactionPlan next, IEnumerable<DataTarget> keys)
    {
        var deadline = Peers.Time.GetUtcNow() + Peers.Options.RequestTimeout;
        return new(services, next, [.. keys.Select(key => key with { Deadline = deadline })]);
    }

    /// <summary>Null if the plan needs locks. It has changed nothing then.</summary>
    public async ValueTask<PlanResult?> TryWithoutLocksAsync()
    {
        if (!OnlyReads) return SuitsOneProposer ? await WriteOneKeyAsync() : null;
        if (plan.Keys.All(key => services.Snapshots.Takes(key.Steps))
            && await services.Snapshots.TryReadAsync(targets, plan.Keys, plan.MaxBytes) is { } results)
            return KeyRounds.ResultOf(results, plan.MaxBytes);
        for (var i = 0; i < ReadsAtProposers; i++)
            if (await ReadAsync() is { } read) return read;
        return null;
    }

    /// <summary>Runs two-phase commit. It gives up its place in the <see cref="LockQueue"/> when all keys are prepared.</summary>
    public async Task<PlanResult> LockAsync(IDisposable? place)
    {
        // Reads without locks do not count toward the age. Otherwise each such transaction would abort all that came meanwhile.
        var started = Peers.Time.GetUtcNow().UtcTicks;
        _unlocked = FindUnlocked();
        for (var (pause, isParallel) = (Retry.First, Commits.AreAllowed); Left > Timeout / 5; pause = Retry.After(pause))
        {
            var (error, attempt) = isParallel ? (null, Open(started)) : await BeginAsync(started);
            if (attempt is null) return new(error, []);
            if (await attempt.RunAsync(place) is { } result) return result;
            TransactionMetrics.Retries.Add(1);
            // A begin tries other tables, and takes no lock before it has its entry.
            isParallel &= !attempt.WasRefused;
            // Each such attempt leaves an entry for the sweep, and its cause may last.
            if (attempt.IsInDoubt) await Task.Delay(pause, Peers.Time);
        }

        return new(OutOfTime, []);
    }

    public bool IsUnlocked(int key) => _unlocked?[key] == true;

    /// <summary>
    /// Reads the keys that get no lock, and fills in their results. The locks on the others are held from before until the commit, so the
    /// transaction takes effect at the moment of this snapshot. False if the keys need locks after all.
    /// </summary>
    /// <param name="results">One for each key of the plan.</param>
    /// <param name="written">The time of the transaction's writes, in Unix milliseconds.</param>
    /// <param name="lastTerm">That of a staging transaction; otherwise null.</param>
    public async ValueTask<bool> TryReadUnlockedAsync(RegisterResult[] results, long written, long? lastTerm)
    {
        int[] keys = [.. Enumerable.Range(0, targets.Length).Where(IsUnlocked)];
        var writer = new SnapshotWriter(written, lastTerm, Locked: targets[Array.IndexOf(_unlocked!, false)]);
        var read = await services.Snapshots.TryReadAsync(
            Array.ConvertAll(keys, i => targets[i]), [.. keys.Select(i => plan.Keys[i])], plan.MaxBytes, writer);
        foreach (var (i, result) in keys.Zip(read ?? [])) results[i] = result;
        Commits.Snapshots.Note(isHit: read is not null);
        _hasMissedSnapshot |= read is null;
        return read is not null;
    }

    private bool[]? FindUnlocked()
    {
        if (plan.Then is not null || plan.Keys.Length <= MinUnlockedKeys || OnlyReads) return null;
        bool[] unlocked = [.. plan.Keys.Select(key => services.Snapshots.Takes(key.Steps))];
        return unlocked.AsSpan().Count(true) >= MinUnlockedKeys ? unlocked : null;
    }

    /// <summary>One round of consensus is atomic by itself.</summary>
    private async Task<PlanResult?> WriteOneKeyAsync()
    {
        var result = await Registers.RunAsync(targets[0], new(RegisterAction.Commands) { Part = new(plan.Keys[0].Steps, plan.MaxBytes) });
        if (result.Error is { Outcome: FailureOutcome.Unknown }) return new(result.Error, []);
        return KeyRounds.ResultOf([result], plan.MaxBytes);
    }

    /// <summary>
    /// Reads twice, and writes nothing (Idziorek et al., 2023, section 3.4). If no key has changed, all had these values at the moment
    /// between the two passes. Null if one has.
    /// </summary>
    private async Task<PlanResult?> ReadAsync()
    {
        var stamps = targets.Length == 1 ? [default] : await Task.WhenAll(targets.Select(target => Registers.RunAsync(target, Peek)));
        if (Array.Find(stamps, static stamp => stamp.Error is not null).Error is { } error) return new(error, []);
        var results = await KeyRounds.RunAsync(targets.Length, plan.MaxBytes, (i, room) => Registers.RunAsync(
            targets[i], new(RegisterAction.Read) { Part = new(plan.Keys[i].Steps, room) { Stamp = stamps[i].Answer?.Number } }));
        return KeyRounds.ResultOf(results, plan.MaxBytes);
    }

    /// <summary>Writes an entry with this node's number, and does not wait for that.</summary>
    private TransactionAttempt Open(long started)
    {
        var isStaged = plan.PreparesEachKeyOnce && (!ReadsWithoutLocks || MayCommitBeforeSnapshot()) && Commits.TryBeginStaging();
        var manifest = ManifestOf(started, targets.Where((_, i) => !isStaged || !IsUnlocked(i))) with { LastTerm = Commits.LastTerm() };
        foreach (var target in targets) manifest.Replicas[target.Key.Bucket] = target.Bucket.N;
        var (n, encoded) = (TableN, manifest.Write());
        var table = OwnTableFor(encoded) ?? services.Tables.Beside(n, targets[0].Key);
        var attempt = new TransactionAttempt(this, manifest.IdOf(n, table, Commits.NextNumber()), manifest, isStaged);
        attempt.Open(encoded);
        return attempt;
    }

    /// <summary>No condition may depend on the snapshot, and that should be likely to succeed.</summary>
    private bool MayCommitBeforeSnapshot() => !_hasMissedSnapshot && Commits.Snapshots.IsGood
        && plan.Keys.Where((_, i) => IsUnlocked(i))
            .All(static key => key.Steps.All(static step => step is { Action: RegisterAction.Read, Condition: null }));

    private Manifest ManifestOf(long started, IEnumerable<DataTarget> listed) => new(
        started, PrepareDeadline.ToUnixTimeMilliseconds(), Peers.Catalog.State.Version, [.. listed.Select(static target => target.Key)]);

    private int? OwnTableFor(ImmutableArray<byte> manifest) =>
        manifest.Length <= MaxSharedManifestBytes ? services.Tables.Own(TableN) : null;

    /// <summary>Has a table write the entry, and give it a number.</summary>
    private async Task<(RequestError? Error, TransactionAttempt? Attempt)> BeginAsync(long started)
    {
        var (n, listed) = (TableN, ManifestOf(started, targets));
        var (keys, manifest) = (listed.Keys, listed.Write());
        var begin = new RegisterOperation(RegisterAction.Decide) { Table = new(TableAction.Begin, 0) { Manifest = manifest } };
        var own = OwnTableFor(manifest);
        for (var (next, pause) = (0, Retry.First); Left > Timeout / 5; (own, pause) = (null, Retry.After(pause)))
        {
            var table = own ?? services.Tables.Beside(n, keys[next++ % keys.Count]);
            var deadline = own is null ? PrepareDeadline : Peers.Time.GetUtcNow() + (Left / 2);
            var (error, answer, _) = await Registers.RunAsync(TransactionTable.KeyOf(n, table), n, begin, deadline);
            if (answer?.Number == (long)TransactionState.Pending) return (null, new(this, listed.IdOf(n, table, answer.Revision), listed));
            if (error is not null && own is null)
                return (error.NotDone() with { Detail = "No majority could record the transaction. The request was not done." }, null);
            await Task.Delay(pause, Peers.Time);
        }

        return (OutOfTime, null);
    }
}
