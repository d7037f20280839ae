namespace OrleansKv.Simulation.Histories;

/// <summary>What a client does to a value that merges by itself.</summary>
internal enum DataAction
{
    /// <summary>Adds one to a counter.</summary>
    Increment,

    /// <summary>Reads a counter, from home replicas alone.</summary>
    ReadCounter,

    /// <summary>Adds an element of its own to a set.</summary>
    Add,

    /// <summary>Removes an element of its own.</summary>
    Remove,

    /// <summary>Removes the field of a map that has an element of its own, and nothing else.</summary>
    RemoveField,

    /// <summary>Deletes a counter of its own.</summary>
    Delete,

    /// <summary>Gives a register of its own another value.</summary>
    Assign,

    /// <summary>Writes a value for which the nodes have a merge.</summary>
    Put,
}

/// <summary>One operation on a value that merges by itself, with all times that it was sent under one id, and what came of it.</summary>
/// <param name="Number">Its number in the run, and its id.</param>
/// <param name="Action">What it does.</param>
/// <param name="Key">The value.</param>
/// <param name="Field">The field of a map; null for a value of its own.</param>
/// <param name="Text">The element, the register's value or the token; empty for a counter.</param>
/// <param name="Started">When it was first sent.</param>
internal sealed record DataRecord(int Number, DataAction Action, ObjectKey Key, string? Field, string Text, TimeSpan Started)
{
    /// <summary>What the names of counters begin with that belong to one client.</summary>
    public const string OwnCounter = "of-";

    /// <summary>What an increment adds.</summary>
    public long Amount { get; init; } = 1;

    /// <summary>When its client had an answer, or gave up.</summary>
    public TimeSpan? Ended { get; set; }

    /// <summary>When the first answer came that says that it was done, also after its client had given up.</summary>
    public TimeSpan? Done { get; set; }

    /// <summary>True when an answer says that it was done.</summary>
    public bool IsDone => Done is not null;

    /// <summary>Whether the client wants to know what the value is after it.</summary>
    public bool WithValue { get; init; }

    /// <summary>What the first answer said of a counter; null where it says nothing.</summary>
    public long? Count { get; set; }

    /// <summary>How often it was sent.</summary>
    public int Attempts { get; set; }

    public override string ToString() => $"#d{Number} {Action} {Text} {Key.Bucket}/{Key.Key}{(Field is null ? "" : $".{Field}")}";
}

/// <summary>What is left of a value that merges by itself.</summary>
/// <param name="Key">The value.</param>
/// <param name="Json">The value as one of the nodes reads it, as JSON; empty where there is none.</param>
/// <param name="Difference">How home replicas differ; null when they are equal.</param>
internal sealed record FinalValue(ObjectKey Key, string Json, string? Difference);
