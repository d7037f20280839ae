using OrleansKv.Simulation.Scenarios;
using OrleansKv.Simulation.World;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Month;

/// <summary>Looks into the stores of the running nodes. Unlike a read, that repairs nothing.</summary>
internal sealed class MonthStores(Stage stage, MonthClients clients)
{
    /// <summary>How long a dead key may stay once nothing holds it back.</summary>
    public static readonly TimeSpan ReapTime = TimeSpan.FromMinutes(4);

    private readonly List<(int Day, string Figure, long Value)> _figures = [];

    private List<SimulatedNode> Running => [.. stage.World.Nodes.Where(static node => node.IsUp)];

    /// <param name="calmSince">Since when all members run and no range moves; null if that is not so now.</param>
    public async Task CheckAsync(TimeSpan? calmSince)
    {
        var (now, options) = (stage.World.Now, stage.World.Plan.NodeOptions);
        var holders = (await ListAsync()).Select(static held => (held.Node, Key: ValueOf(held.Key))).Distinct()
            .ToLookup(static held => held.Key, static held => held.Node);
        var isSettled = now >= calmSince + ReapTime;
        foreach (var key in clients.Keys.Values)
        {
            var (bucket, copies) = (MonthClients.Buckets[key.Key.Bucket], holders[key.Key].Count());
            var due = key.IsDeleted ? key.End + options.Reaping.Grace : key.End;
            if ((due is null || now < due) && (isSettled ? copies != bucket.N : copies < bucket.N - 1))
                stage.Expect(false, $"{key} has {copies} copies");
            // A CRDT stays for as long as it must recognize a repeat of its last operation.
            if (bucket.Type is not null && (key.IsDeleted ? due : key.Changed) + options.DataTypes.Remember is { } until && until > due)
                due = until;
            if (isSettled && now > due + ReapTime && copies > 0)
                stage.Expect(false, $"{key} is still stored on {string.Join(", ", holders[key.Key])}");
        }
    }

    /// <summary>Keys include the nodes' own records, such as promises and the pages of journals.</summary>
    public async Task MeasureAsync(int day)
    {
        Add("keys", (await ListAsync()).Count);
        Add("bytes of disk", Running.Sum(static node => node.Disk.Used));
        Add("timers", stage.World.Loop.LiveTimers);

        void Add(string figure, long value)
        {
            _figures.Add((day, figure, value));
            stage.World.Trace.Add(stage.World.Now, "month", figure, $"day {day}", value);
        }
    }

    /// <summary>Compares the means of two spans of days. Compaction makes the disk differ more from day to day than the rest.</summary>
    public void ExpectFlat(int earlyFrom, int lateFrom, int days)
    {
        foreach (var (figure, most) in new[] { ("keys", 1.05), ("bytes of disk", 1.25), ("timers", 1.1) })
        {
            var (early, late) = (Mean(figure, earlyFrom), Mean(figure, lateFrom));
            stage.Expect(late <= most * early, $"the {figure} have grown from {early:0} to {late:0}");
        }

        double Mean(string figure, int from) =>
            _figures.Where(each => each.Figure == figure && each.Day >= from).Take(days).Average(static each => each.Value);
    }

    private static ObjectKey ValueOf(ObjectKey stored) =>
        CellNames.IsBucket(stored.Bucket) ? new(CellNames.OwnerOf(stored.Bucket), CellNames.ValueOf(stored.Key).ToString()) : stored;

    private async Task<List<(string Node, ObjectKey Key)>> ListAsync()
    {
        var held = new List<(string, ObjectKey)>();
        await Task.WhenAll(Running.Select(node => node.Process!.Run(async () =>
        {
            var store = node.Service<INodeStore>();
            foreach (var range in await store.ListRangesAsync())
                foreach (var stored in await (await store.OpenRangeAsync(range, default)).ListAsync()) held.Add((node.Name, stored.Key));
        })));
        return held;
    }
}
