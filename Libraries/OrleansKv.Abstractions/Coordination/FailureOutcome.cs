namespace OrleansKv.Coordination;

/// <summary>What became of a request that ended with an error.</summary>
[GenerateSerializer, Alias("kv.FailureOutcome")]
public enum FailureOutcome
{
    /// <summary>It may have taken effect, or may do so later.</summary>
    Unknown,

    /// <summary>It has changed nothing, and never will.</summary>
    NotDone,
}
