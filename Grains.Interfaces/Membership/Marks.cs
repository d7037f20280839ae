using OrleansKv.Reaping;

namespace OrleansKv.Membership;

/// <summary>How far a node's store had come. A node shows a mark only when it is durable, so no crash takes one back.</summary>
/// <param name="Identity">The identity of the node's data directory.</param>
/// <param name="Run">Counts the node's starts.</param>
/// <param name="RunId">Random, because two starts from one snapshot have the same number.</param>
/// <param name="Position">Rises within a run, after writes.</param>
[GenerateSerializer, Immutable, Alias("kv.StoreMark")]
internal sealed record StoreMark(
    [property: Id(0)] string Identity,
    [property: Id(1)] long Run,
    [property: Id(2)] long RunId,
    [property: Id(3)] long Position);

/// <summary>What two nodes tell each other of their marks.</summary>
/// <param name="From">The sender.</param>
/// <param name="Own">The sender's mark; null until it has stored one in this run.</param>
/// <param name="Yours">The receiver's mark, as the sender remembers it.</param>
/// <param name="Checked">A mark that the sender has compared with its store. The receiver may now replace it by one of another run.</param>
[GenerateSerializer, Immutable, Alias("kv.MarkNote")]
internal sealed record MarkNote(
    [property: Id(0)] string From,
    [property: Id(1)] StoreMark? Own,
    [property: Id(2)] StoreMark? Yours,
    [property: Id(3)] StoreMark? Checked)
{
    /// <summary>The latest horizon that the sender knows; null before the first.</summary>
    [Id(4)]
    public ReapHorizon? Horizon { get; init; }
}
