using System.Globalization;
using System.Text;
using OrleansKv.Deletions;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Deletions;

/// <summary>
/// Writes to buckets of every kind while their prefixes are deleted, and while they are emptied and dropped. Each write to a key has its
/// own bit, as a sibling, an element or an increment. So a read tells exactly which writes are left.
/// </summary>
internal sealed class DeletionWorkload(SimulatedWorld world)
{
    public const string Counters = "deleted-counters", Strong = "deleted-strong";

    private const string Lww = "deleted-lww", Registers = "deleted-registers", StrongSets = "deleted-strong-sets";
    private const int MaxBits = 48;

    /// <summary>Outlasts every run, so that only deletions take writes.</summary>
    private static readonly TimeSpan Ttl = TimeSpan.FromDays(30);
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(500);
    private static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    private static readonly (string Name, BucketProperties Properties)[] Kinds =
    [
        ("deleted-siblings", Plain),
        (Strong, Plain with { Consistency = Consistency.Strong }),
        (Lww, Plain with { Conflict = ConflictPolicy.LastWriteWins, Ttl = Ttl }),
        (Counters, Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter }),
        ("deleted-sets", Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Set }),
        (StrongSets, Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Set, Consistency = Consistency.Strong }),
        (Registers, Plain with { Conflict = ConflictPolicy.LastWriteWins, Consistency = Consistency.Linearizable, Ttl = Ttl }),
    ];

    private readonly Random _random = Randomness.Stream(world.Plan.Seed, "deletions");
    private (string Name, BucketProperties Properties)[] _buckets = [];

    private DeletionHistory History => world.History.Deletions;

    public static IDeletionGrain GrainOf(SimulatedNode node) => node.Service<IGrainFactory>().GetGrain<IDeletionGrain>(0);

    /// <summary>Half of the runs get three of the buckets.</summary>
    public async Task CreateAsync()
    {
        if (world.Plan.Buckets.IsEmpty || world.Plan.NodeOptions.Members.Length < Plain.N || !_random.Chance(0.5)) return;
        _buckets = [.. Kinds.OrderBy(_ => _random.Next()).Take(3)];
        foreach (var (name, properties) in _buckets)
            await InsistAsync(node => node.Coordinator.PutBucketAsync(name, properties, default), static result => result.Error is null);
    }

    public Task RunAsync() => Task.WhenAll(_buckets.SelectMany(bucket => new[]
    {
        RepeatAsync(0.7, () => WriteAsync(bucket.Name, bucket.Properties)),
        RepeatAsync(10, () => DeleteAsync(bucket.Name)),
    }));

    /// <summary>Waits for the sweeps, and then looks at every key, at what the stores hold of it, and at a dropped bucket.</summary>
    public async Task FinishAsync()
    {
        foreach (var (bucket, _) in _buckets.Where(each => !world.History.LostProperties(each.Name)))
        {
            await InsistAsync(
                node => GrainOf(node).ListAsync(bucket),
                result => result.Deletions.All(each => each.PendingNodes.All(node => node == world.History.DeadNode)));
            foreach (var key in History.Writes.Select(static write => write.Key).Where(key => key.Bucket == bucket).Distinct())
            {
                while (!await ReadAsync(key, isFinal: true)) await world.DelayAsync(Retry);
                await InspectStoresAsync(key);
            }
            var read = await InsistAsync(node => node.Coordinator.GetBucketAsync(bucket, default), static result => result.Error is null);
            if (read.Properties!.Ttl is not null) History.WithTtl.Add(bucket);
        }
    }

    private async Task RepeatAsync(double seconds, Func<Task> step)
    {
        while (!world.IsSafetyOver)
        {
            if (_random.Chance(Retry.TotalSeconds / seconds)) await step();
            await world.DelayAsync(_random.Exponential(Retry));
        }
    }

    private async Task WriteAsync(string bucket, BucketProperties properties)
    {
        var number = properties.Conflict == ConflictPolicy.LastWriteWins ? History.Writes.Count : _random.Next(3);
        var key = new ObjectKey(bucket, $"{_random.Pick(["a", "b"])}/{number}");
        var earlier = History.Writes.Count(write => write.Key == key);
        if (earlier >= MaxBits) return;
        if (bucket == Strong) await ReadAsync(key, isFinal: false);
        if (bucket == StrongSets) await ReadPartAsync(key, 1L << _random.Next(earlier + 1));
        var (started, bit) = (world.Now, 1L << earlier);
        var operation = properties.Type == DataType.Set ? DataOperation.ChangeSet([$"{bit}"], []) : DataOperation.Increment(bit);
        var put = new PutRequest(key, [.. Encoding.ASCII.GetBytes($"{bit}")], null, null, null, null, null);
        var update = new DataUpdate(key, operation) { Ttl = _random.Chance(0.5) ? Ttl : null };
        var isAcknowledged = properties.Type is not null ? await CallAsync(node => node.Data.SendAsync(update, default)) is { Error: null }
            : _random.Chance(0.5) ? await PutIfAbsentAsync(put)
            : await CallAsync(node => node.Coordinator.PutAsync(put, default)) is { Error: null };
        History.Writes.Add(new BitWrite(key, bit, started, isAcknowledged ? world.Now : null));
    }

    /// <summary>In bulk, as an import does.</summary>
    private async Task<bool> PutIfAbsentAsync(PutRequest put)
    {
        var (started, request) = (world.Now, new BulkRequest(put.Key.Bucket, [new BulkPut(put.Key.Key, put.Value, IfAbsent: true)]));
        var answer = await CallAsync(node => node.Coordinator.AsReference<IBulkGrain>().PutManyAsync(request, default));
        if (answer is not { Error: null, Results: [var result] }) return false;
        if (put.Key.Bucket == Strong && result.Error?.Code == KvErrorCode.PreconditionFailed) History.Counts.Add((put.Key, 1, started));
        return result.Error is null;
    }

    private async Task ReadPartAsync(ObjectKey key, long bit)
    {
        var (started, part) = (world.Now, _random.Chance(0.5) ? new DataPart([], $"{bit}") : new DataPart([], IsCount: true));
        if (await CallAsync(node => node.Data.ReadPartAsync(new(key, null, null), part, default)) is not { Error: null } read) return;
        var text = Encoding.ASCII.GetString(read.Siblings[0].Content.Value.AsSpan());
        if (part.IsCount) History.Counts.Add((key, long.Parse(text, CultureInfo.InvariantCulture), started));
        else History.Reads.Add(new BitRead(key, bool.Parse(text) ? bit : 0, started, IsFinal: false));
    }

    private async Task DeleteAsync(string bucket)
    {
        var (started, prefix) = (world.Now, _random.Pick<string?>(["a/", "b/1", null]));
        var scope = prefix is not null ? DeletionScope.Prefix : bucket is Lww or Registers ? DeletionScope.Bucket : DeletionScope.Keys;
        var result = await CallAsync(node => GrainOf(node).StartAsync(bucket, scope, prefix));
        if (result?.Error?.Outcome == FailureOutcome.NotDone) return;
        History.Calls.Add(new DeletionCall(bucket, prefix ?? "", started, world.Now, result?.Deletions.FirstOrDefault()));
    }

    private async Task<bool> ReadAsync(ObjectKey key, bool isFinal)
    {
        var started = world.Now;
        if (await CallAsync(node => node.Coordinator.GetAsync(new GetRequest(key, null, null), default)) is not { Error: null } read)
            return false;
        var bits = read.Siblings.Select(static sibling => Encoding.ASCII.GetString(sibling.Content.Value.AsSpan()))
            .SelectMany(static text => text.Split(['[', ']', '"', ','], StringSplitOptions.RemoveEmptyEntries))
            .Aggregate(0L, static (all, text) => all | long.Parse(text, CultureInfo.InvariantCulture));
        History.Reads.Add(new BitRead(key, bits, started, isFinal));
        return true;
    }

    private async Task InspectStoresAsync(ObjectKey key)
    {
        var range = KeySpace.RangeOf(key.Bucket, key.Key, world.Ring.KeyRanges);
        foreach (var node in world.Nodes.Where(node => node.IsUp && world.Ring.Contains(node.Name)))
        {
            var held = await node.Process!.Run(() => node.Replica(range).ReadAsync(key, world.Ring.VersionOf(range)).AsTask());
            foreach (var version in held.Set?.Siblings ?? [])
                if (!version.Content.IsTombstone) History.Held.Add((node.Name, key, version.Written.Time));
        }
    }

    private Task<T> InsistAsync<T>(Func<SimulatedNode, ValueTask<T>> call, Func<T, bool> isGood) where T : class =>
        new AnyNode(world, _random).InsistAsync(call, isGood);

    private Task<T?> CallAsync<T>(Func<SimulatedNode, ValueTask<T>> call) where T : class => new AnyNode(world, _random).CallAsync(call);
}
