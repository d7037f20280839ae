namespace OrleansKv.PlantedBugs;

/// <summary>The mistakes of partitions.</summary>
internal static partial class PlantedBug
{
    /// <summary>A page goes on beyond the key at which a replica stopped, as if that replica had nothing there.</summary>
    public const string ShortReplicaTrusted = "short-replica-trusted";

    /// <summary>A new proposer takes its own keys for complete, without asking a quorum.</summary>
    public const string OwnRowsTrusted = "own-rows-trusted";

    /// <summary>A page counts a copy from repair as a vote.</summary>
    public const string CopiedRowTrusted = "copied-row-trusted";

    /// <summary>A trim forgets the last number, so that the next append continues after the highest entry that is left.</summary>
    public const string NumberReused = "number-reused";

    /// <summary>A page leaves out all staged writes, although some of their transaction are settled.</summary>
    public const string PageSkipsIntents = "page-skips-intents";
}
