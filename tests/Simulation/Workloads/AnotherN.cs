using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>Asks for another n of a bucket that certainly has a key. That must be refused, and nothing may change.</summary>
internal sealed class AnotherN : IWorkload
{
    public string Name => "another-n";

    public async Task StepAsync(SimulatedClient client)
    {
        // Where the last write wins, a late copy of an older one could end, and the key with it.
        var key = new ObjectKey(client.Random.Pick(["plain", "strong"]), $"{client.Name}-stays");
        var put = client.LastKnown(key) is { } known ? await client.PutAsync(key, ContextUse.Read, known) : await client.PutAsync(key);
        if (put is { Outcome: OperationOutcome.Ok, Lifetime: null, IsSloppy: false }) await client.AskForNAsync(key.Bucket, client.Random.Next(1, put.Bucket.N));
    }
}
