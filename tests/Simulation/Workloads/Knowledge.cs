namespace OrleansKv.Simulation.Workloads;

/// <summary>What an answer gave a client to go on with.</summary>
/// <param name="Context">The context, opaque.</param>
/// <param name="ETag">The entity tag; null where the key had no value.</param>
/// <param name="Seen">The versions that the client has seen or written, whatever the context and the tag cover.</param>
internal sealed record Knowledge(string Context, string? ETag, CausalContext Seen);
