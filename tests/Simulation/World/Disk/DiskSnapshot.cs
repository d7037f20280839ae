using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Simulation.World.Disk;

/// <summary>What was durable on a disk at one moment. It can be put back once.</summary>
internal sealed record DiskSnapshot(Dictionary<string, DiskFile> Files, MemoryIndex Index);
