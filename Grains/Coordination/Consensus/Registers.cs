using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Consensus;

/// <summary>An operation's answer with the proposer's time, or why it has none.</summary>
internal readonly record struct RegisterResult(RequestError? Error, RegisterAnswer? Answer = null, DateTimeOffset At = default);

/// <summary>
/// The coordinator's side of linearizable buckets. It gives an operation to the first home replica that can run it, and retries wherever
/// the operation cannot then take effect twice.
/// </summary>
internal sealed partial class Registers(Peers peers, ConsensusCalls links)
{
    private static readonly Backoff Retry = Backoff.FromMilliseconds(4, 128);

    public Task<RegisterResult> RunAsync(DataTarget target, RegisterOperation operation) =>
        RunAsync(target.Key, target.Bucket.N, operation, target.Deadline);

    public Task<RegisterResult> RunAsync(ObjectKey key, int n, RegisterOperation operation, DateTimeOffset deadline) =>
        new Attempts(this, peers, links, key, n, operation, deadline).RunAsync();

    /// <summary>Runs a prepare, and tells its transaction if it has to wait for another.</summary>
    public Task<RegisterResult> PrepareAsync(DataTarget target, RegisterOperation prepare, DateTimeOffset deadline, Action onBlocked) =>
        new Attempts(this, peers, links, target.Key, target.Bucket.N, prepare, deadline) { OnBlocked = onBlocked }.RunAsync();

    /// <summary>Runs an operation in a term after the given one. So nothing that was proposed until then can appear later.</summary>
    private Task<RegisterResult> RunAfterAsync(long term, ObjectKey key, int n, RegisterOperation operation, DateTimeOffset deadline) =>
        new Attempts(this, peers, links, key, n, operation, deadline) { AfterTerm = term }.RunAsync();

    /// <summary>
    /// Reads the keys that a listing or a scan is unsure of. Where replicas differ, one may hold a write that is never chosen, and only
    /// consensus can tell. False if a read failed. A lost key has an answer of that kind.
    /// </summary>
    public async Task<bool> TryReadEachAsync(
        string bucket, IEnumerable<string> keys, int n, Func<DateTimeOffset> deadline, Action<string, RegisterAnswer> take)
    {
        const int ReadsAtOnce = 32;
        foreach (var some in keys.Chunk(ReadsAtOnce))
        {
            var results = await Task.WhenAll(some.Select(key => RunAsync((bucket, key), n, RegisterOperation.Read, deadline())));
            if (Array.Exists(results, static result => result.Error is { IsLost: false })) return false;
            foreach (var (key, result) in some.Zip(results)) take(key, result.Answer!);
        }

        return true;
    }

