namespace OrleansKv.Tool.Drill.Linearizability;

internal enum CallKind
{
    Read,
    Put,
    Delete,
    Touch,
    Increment,
}

internal enum CallOutcome
{
    /// <summary>It took effect between its start and its end. A delete without a condition may also have found no value.</summary>
    Ok,

    /// <summary>It found no value, and changed nothing (404).</summary>
    Missing,

    /// <summary>Its condition did not hold, and it changed nothing (412).</summary>
    ConditionFailed,

    /// <summary>It never takes effect, and says nothing about the key.</summary>
    NotDone,

    /// <summary>It takes effect at most once, at any time after its start.</summary>
    Unknown,
}

/// <summary>One operation on a key, as its client saw it. Retries with one idempotency key are one call.</summary>
internal sealed record KeyCall(CallKind Kind)
{
    public int Client { get; init; }

    /// <summary>In any unit, on one clock for all clients. A call precedes another if its end is less than the other's start.</summary>
    public long Start { get; init; }

    public long End { get; init; }

    public CallOutcome Outcome { get; init; }

    /// <summary>What a put sent, or what a read or an increment returned.</summary>
    public string? Value { get; init; }

    /// <summary>The revision that a write made or a read found, if known. It counts only with <see cref="CallOutcome.Ok"/>.</summary>
    public long? Revision { get; init; }

    /// <summary>The condition of a create: the key has no value.</summary>
    public bool IfAbsent { get; init; }

    /// <summary>The condition of a compare-and-set: the key has a value with this revision, which an earlier answer gave.</summary>
    public long? IfRevision { get; init; }

    /// <summary>What an increment adds.</summary>
    public long By { get; init; } = 1;

    /// <summary>A put or a touch sets an expiry. No clock is trusted, so the value may vanish at any time, but never return.</summary>
    public bool Expires { get; init; }

    public override string ToString() =>
        $"[{Start}..{End}] client {Client}: {Kind}"
        + Kind switch { CallKind.Put => $" \"{Value}\"", CallKind.Increment => $" by {By}", _ => "" }
        + (Expires ? " with expiry" : "")
        + (IfAbsent ? " if absent" : "")
        + (IfRevision is null ? "" : $" if revision {IfRevision}")
        + $" -> {Outcome}"
        + (Kind == CallKind.Put || Value is null ? "" : $" \"{Value}\"")
        + (Revision is null ? "" : $", revision {Revision}");
}
