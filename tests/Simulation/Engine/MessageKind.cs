namespace OrleansKv.Simulation.Engine;

/// <summary>What a message between silos is.</summary>
public enum MessageKind
{
    /// <summary>A call's request.</summary>
    Request,

    /// <summary>A call's response or rejection.</summary>
    Response,

    /// <summary>Word that the caller cancelled.</summary>
    Cancel,

    /// <summary>The rows of a silo's membership.</summary>
    Addresses,
}
