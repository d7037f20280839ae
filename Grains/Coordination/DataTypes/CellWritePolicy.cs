using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Writes;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>The write policy of buckets with a CRDT type: each write is an operation on one cell.</summary>
internal sealed class CellWritePolicy : WritePolicy
{
    public static readonly CellWritePolicy Instance = new();

    /// <summary>Never reaches a client: the coordinator looks the expiry up, and sends the operation again.</summary>
    public static readonly RequestError NeedsExpiry = new(KvErrorCode.Overloaded, "The operation lacks the expiry of its value.");

    public override bool IsOperation => true;

    /// <summary>Only a register needs its writes in order.</summary>
    public override Minter MinterOf(DataTarget target) => CellNames.IsOrdered(target.Key) ? Minter.FirstDurably : Minter.Nearest;

    public override ValueContent Repeat(ValueContent content) => CellOperation.MakeAgain(content);

    public override RequestError? RefusalOf(WriteStatus status, VersioningOptions limits) => status switch
    {
        WriteStatus.NeedsExpiry => NeedsExpiry,
        WriteStatus.OtherCell => new(KvErrorCode.Overloaded, "The increment is for another cell of the counter."),
        WriteStatus.NumberTooLarge => new(
            KvErrorCode.InvalidArgument,
            $"The counter would leave the numbers that it can have, which go from -{CounterCell.MaxNumber} to {CounterCell.MaxNumber}."),
        WriteStatus.TooManyElements => new(
            KvErrorCode.ValueTooLarge,
            $"The value has as many elements as {nameof(DataTypeOptions.MaxElements)} allows: remove some, or use another key."),
        _ => base.RefusalOf(status, limits),
    };
}
