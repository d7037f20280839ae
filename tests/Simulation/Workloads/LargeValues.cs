using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>Writes values that are large enough to make replicas slow, and reads them more often than it writes.</summary>
internal sealed class LargeValues : IWorkload
{
    private const int Keys = 8;
    private const int MinBytes = 16 * 1_024;
    private const int MaxBytes = 64 * 1_024;

    public string Name => "large-values";

    public async Task StepAsync(SimulatedClient client)
    {
        var key = new ObjectKey(client.Random.Pick(client.Buckets), $"large-{client.Random.Next(Keys)}");
        var read = await client.GetAsync(key);
        if (read.Outcome != OperationOutcome.Ok || !client.Random.Chance(0.3)) return;
        var bytes = client.Random.Next(MinBytes, MaxBytes);
        await (read.Returned is not null && client.LastKnown(key) is { } known ? client.PutAsync(key, ContextUse.Read, known, bytes) : client.PutAsync(key, bytes: bytes));
    }
}
