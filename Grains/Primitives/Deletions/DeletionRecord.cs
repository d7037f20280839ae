using OrleansKv.Deletions;

namespace OrleansKv.Primitives.Deletions;

/// <summary>What a node stores about deletions.</summary>
internal sealed record DeletionRecord
{
    public const string Name = "deletions";

    public ImmutableArray<Deletion> Deletions { get; init; } = [];

    public long ForgottenUpTo { get; init; }

    public ImmutableSortedSet<string> Swept { get; init; } = [];
}
