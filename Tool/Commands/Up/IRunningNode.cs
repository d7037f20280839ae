using OrleansKv.Ring;

namespace OrleansKv.Silo.Up;

/// <summary>A node of <c>kv up</c> from its start to its end: in this process, or in one of its own.</summary>
internal interface IRunningNode
{
    /// <summary>Completes when it has ended, or has to, without being told to: with the reason.</summary>
    Task<NodeEnding> Ending { get; }

    /// <summary>The ring that it goes by; null where this process cannot see it.</summary>
    CurrentRing? Ring { get; }

    /// <summary>Faults that it lives on with; null where it cannot have them.</summary>
    INodeFaults? Faults { get; }

    /// <summary>Returns when client requests may enter through it.</summary>
    Task AwaitReadyAsync();

    /// <summary>Ends it in order.</summary>
    /// <param name="cancellationToken">Ends the patience with it.</param>
    Task StopAsync(CancellationToken cancellationToken);

    /// <summary>Ends it as a crash would: nothing is handed over, closed or flushed, and nobody is told. Returns when it has let its ports and its directory go.</summary>
    Task KillAsync();
}

/// <summary>Why a node has ended by itself.</summary>
/// <param name="Reason">For people.</param>
/// <param name="ComesBack">Whether a new start may help.</param>
internal sealed record NodeEnding(string Reason, bool ComesBack);

/// <summary>Faults of a node that lives on.</summary>
internal interface INodeFaults
{
    /// <summary>Freezes it, as a process that gets no time.</summary>
    Task PauseAsync();

    /// <summary>Lets it go on.</summary>
    Task ResumeAsync();

    /// <summary>Lets nothing through between it and the others.</summary>
    Task CutAsync();

    /// <summary>Mends that.</summary>
    Task HealAsync();
}
