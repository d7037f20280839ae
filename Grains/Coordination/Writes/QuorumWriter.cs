using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Writes;

/// <summary>What a client wants written. The members mean what those of <see cref="WriteCommand"/> mean.</summary>
internal readonly record struct WriteIntent(
    ValueContent Content, CausalContext Context, Precondition? Precondition = null, VersionSet? Known = null, bool IsTouch = false,
    uint? KnownDigest = null, WriteId? Id = null);

/// <summary>What became of a quorum write.</summary>
/// <param name="Error">Why it failed; null if it did not.</param>
/// <param name="Set">The version set after it.</param>
/// <param name="Dot">The dot of the new version.</param>
/// <param name="LacksDelete">Whether another replica holds a delete that the set lacks.</param>
/// <param name="Refusal">The replica's reason, if it refused the write as any other would.</param>
internal readonly record struct WriteOutcome(
    RequestError? Error, VersionSet? Set = null, Dot Dot = default, bool LacksDelete = false, WriteStatus? Refusal = null)
{
    /// <summary>True if the write missed its quorum before any replica made a version of it.</summary>
    public bool IsStoredNowhere { get; init; }
}

/// <summary>Runs a node's quorum writes.</summary>
internal sealed record QuorumWriter(Peers Peers, ReadRepair Repair, VersioningOptions Versioning)
{
    /// <summary>Writes by the given policy, or by that of the bucket's conflict rule, and waits for the quorum.</summary>
    public Task<WriteOutcome> WriteAsync(DataTarget target, WriteIntent intent, WritePolicy? policy = null) =>
        new QuorumWrite(this, target, intent, policy ?? WritePolicy.Of(target.Bucket.Conflict)).RunAsync(TimeSpan.Zero);
}
