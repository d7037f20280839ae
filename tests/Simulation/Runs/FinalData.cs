using System.Text;
using OrleansKv.Listing;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Runs;

/// <summary>Reads what is left of the values that merge by themselves, when their replicas have had the time to become equal.</summary>
internal sealed class FinalData(SimulatedWorld world)
{
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(500);

    public async Task RunAsync()
    {
        var keys = world.History.Data.Select(static record => record.Key).Distinct()
            .Where(key => !world.History.LostProperties(key.Bucket)).ToList();
        var final = new List<FinalValue>();
        foreach (var key in keys)
        {
            var end = world.Now + SimulationPlan.ConvergenceLimit;
            string? difference;
            while ((difference = await DifferenceAsync(key)) is not null && world.Now < end) await world.DelayAsync(Retry);
            final.Add(new FinalValue(key, await ReadAsync(key), difference));
        }

        world.History.FinalData = [.. final];
    }

    private async Task<string> ReadAsync(ObjectKey key)
    {
        while (true)
        {
            foreach (var node in world.Nodes.Where(static node => node.IsUp))
            {
                var result = await node.Process!.Run(
                    () => node.Coordinator.GetAsync(new GetRequest(key, null, null), CancellationToken.None).AsTask());
                if (result.Error is null)
                    return string.Join(
                        " | ", result.Siblings.Select(static sibling => Encoding.UTF8.GetString(sibling.Content.Value.AsSpan())));
            }

            await world.DelayAsync(Retry);
        }
    }

    /// <summary>How the cells of living home replicas differ; null when they do not.</summary>
    private async Task<string?> DifferenceAsync(ObjectKey key)
    {
        var bucket = world.Plan.DataBuckets[key.Bucket];
        if (bucket.Type is null) return null;
        var range = KeySpace.RangeOf(key.Bucket, key.Key, world.Ring.KeyRanges);
        var request = new HeldNamesRequest($"$data:{key.Bucket}", $"{key.Key}\0", null, int.MaxValue, world.Ring.VersionOf(range));
        (string Node, string Cells)? first = null;
        foreach (var node in world.HomesOf(key, bucket.N).Where(static node => node.IsUp))
        {
            var names = await node.Process!.Run(() => node.Cells(range).ListCellsAsync(request).AsTask());
            if (names.Status != ExchangeStatus.Ok) return $"{node.Name} does not answer: {names.Status}";
            var cells = string.Join(
                ", ", ShownCell.Unpack(names.Keys).Select(static cell => $"{cell.Path.Replace('\0', '/')}:{cell.Digest:x}"));
            if (first is { } other && other.Cells != cells) return $"{other.Node} has {other.Cells}; {node.Name} has {cells}";
            first ??= (node.Name, cells);
        }

        return null;
    }
}
