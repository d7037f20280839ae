using OrleansKv.Catalog;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.Upgrade;

/// <summary>
/// Makes a bucket linearizable. Any node takes plain writes alone, so every node must first reserve the bucket: it stops taking them, and
/// says that it has none. A register then holds the decision (Gray and Lamport, "Consensus on Transaction Commit"). Any node that has a
/// reservation can finish an attempt whose coordinator has died.
/// </summary>
internal sealed class BucketDecisions(
    Peers peers, Registers registers, BucketObjects lookup, BucketCache catalog, ILogger<BucketLookup> logger)
{
    /// <summary>
    /// The register's value is the bucket's document, and its media type is one of these. An attempt that fails deletes it.
    /// </summary>
    private const string Proposed = "proposed", Decided = "decided";

    /// <summary>Null when the bucket is linearizable, perhaps with the properties of another caller.</summary>
    public async Task<RequestError?> CreateAsync(string bucket, BucketProperties properties, DateTimeOffset deadline)
    {
        if (catalog.StateOf(bucket) == BucketState.Linearizable) return null;
        if (catalog.LinearizableCount >= peers.Options.MaxCachedBuckets)
            return RequestRules.Invalid(
                $"The cluster has {catalog.LinearizableCount} linearizable buckets; MaxCachedBuckets is the limit.");
        // An attempt that would fail must not stop a bucket that is in use, nor write a record that an older node cannot read.
        if (await ReserveAsync(bucket, attempt: 0, deadline) is { } refusal) return refusal;
        var proposal = new RegisterOperation(RegisterAction.Put)
        {
            Content = ValueChecksum.Create(BucketDocument.Write(properties), Proposed),
            Condition = new Precondition(MustBeAbsent: true, []),
        };
        while (catalog.StateOf(bucket) != BucketState.Linearizable)
        {
            if ((await RunAsync(bucket, proposal, deadline)).Error is { Code: not KvErrorCode.PreconditionFailed } error)
                return Undecided(error);
            if (await FinishAsync(bucket, deadline) is { } failure) return failure;
        }
        return null;
    }

    /// <summary>Finishes the attempts for which this node has held a reservation too long.</summary>
    public async Task FinishOldAsync()
    {
        foreach (var (bucket, _) in catalog.Reservations(olderThan: peers.Options.ReplicaTimeout))
        {
            var error = await FinishAsync(bucket, peers.Time.GetUtcNow() + peers.Options.RequestTimeout);
            if (error is not null && catalog.StateOf(bucket) == BucketState.Reserved) logger.BucketUndecided(bucket, error.Detail);
        }
    }

    private static RequestError Undecided(RequestError error) => error with
    {
        Detail = "No majority answered in time. The bucket may still become linearizable: send the request again.",
        Outcome = FailureOutcome.Unknown,
    };

    private async Task<RequestError?> FinishAsync(string bucket, DateTimeOffset deadline)
    {
        // Before the read: only this attempt is known to be over if the register is empty.
        var attempt = catalog.Reservations().FirstOrDefault(each => each.Bucket == bucket)?.Attempt ?? 0;
        RequestError? refusal = null;
        while (true)
        {
            var (error, read, _) = await RunAsync(bucket, RegisterOperation.Read, deadline);
            if (error is not null) return Undecided(error);
            if (read!.Content is not { } state) break;
            if (state.ContentType == Decided)
                return await lookup.PublishAsync(bucket, BucketDocument.Read(state.Value.AsSpan()), deadline) is { } failure ? Undecided(
                    failure) : null;
            refusal = await ReserveAsync(bucket, attempt = read.Revision, deadline);
            var decision = new RegisterOperation(refusal is null ? RegisterAction.Put : RegisterAction.Delete)
            {
                Content = ValueChecksum.Create(state.Value, Decided),
                Condition = new Precondition(MustBeAbsent: false, [Register.TagOf(attempt)]),
            };
            // The next read tells what was decided, by this node or by another.
            await RunAsync(bucket, decision, deadline);
        }
        await lookup.TellAllAsync(bucket, ring => ring.ReleaseBucketAsync(new BucketReservation(bucket, attempt)), deadline);
        return refusal;
    }

    private Task<RegisterResult> RunAsync(string bucket, RegisterOperation operation, DateTimeOffset deadline) =>
        registers.RunAsync((RegisterRecords.Decisions, bucket), BucketLookup.Linearizable.N, operation, deadline);

    private async Task<RequestError?> ReserveAsync(string bucket, long attempt, DateTimeOffset deadline)
    {
        var (nodes, left) = (peers.MembersAndSpares.ToList(), deadline - peers.Time.GetUtcNow());
        var answers = await peers.AskAllAsync(
            nodes, (IRingGrain ring) => ring.ReserveBucketAsync(new BucketReservation(bucket, attempt)),
            left > TimeSpan.Zero ? left / 2 : TimeSpan.Zero, (node, exception) => logger.BucketsNotAsked(node, exception.Reason()));
        if (answers.ContainsValue(false))
        {
            return new RequestError(
                KvErrorCode.BucketInUse,
                "The bucket has keys. Make another bucket linearizable before its first write, and copy the keys.");
        }
        return nodes.Find(node => !answers.ContainsKey(node)) is not { } silent ? null : new RequestError(
            KvErrorCode.QuorumNotMet,
            $"All nodes must take part in making a bucket linearizable. Node {silent} does not answer. "
            + "Start or remove it, or finish the upgrade.");
    }
}
