using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Linearizable;

/// <summary>An operation on a linearizable key. Only one with an idempotency key is sent more than once.</summary>
internal sealed class RegisterCall(ObjectKey key, KeyCall request)
{
    public ObjectKey Key => key;

    public KeyCall Request => request;

    public string? IdempotencyKey { get; init; }

    /// <summary>Whether it is sent as a Redis command, which has no idempotency key and no time-out of its own.</summary>
    public bool IsCommand { get; init; }

    /// <summary>If set, an increment that is a command is a script with GET and SET.</summary>
    public ScriptEffort? Script { get; init; }

    public TimeSpan? Ttl { get; init; }

    public TimeSpan? Timeout { get; init; }

    /// <summary>The copies that reached a node. Their times are in ticks and taken there, which is stricter than at the client.</summary>
    public List<KeyCall> Attempts { get; } = [];

    /// <summary>The attempts with a definite answer, earliest first.</summary>
    public IEnumerable<KeyCall> Answers => Attempts
        .Where(static attempt => attempt.Outcome is not (CallOutcome.Unknown or CallOutcome.NotDone))
        .OrderBy(static attempt => attempt.End);

    /// <summary>All attempts as one call.</summary>
    public KeyCall Result =>
        (Answers.FirstOrDefault() ?? Attempts.Find(static attempt => attempt.Outcome == CallOutcome.Unknown) ?? Attempts[0]) with
        {
            Start = Attempts[0].Start,
        };

    public override string ToString() => $"{key.Bucket}/{key.Key} {Result}";
}
