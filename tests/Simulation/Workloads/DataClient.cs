using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>
/// A client of values that merge by themselves. All clients count with the same counters. Elements, fields, registers and some counters
/// belong to one client each, so that it is known what must be left of them.
/// </summary>
internal sealed class DataClient(SimulatedWorld world, int number)
{
    private const double LateShare = 0.3;
    private const int MaxCounted = 25;
    private const string Shared = "all", Fields = "fields";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Random _random = Randomness.Stream(world.Plan.Seed, $"data client {number}");
    private readonly DataSender _sender = new(world, Randomness.Stream(world.Plan.Seed, $"data sender {number}"));
    private readonly Dictionary<string, (string Name, DataRecord? Added)> _elements = [];
    private string? _counter;
    private int _counted;
    private int _names;

    public async Task RunAsync()
    {
        for (var step = 0; !world.IsSafetyOver; step++)
        {
            await StepAsync(step);
            await world.DelayAsync(_random.Exponential(Pause));
        }
    }

    private Task StepAsync(int step)
    {
        var isInMap = _random.Chance(0.3);
        // Where ids are forgotten soon, most count on their own: there it shows which increment counted how often.
        switch (_random.Next(world.Plan.ForgetsSoon ? 26 : 13))
        {
            case < 4 when isInMap:
                return RunAsync(DataAction.Increment, DataClients.Maps, Shared, "visits");
            case < 4:
                // Where home replicas are away, a sloppy quorum may forget an increment sooner than it hears of its other copy.
                var bucket = world.Plan.ForgetsSoon ? DataClients.Counters : _random.Pick([DataClients.Counters, DataClients.Tallies]);
                return RunAsync(DataAction.Increment, bucket, Shared, withValue: bucket == DataClients.Counters && _random.Chance(0.3));
            case 4:
                return RunAsync(DataAction.ReadCounter, DataClients.Counters, Shared);
            case < 8:
                return ChangeAsync(isInMap ? DataClients.Maps : DataClients.Sets, isInMap && _random.Chance(0.5) ? Fields : Shared);
            case 8:
                return RunAsync(DataAction.Assign, DataClients.Registers, $"of-{number}", text: $"{step}");
            case 9:
                return RunAsync(DataAction.Put, DataClients.Merged, Shared, text: $"{number}-{step}");
            default:
                return CountAsync();
        }
    }

    /// <summary>
    /// Adds an element, or removes it, or the field in which it is alone. A copy of the add may arrive when that is long over. What comes
    /// of an operation without an answer is not known: the client goes on with another element.
    /// </summary>
    private async Task ChangeAsync(string bucket, string key)
    {
        var place = $"{bucket} {key} {_random.Next(3)}";
        var (name, added) = _elements.Remove(place, out var element) ? element : ($"{number}-{_names++}", null);
        var field = key == Fields ? name : bucket == DataClients.Maps ? "tags" : null;
        if (added is null)
        {
            var add = await RunAsync(DataAction.Add, bucket, key, field, name);
            if (add.IsDone) _elements[place] = (name, add);
            return;
        }

        var removal = await RunAsync(key == Fields ? DataAction.RemoveField : DataAction.Remove, bucket, key, field, name);
        // The removal of a field takes all that is there when it arrives, each time.
        if (removal.IsDone && (key != Fields || removal.Attempts == 1)) _elements[place] = (name, null);
        if (!world.Plan.ForgetsSoon && _random.Chance(LateShare)) _sender.SendLate(added);
    }

    /// <summary>
    /// Counts on its own, and deletes the counter now and then. A delete, too, takes all that is there when it arrives: after one that may
    /// arrive later, the client goes on with another counter. Each increment is four times the one before, so that the digits of the number
    /// tell how often each counted.
    /// </summary>
    private async Task CountAsync()
    {
        if (_counter is null || _counted == MaxCounted) (_counter, _counted) = ($"{DataRecord.OwnCounter}{number}-{_names++}", 0);
        var isDelete = _random.Chance(0.05);
        var amount = isDelete ? 0 : 1L << (2 * _counted++);
        var record = await RunAsync(isDelete ? DataAction.Delete : DataAction.Increment, DataClients.Counters, _counter, amount: amount);
        if (isDelete && (!record.IsDone || record.Attempts > 1)) _counter = null;
    }

    private Task<DataRecord> RunAsync(
        DataAction action, string bucket, string key, string? field = null, string text = "", bool withValue = false, long amount = 1) =>
        _sender.RunAsync(new DataRecord(world.History.Data.Count, action, new ObjectKey(bucket, key), field, text, world.Now)
        {
            WithValue = withValue,
            Amount = amount,
        });
}
