using OrleansKv.Admission.Load;

namespace OrleansKv.Coordination.Consensus;

/// <summary>The metrics of linearizable buckets.</summary>
internal static class ConsensusMetrics
{
    public static readonly KnownCounter Conflicts = new(
        KvMetrics.Meter, "kv.consensus.conflicts", "{operation}", "Operations that were retried because their proposer had lost its term.");

    public static readonly KnownCounter Unknown = new(
        KvMetrics.Meter, "kv.consensus.unknown", "{operation}", "Writes to linearizable buckets that ended with an unknown outcome.");

    private static readonly KnownCounter Rounds = new(
        KvMetrics.Meter, "kv.consensus.rounds", "{round}", "Round trips to a key's acceptors. Only prepare and accept sync.",
        "kv.step", "prepare", "query", "accept", "confirm", "learn");

    public static void RoundBegan(ConsensusStep step) => Rounds.Add(1, step switch
    {
        ConsensusStep.Prepare => "prepare",
        ConsensusStep.Query => "query",
        ConsensusStep.Accept => "accept",
        ConsensusStep.Learn => "learn",
        _ => "confirm",
    });
}

/// <summary>Log messages of linearizable buckets: event ids 1050 to 1059.</summary>
internal static partial class ConsensusLog
{
    [LoggerMessage(1050, LogLevel.Warning, "The consensus step {Step} failed in key range {Range}: {Reason}")]
    public static partial void StepFailed(this ILogger logger, ConsensusStep step, int range, string reason);

    [LoggerMessage(1051, LogLevel.Debug, "The unused pages of large collections were not removed this time: {Reason}")]
    public static partial void PagesNotSwept(this ILogger logger, string reason);
}
