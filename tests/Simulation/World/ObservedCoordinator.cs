using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.World;

/// <summary>
/// What a coordinator decides without telling its client. Mutations.txt has the calls. Each note travels in the request context to the
/// replicas, where <see cref="ObservedNodeStore"/> records it. So it belongs to one attempt, and counts only if that reached a store.
/// </summary>
internal static class ObservedCoordinator
{
    private const string ReadEntry = "simulation.read", WithdrawalEntry = "simulation.withdrawal";

    /// <summary>What the coordinator of the running write had read before it; null if it read nothing.</summary>
    public static CausalContext? Read => RequestContext.Get(ReadEntry) as CausalContext;

    /// <summary>The withdrawal that the running merge carries, or null.</summary>
    public static Withdrawal? Withdrawal => RequestContext.Get(WithdrawalEntry) as Withdrawal;

    /// <summary>Notes the result of the read before a write. It is null if the read failed.</summary>
    public static void HasRead(VersionSet? set)
    {
        // Other workloads have no lineage, and some count their allocations.
        if (RequestContext.Get(ObservedNodeStore.OperationEntry) is not null)
            RequestContext.Set(ReadEntry, set?.Context ?? CausalContext.Empty);
    }

    /// <summary>Marks the merges that are sent until the result is disposed.</summary>
    public static IDisposable Withdraws(ObjectKey key, Dot late, Dot kept)
    {
        var before = new Restore(RequestContext.Values);
        RequestContext.Set(WithdrawalEntry, new Withdrawal(key, late, kept));
        return before;
    }

    private sealed class Restore(Dictionary<string, object>? values) : IDisposable
    {
        public void Dispose() => RequestContext.Values = values;
    }
}
