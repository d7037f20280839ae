using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Writes;

/// <summary>Which replica mints a write's version. Each value promises all that the ones before it do.</summary>
internal enum Minter
{
    /// <summary>This node's replica if it is a home replica, which saves a message. It stores while the others do.</summary>
    Nearest,

    /// <summary>The first home replica, so that one clock orders the writes.</summary>
    First,

    /// <summary>The same, and it stores before the others get the version. With a local quorum, each zone has its own.</summary>
    FirstDurably,

    /// <summary>The same, and it is one replica for all zones.</summary>
    FirstOfAllZones,
}

/// <summary>What a quorum write does differently for each kind of bucket.</summary>
internal abstract class WritePolicy
{
    private static readonly WritePolicy ForSiblings = new Siblings(), ForLastWrite = new LastWriteWins(), ForMerge = new ApplicationMerge();

    /// <summary>Whether the answer waits until the minter has stored the version, even if others have met the quorum.</summary>
    public virtual bool AwaitsMinter => false;

    /// <summary>Whether a second version of the same write would show, and must be replaced: see <see cref="LateMints"/>.</summary>
    public virtual bool ShowsDuplicates => false;

    /// <summary>Whether the replica applies the content as an operation, and does not store it as it is.</summary>
    public virtual bool IsOperation => false;

    public static WritePolicy Of(ConflictPolicy conflict) => conflict switch
    {
        ConflictPolicy.LastWriteWins => ForLastWrite,
        ConflictPolicy.Merge => ForMerge,
        _ => ForSiblings,
    };

    /// <summary>The least that this kind of bucket needs. A request may need more.</summary>
    public abstract Minter MinterOf(DataTarget target);

    /// <summary>The content for the next minter, after one that did not answer and may have made the write.</summary>
    public virtual ValueContent Repeat(ValueContent content) => content;

    /// <summary>A refusal that every replica would repeat; null when it is worth asking the next one.</summary>
    public virtual RequestError? RefusalOf(WriteStatus status, VersioningOptions limits) => status switch
    {
        WriteStatus.PreconditionFailed => new(KvErrorCode.PreconditionFailed, "The condition does not hold for the key's present version."),
        WriteStatus.TooManySiblings => new(
            KvErrorCode.TooManySiblings,
            $"The key has reached the limit of {limits.MaxSiblings} siblings or {limits.MaxSiblingBytes} bytes of them: read it, resolve "
            + "them, and write with the context of that read."),
        WriteStatus.KeyReused => RequestRules.KeyReused,
        WriteStatus.HoldsOther => new(KvErrorCode.QuorumNotMet, "A replica holds another version than those that were asked before."),
        _ => null,
    };

    /// <summary>Concurrent versions stay side by side, so writes need no order.</summary>
    private sealed class Siblings : WritePolicy
    {
        public override bool ShowsDuplicates => true;

        public override Minter MinterOf(DataTarget target) => Minter.Nearest;
    }

    private sealed class LastWriteWins : WritePolicy
    {
        /// <summary>A minter that has stored this version gives the next one a later time, even if a crash sets its clock back.</summary>
        public override bool AwaitsMinter => true;

        /// <summary>In a strong bucket, not even a write that was never acknowledged may win against the next one after a crash.</summary>
        public override Minter MinterOf(DataTarget target) =>
            target.Bucket.Consistency == Consistency.Strong ? Minter.FirstDurably : Minter.First;
    }

    /// <summary>A replica that lacks the last write would merge a deleted or replaced value.</summary>
    private sealed class ApplicationMerge : WritePolicy
    {
        public override Minter MinterOf(DataTarget target) => Minter.FirstOfAllZones;
    }
}
