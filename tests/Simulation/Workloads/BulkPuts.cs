using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>Writes new and shared keys in bulk: blindly, with a context, or only if absent.</summary>
internal sealed class BulkPuts : IWorkload
{
    public string Name => "bulk-puts";

    public async Task StepAsync(SimulatedClient client)
    {
        var (random, bucket) = (client.Random, client.AnyKey().Bucket);
        var keys = Enumerable.Range(0, random.Next(2, 7))
            .Select(_ => new ObjectKey(bucket, random.Chance(0.5) ? client.AnyKey().Key : $"bulk-{random.Next(client.Started + 4)}"))
            .Distinct().ToList();
        await client.PutManyAsync(keys.ConvertAll<(ObjectKey, ContextUse, Knowledge?)>(key => random.Next(3) switch
        {
            0 => (key, ContextUse.Absent, null),
            1 when client.LastKnown(key) is { } known => (key, ContextUse.Read, known),
            _ => (key, ContextUse.None, null),
        }));
        await client.GetAsync(random.Pick(keys));
    }
}
