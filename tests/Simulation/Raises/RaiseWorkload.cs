using System.Text;
using OrleansKv.Listing;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Raises;

/// <summary>A write that was acknowledged, and a later strict read or listing that lacks it.</summary>
internal sealed record MissedWrite(ObjectKey Key, TimeSpan Acknowledged, string By, TimeSpan At, bool IsDelete = false);

/// <summary>
/// Raises the N of all buckets of a run, once or twice. It also writes each key of its own buckets once, deletes some, and looks for them
/// afterwards. That goes on after the faults, until the raises have ended.
/// </summary>
internal sealed class RaiseWorkload(SimulatedWorld world)
{
    public const string Sloppy = "raised-sloppy";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly BucketProperties Strong =
        new(1, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Strong);

    private static readonly (string Name, BucketProperties Properties)[] Kinds =
    [
        (Sloppy, Strong with { Consistency = Consistency.Eventual }),
        ("raised-siblings", Strong),
        ("raised-lww", Strong with { Conflict = ConflictPolicy.LastWriteWins }),
        ("raised-counters", Strong with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter }),
        ("raised-sets", Strong with { Conflict = ConflictPolicy.Merge, Type = DataType.Set }),
    ];

    private readonly Random _random = Randomness.Stream(world.Plan.Seed, "raises");
    private readonly List<(ObjectKey Key, TimeSpan At)> _written = world.History.RaisedWrites;
    private readonly List<(ObjectKey Key, TimeSpan At)> _deleted = [];
    private readonly Dictionary<string, int> _wanted = [];
    private Task _working = Task.CompletedTask;
    private bool _isOver;
    private int _keys;

    /// <summary>One for each of its buckets.</summary>
    public static int Clients => Kinds.Length;

    /// <summary>The raises that ended during the faults.</summary>
    public int EndedEarly { get; private set; }

    private AnyNode Nodes => new(world, _random);

    public async Task CreateAsync()
    {
        foreach (var (name, kind) in Kinds)
        {
            var properties = kind with { N = world.Plan.FirstN!.Value };
            await Nodes.InsistAsync(node => node.Coordinator.PutBucketAsync(name, properties, default), static put => put.Error is null);
        }
    }

    /// <summary>Returns when the faults are over.</summary>
    public async Task RunAsync()
    {
        var buckets = world.Nodes[0].Service<NodeCatalog>().State.Buckets.Keys.ToList();
        _working = Task.WhenAll(Kinds.Select(each => WorkAsync(each.Name, each.Properties)));
        await world.DelayAsync(_random.Between(TimeSpan.FromSeconds(1), world.Plan.SafetyTime / 3));
        var most = Math.Min(5, world.Plan.Ring.Members.Length);
        for (var n = world.Plan.FirstN!.Value; n < most && !world.IsSafetyOver;)
        {
            n = _random.Next(Math.Max(n + 1, 3), most + 1);
            await Task.WhenAll(buckets.Select(bucket => RaiseAsync(bucket, n)));
            while (world.IsRaising && !world.IsSafetyOver) await world.DelayAsync(Pause);
            if (!world.IsSafetyOver) EndedEarly++;
        }
    }

    public async Task StopAsync()
    {
        await world.DelayAsync(TimeSpan.FromSeconds(1));
        _isOver = true;
        await _working;
    }

    /// <summary>At rest, each bucket has the N that was acknowledged, and all keys but the deleted ones.</summary>
    public async Task ReadAllAsync()
    {
        foreach (var (bucket, n) in _wanted)
        {
            var read = await Nodes.InsistAsync(node => node.Coordinator.GetBucketAsync(bucket, default), static got => got.Error is null);
            if (read.Properties!.N < n) world.History.Unexpected.Add((world.Now, $"{bucket} has n={read.Properties.N}, and not {n}"));
        }

        foreach (var some in _written.Concat(_deleted).Chunk(32))
        {
            await Task.WhenAll(some.Select(async write =>
            {
                while (!await ReadAsync(write)) await world.DelayAsync(Pause);
            }));
        }
    }

    private async Task RaiseAsync(string bucket, int n)
    {
        // Some buckets then miss the first round, and wait for the next.
        await world.DelayAsync(_random.Exponential(TimeSpan.FromMilliseconds(_random.Pick([1, 1, 1, 500]))));
        for (; !world.IsSafetyOver; await world.DelayAsync(Pause))
        {
            var found = await Nodes.CallAsync(node => node.Coordinator.GetBucketAsync(bucket, default));
            if (found?.Properties is not { } present) continue;
            var wanted = present with { N = n };
            if (await Nodes.CallAsync(node => node.Coordinator.PutBucketAsync(bucket, wanted, default)) is not { Error: null } put)
                continue;
            // A small cluster keeps a lower N, if the request may be that of an earlier release.
            _wanted[bucket] = put.Properties!.RaisingTo ?? put.Properties.N;
            return;
        }
    }

    private async Task WorkAsync(string bucket, BucketProperties properties)
    {
        for (; !_isOver; await world.DelayAsync(_random.Exponential(Pause)))
        {
            var key = new ObjectKey(bucket, $"k{++_keys}");
            if (await WriteAsync(key, properties.Type)) _written.Add((key, world.Now));
            if (bucket == Sloppy || _written.FindAll(write => write.Key.Bucket == bucket) is not [_, ..] earlier) continue;
            await ReadAsync(_random.Chance(0.5) ? earlier[^1] : _random.Pick(earlier));
            if (_random.Chance(0.03)) await ListAsync(bucket, earlier);
            if (properties.Type is null && _random.Chance(0.2)) await DeleteAsync(_random.Pick(earlier));
        }
    }

    private async Task DeleteAsync((ObjectKey Key, TimeSpan At) write)
    {
        _written.Remove(write);
        var delete = new DeleteRequest(write.Key, null, null, null, null);
        if (await Nodes.CallAsync(node => node.Coordinator.DeleteAsync(delete, default)) is not { Error: null }) return;
        _deleted.Add((write.Key, world.Now));
        await ReadAsync(_random.Pick(_deleted));
    }

    private async Task<bool> WriteAsync(ObjectKey key, DataType? type)
    {
        if (type is not null)
        {
            var update = new DataUpdate(key, type == DataType.Set ? DataOperation.ChangeSet(["1"], []) : DataOperation.Increment(1));
            return await Nodes.CallAsync(node => node.Data.SendAsync(update, default)) is { Error: null };
        }

        var put = new PutRequest(key, [.. Encoding.ASCII.GetBytes("1")], null, null, null, null, null);
        if (_random.Chance(0.7)) return await Nodes.CallAsync(node => node.Coordinator.PutAsync(put, default)) is { Error: null };
        var bulk = new BulkRequest(key.Bucket, [new BulkPut(key.Key, put.Value, IfAbsent: true)]);
        return await Nodes.CallAsync(node => node.Coordinator.AsReference<IBulkGrain>().PutManyAsync(bulk, default))
            is { Error: null, Results: [{ Error: null }] };
    }

    private async Task<bool> ReadAsync((ObjectKey Key, TimeSpan At) write)
    {
        var read = await Nodes.CallAsync(node => node.Coordinator.GetAsync(new GetRequest(write.Key, null, null), default));
        if (read is not { Error: null }) return false;
        var isDelete = _deleted.Contains(write);
        if (read.Siblings.IsEmpty != isDelete) world.History.MissedWrites.Add(new(write.Key, write.At, "a read", world.Now, isDelete));
        return true;
    }

    private async Task ListAsync(string bucket, List<(ObjectKey Key, TimeSpan At)> earlier)
    {
        var page = await Nodes.CallAsync(node => node.Lists.ListKeysAsync(new KeyListRequest(bucket, Limit: 1_000), default));
        if (page is not { Error: null, Next: null }) return;
        var missed = earlier.Where(write => !page.Names.Contains(write.Key.Key));
        world.History.MissedWrites.AddRange(missed.Select(write => new MissedWrite(write.Key, write.At, "a listing", world.Now)));
    }
}
