namespace OrleansKv.Replicas;

/// <summary>
/// The turns in which a node's replicas run. A batch from another node, or from the log, has keys of many ranges. With turns of its own for
/// each range, nearly every key would cost a task and a thread's wake-up. So the replicas share as many as there are processors.
/// </summary>
internal sealed class ReplicaTurns
{
    private readonly SharedTurns?[] _groups = new SharedTurns?[Environment.ProcessorCount];

    /// <summary>To be called in a turn of the range's grain. The first grain of each group lends its scheduler to the others.</summary>
    public SharedTurns Of(int range) => LazyInitializer.EnsureInitialized(ref _groups[range % _groups.Length]);
}