    private sealed class Attempts(
        Registers registers, Peers peers, ConsensusCalls links, ObjectKey key, int n, RegisterOperation operation, DateTimeOffset deadline)
    {
        private readonly long _began = peers.Time.GetTimestamp();
        private TimeSpan _timeout = deadline - peers.Time.GetUtcNow();
        private Dictionary<string, ConsensusStatus>? _refusals;
        private bool _mayBeDone;
        private string? _separator;

        public long AfterTerm { get; init; }

        public Action? OnBlocked { get; init; }

        private TimeSpan Left => _timeout - peers.Time.GetElapsedTime(_began);

        private bool IsRepeatable => operation.Id != 0 || !operation.TakesBallot()
            || operation.Action is RegisterAction.Restore or RegisterAction.Copy or RegisterAction.Decide
            or RegisterAction.StoreEntry or RegisterAction.Release or RegisterAction.EndTrim || PartitionNames.IsPage(key.Key);

        public async Task<RegisterResult> RunAsync()
        {
            for (var pause = Retry.First; ; pause = Retry.After(pause))
            {
                _separator = peers.Catalog.SeparatorOf(key.Bucket);
                var range = KeySpace.RangeOf(key, _separator, peers.Ring.Snapshot.KeyRanges);
                var layout = peers.Ring.Snapshot.LayoutOf(range);
                while (peers.Catalog.IsOutgrown(key.Bucket, n)) n++;
                var hasHope = false;
                for (var i = 0; i < Math.Min(n, layout.ReadList.Length) && Left > TimeSpan.Zero; i++)
                {
                    var node = layout.ReadList[i];
                    if (peers.RoleOf(node) is > RoleRank.Holds and var role && links.IsUp(node) && HasBetter(layout, role)) continue;
                    var asked = peers.Time.GetTimestamp();
                    var reply = await AskAsync(node, range, layout.Version, peers.Time.GetUtcNow().ToUnixTimeMilliseconds());
                    // The proposer's clock is ahead: it gets the deadline by its own time.
                    if (reply.Status == ConsensusStatus.Late && Left > TimeSpan.Zero)
                        reply = await AskAsync(node, range, layout.Version, reply.Now);
                    peers.NoteWait(key, asked, node);
                    if (reply.Answer?.Holder is not null) reply = await AwaitKeyAsync(node, range, layout.Version, reply);
                    if (reply.Answer?.Kind == AnswerKind.NeedsTime)
                    {
                        operation = operation with { Commands = operation.Commands! with { IsLong = true } };
                        (_timeout, hasHope) = (peers.Options.MaxRequestTimeout, true);
                        break;
                    }

                    if (reply.Answer?.Holder is not null)
                        return new(Failure("A transaction held the key for too long.") with { IsLocked = true });
                    if (reply.Status == ConsensusStatus.Ok)
                        return new RegisterResult(
                            ErrorOf(reply.Answer!.Kind), reply.Answer, DateTimeOffset.FromUnixTimeMilliseconds(reply.Now));
                    Note(node, reply);
                    if (reply.Status == ConsensusStatus.Silent && !IsRepeatable) return new(Failure($"Node {node} did not answer."));
                    // Another proposer would compete with this one for the keys that exist.
                    if (reply.Status == ConsensusStatus.MemoryFull)
                        return new(Failure($"Node {node} has no memory left for new keys.") with { Code = KvErrorCode.StoreFull });
                    if (reply.Status == ConsensusStatus.StoreFull && AreMostFull(Math.Min(n, layout.ReadList.Length)))
                        return new(Failure("Too many replicas have no disk space or memory left.") with { Code = KvErrorCode.StoreFull });
                    hasHope |= reply.Status is not (ConsensusStatus.Down or ConsensusStatus.StoreFull);
                    if (await StaysWithAsync(node, reply.Status)) break;
                }
                // Nodes that count as down get one time-out to answer a ping.
                if (Left <= 2 * pause || (!hasHope && _timeout - Left >= peers.Options.ReplicaTimeout))
                    return new(Failure("No majority of the key's replicas took part in time."));
                await Task.Delay(pause, peers.Time);
            }
        }

        /// <summary>Brings the proposer the verdict on each intent in the way. So no dead coordinator blocks a key.</summary>
        private async Task<ConsensusReply> AwaitKeyAsync(string node, int range, long ringVersion, ConsensusReply reply)
        {
            var (last, leftWhenMet) = (reply.Answer!.Holder, Left);
            OnBlocked?.Invoke();
            operation = operation with { WaitsBriefly = false };
            // A write that is sent in the last moment would end with an unknown outcome.
            while (reply.Answer?.Holder is { } holder && Left > _timeout / 10)
            {
                if (holder != last) (last, leftWhenMet) = (holder, Left);
                // A live coordinator may wait for a replica that the other keys of its transaction do not need.
                var isStuck = operation.Part?.Owner is null && leftWhenMet - Left >= 2 * peers.Options.ReplicaTimeout;
                var action = isStuck || Intent.Wounds(operation, holder) ? TableAction.Abort : TableAction.AbortIfIdle;
                var (asked, left) = (peers.Time.GetUtcNow(), Left);
                // An entry that is only late must get its time, because a fence ends the term of the table.
                var fences = leftWhenMet - left >= peers.Options.ReplicaTimeout
                    || asked.UtcTicks - holder.Started >= peers.Options.ReplicaTimeout.Ticks;
                if (await registers.FindStateAsync(holder, action, fences, asked + (left * 3 / 4)) is { } state)
                    operation = operation with { Verdict = TransactionTable.VerdictOf(holder, state) };
                if (Left <= TimeSpan.Zero) break;
                reply = await AskAsync(node, range, ringVersion, reply.Now + (long)(left - Left).TotalMilliseconds);
            }

            peers.Admission?.Slow.NoteLock(key, _began);
            return reply;
        }

        /// <summary>A read or a delete goes on, since it may pass once the proposers have rested.</summary>
        private bool AreMostFull(int homes) => Register.AddsValue(operation)
            && _refusals!.Values.Count(static status => status == ConsensusStatus.StoreFull) >= QuorumArithmetic.Majority(homes);

        /// <summary>Whether a home replica with a better claim to the role may take the operation.</summary>
        private bool HasBetter(RangeLayout layout, RoleRank role) => layout.ReadList.Take(n).Any(node =>
            links.IsUp(node) && peers.RoleOf(node) < role
            && _refusals?.GetValueOrDefault(node) is null or ConsensusStatus.Ok or ConsensusStatus.Conflict);

        private Task<ConsensusReply> AskAsync(string node, int range, long ringVersion, long now)
        {
            var (left, patience) = (Left, 2 * peers.Options.ReplicaTimeout);
            if (operation.Partition is { Wait: > 0 and var wait }) patience += TimeSpan.FromMilliseconds(wait);
            if (operation.Commands?.IsLong == true) patience = left;
            // Later revisions must be higher than a restored one.
            var request = new ConsensusRequest(ConsensusStep.Propose, range, ringVersion, n, key, operation.Restored?.Ballot ?? AfterTerm)
            {
                Operation = operation with
                {
                    Deadline = now + (long)left.TotalMilliseconds,
                    Partition = operation.Partition ?? (_separator is null ? null : new(_separator)),
                },
            };
            // A prepare is not repeated, but its transaction can start again.
            var hasNextTry = IsRepeatable || operation.Action == RegisterAction.Prepare;
            if (!IsRepeatable && patience < left / 2) patience = left / 2;
            return links.CallAsync(node, request, hasNextTry && patience < left ? patience : left);
        }

        private void Note(string node, ConsensusReply refusal)
        {
            (_refusals ??= new(StringComparer.Ordinal))[node] = refusal.Status;
            if (refusal.Status == ConsensusStatus.Conflict) ConsensusMetrics.Conflicts.Add(1);
            if (!operation.TakesBallot()) return;
            _mayBeDone |= refusal.Status == ConsensusStatus.Silent || refusal.Answer is not null;
            if (refusal.Answer is not null && !IsRepeatable) operation = operation with { Doubts = [.. operation.Doubts ?? [], refusal] };
        }

        /// <summary>Whether this proposer may do better next time. To ask another one would make the two compete.</summary>
        private async ValueTask<bool> StaysWithAsync(string node, ConsensusStatus status)
        {
            if (status == ConsensusStatus.StaleRing && node != peers.Node && peers.Sync is { } sync)
                await Waits.EndsWithinAsync(sync.WithAsync(node), Left, peers.Time);
            return status is ConsensusStatus.Conflict or ConsensusStatus.StaleRing or ConsensusStatus.Silent && links.IsUp(node);
        }

        private RequestError? ErrorOf(AnswerKind kind) => kind switch
        {
            AnswerKind.Done or AnswerKind.Missing or AnswerKind.NeedsRoom or AnswerKind.NeedsEffort or AnswerKind.Outdated => null,
            AnswerKind.ConditionFailed =>
                new RequestError(KvErrorCode.PreconditionFailed, "The condition does not hold for the key's present version.").NotDone(),
            AnswerKind.NotANumber => RequestRules.Invalid("The value is not a whole number of 64 bits in decimal digits.").NotDone(),
            AnswerKind.Overflow => RequestRules.Invalid("The number would not fit in 64 bits.").NotDone(),
            AnswerKind.TooManyTrims => new RequestError(
                KvErrorCode.Overloaded, $"The partition has {PartitionHead.MaxTrims} trims that are not swept yet. Try later.").NotDone(),
            AnswerKind.PagesMissing when operation.Part?.Steps.Any(static step => step.Amount == RegisterOperation.FollowsPages) == true =>
                CollectionPages.Replaced,
            AnswerKind.PagesMissing => CollectionPages.Missing,
            AnswerKind.KeyReused => RequestRules.KeyReused,
            AnswerKind.ReadOnly =>
                ReplicationTable.ReadOnly with { Outcome = _mayBeDone ? FailureOutcome.Unknown : FailureOutcome.NotDone },
            AnswerKind.Lost => RequestError.Lost with { Outcome = _mayBeDone ? FailureOutcome.Unknown : FailureOutcome.NotDone },
            AnswerKind.Fenced => new RequestError(KvErrorCode.LinkRefused, "The bucket is not a read-only copy."),
            _ => Failure("The key's proposer changed too often."),
        };

        private RequestError Failure(string reason)
        {
            if (_mayBeDone && operation is { Part: null, Table: null }) ConsensusMetrics.Unknown.Add(1);
            var refusals = _refusals ?? [];
            var code = refusals.Count > 0 && refusals.Values.All(static status => status == ConsensusStatus.StoreFull)
                ? KvErrorCode.StoreFull
                : KvErrorCode.QuorumNotMet;
            var detail = $"{reason} {(_mayBeDone ? "The outcome is unknown." : "The request was not done.")}";
            var error = new RequestError(
                code, detail, QuorumArithmetic.Majority(n), 0, [.. refusals.Select(each => OutcomeOf(each.Key, each.Value))]);
            return error with { Outcome = _mayBeDone ? FailureOutcome.Unknown : FailureOutcome.NotDone };
        }

        private ReplicaOutcome OutcomeOf(string node, ConsensusStatus status) => status switch
        {
            ConsensusStatus.Down when !links.IsUp(node) => new(node, ReplicaStatus.Down, null),
            ConsensusStatus.Silent or ConsensusStatus.Late => new(node, ReplicaStatus.TimedOut, null),
            ConsensusStatus.Conflict => new(node, ReplicaStatus.Refused, "It lost its term to another proposer."),
            ConsensusStatus.StaleRing => new(node, ReplicaStatus.Refused, "The replicas have different versions of the ring."),
            ConsensusStatus.NoVote => new(node, ReplicaStatus.Refused, "It needs a replica that has no vote until it is rebuilt."),
            ConsensusStatus.StoreFull => new(node, ReplicaStatus.Refused, "It needs a replica that has no disk space or memory left."),
            ConsensusStatus.MemoryFull => new(node, ReplicaStatus.Refused, "The node is near its memory limit and refuses new keys."),
            ConsensusStatus.StoreFailed => new(node, ReplicaStatus.Failed, "It needs a replica whose store is overloaded or has failed."),
            _ => new(node, ReplicaStatus.Refused, "It reaches no majority."),
        };
    }
}
