using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Transactions;

/// <summary>Appends an element that is unique in the run. Without one it reads, and has the list once it is answered.</summary>
internal sealed record ListStep(ObjectKey Key, int? Element = null, int[]? Seen = null)
{
    public string Name => $"{Key.Bucket}/{Key.Key}";

    /// <summary>The revision that a read through the grain saw; null for a missing key.</summary>
    public long? Revision { get; init; }

    public override string ToString() =>
        Element is not null ? $"append {Name} {Element}" : Seen is null ? $"read {Name}" : $"read {Name} [{string.Join(' ', Seen)}]";
}

/// <summary>The ways into a node.</summary>
internal enum TransactionPath
{
    /// <summary>A Redis command for one key, which is no transaction for the node.</summary>
    OneKey,

    /// <summary>A plan of Redis commands, as for MULTI.</summary>
    OneStage,

    /// <summary>A plan that reads, and then puts the longer lists, as for a script.</summary>
    TwoStages,

    /// <summary>Gets, checks and puts, as over HTTP. A read that has its list already is sent as a check.</summary>
    Grain,
}

/// <summary>One copy of a request. Its times are taken at the node, which is stricter than at the client.</summary>
internal sealed record ListAttempt(TimeSpan Start, TimeSpan End, CallOutcome Outcome, ListStep[] Steps)
{
    public override string ToString() => $"{Outcome}: {string.Join(", ", Steps.AsEnumerable())}";
}

/// <summary>Reads of lists and appends to them. Only one with an idempotency key is sent more than once.</summary>
internal sealed class ListTransaction(int number, TransactionPath path, ListStep[] steps)
{
    public int Number => number;

    public TransactionPath Path => path;

    public ListStep[] Steps => steps;

    public bool HasIdempotencyKey { get; set; }

    public TimeSpan? Timeout { get; set; }

    public List<ListAttempt> Attempts { get; } = [];

    /// <summary>The attempts with a definite answer, earliest first.</summary>
    public IEnumerable<ListAttempt> Answers =>
        Attempts.Where(static each => each.Outcome is CallOutcome.Ok or CallOutcome.ConditionFailed).OrderBy(static each => each.End);

    /// <summary>All attempts as one.</summary>
    public ListAttempt Result =>
        (Answers.FirstOrDefault() ?? Attempts.Find(static each => each.Outcome == CallOutcome.Unknown) ?? Attempts[0]) with
        {
            Start = Attempts[0].Start,
        };

    public bool IsAcknowledged => Answers.FirstOrDefault()?.Outcome == CallOutcome.Ok;

    public bool Writes => steps.Any(static step => step.Element is not null);

    /// <summary>Whether it is known to have committed a write, with more than one key.</summary>
    public bool IsCommitAcrossKeys => IsAcknowledged && Writes && steps.Any(step => step.Key != steps[0].Key);

    public override string ToString() => $"T{number} ({path}, {Result})";
}
