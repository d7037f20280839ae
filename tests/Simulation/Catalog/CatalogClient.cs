using System.Text;
using OrleansKv.Access;
using OrleansKv.Services.Access;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Catalog;

/// <summary>Changes buckets and access keys, writes to those buckets, and records it all. Each call is one attempt.</summary>
internal sealed class CatalogClient(SimulatedWorld world)
{
    public static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    public static readonly BucketProperties Counters = Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter };
    public static readonly BucketProperties Locks = RegisterSender.Properties(3);

    private readonly AnyNode _any = new(world, Randomness.Stream(world.Plan.Seed, "catalog reads"));
    private int _values;

    private CatalogHistory History => world.History.Catalog;

    public static AccessKey AdminKeyOf(KeyLife key) => new AccessOptions { AdminKey = key.Text }.Key! with { Name = key.Name };

    public async Task<bool> SetAsync(SimulatedNode node, string bucket, BucketProperties properties)
    {
        var started = world.Now;
        var result = await world.AskAsync(node, (ICoordinatorGrain grain) => grain.PutBucketAsync(bucket, properties, default));
        var isDone = Note(node, $"set {bucket}", result is not null, result?.Error?.Detail);
        if (result?.Error?.Outcome != FailureOutcome.NotDone)
            History.Changes.Add(new(bucket, properties with { DeadNodes = null }, started, isDone ? world.Now : null));
        return isDone;
    }

    public async Task<bool> PutAsync(SimulatedNode node, ObjectKey key, WriteMode mode, bool repeatsUnknown = false)
    {
        var value = $"raced-{++_values}";
        var request = new PutRequest(
            key, [.. Encoding.ASCII.GetBytes(value)], null, null, mode == WriteMode.IfAbsent ? new(MustBeAbsent: true, []) : null,
            mode == WriteMode.One ? new QuorumSize(QuorumKind.Count, 1) : null, null);
        var result = await world.AskAsync(node, (ICoordinatorGrain grain) => grain.PutAsync(request, default));
        if (!Note(node, $"put {key.Bucket}/{key.Key} {value} {mode}", result is not null, result?.Error?.Detail))
            return repeatsUnknown && result?.Error?.Outcome == FailureOutcome.Unknown && await PutAsync(node, key, mode);
        History.Writes.Add(new(key, value, mode, world.Now, result!.Revision));
        return true;
    }

    public async Task ReadAsync(SimulatedNode node, ObjectKey key)
    {
        var started = world.Now;
        var result = await world.AskAsync(node, (ICoordinatorGrain grain) => grain.GetAsync(new(key, null, null), default));
        if (Note(node, $"get {key.Bucket}/{key.Key}", result is not null, result?.Error?.Detail))
            History.Reads.Add((key, started, result!.Revision));
    }

    public KeyLife NewKey()
    {
        History.Keys.Add(new($"key{History.Keys.Count}"));
        return History.Keys[^1];
    }

    /// <summary>Puts a new key in the settings with which nodes start.</summary>
    public KeyLife ConfigureKey()
    {
        var key = NewKey();
        world.NodeOptions = world.NodeOptions with { Access = new() { AdminKey = key.Text } };
        return key;
    }

    public async Task<bool> AddAsync(SimulatedNode node, KeyLife key)
    {
        var reply = await world.AskAsync(node, (IAccessGrain grain) => grain.AddAsync(AdminKeyOf(key)));
        if (Note(node, $"add {key.Name}", reply is not null, reply?.Error?.Detail ?? reply?.Refusal)) key.Added ??= world.Now;
        return key.Added is not null;
    }

    public async Task<bool> WithdrawAsync(SimulatedNode node, KeyLife key)
    {
        var reply = await world.AskAsync(node, (IAccessGrain grain) => grain.WithdrawAsync(key.Id));
        var refusal = reply is { IsUnknown: true } ? "no such key" : reply?.Refusal;
        key.MayBeWithdrawn |= refusal is null && reply?.Error?.Outcome != FailureOutcome.NotDone;
        if (Note(node, $"withdraw {key.Name}", reply is not null, reply?.Error?.Detail ?? refusal)) key.Withdrawn ??= world.Now;
        return key.Withdrawn is not null;
    }

    public async Task ListKeysAsync(SimulatedNode node)
    {
        var started = world.Now;
        if (await world.AskAsync(node, static (IAccessGrain grain) => grain.ListAsync()) is { Error: null } reply)
            History.KeyLists.Add((started, node.Name, [.. reply.Keys.Select(static key => key.Id)]));
    }

    /// <summary>Records what is left at rest. Nodes come first, since a read of properties makes them catch up.</summary>
    public async Task FinishAsync()
    {
        foreach (var node in world.Nodes.Where(static node => node.IsUp))
        {
            var accepted = History.Keys.FindAll(key => node.Service<AccessLookup>().KnownKey(key.Text) is not null);
            History.FinalNodes.Add((world.Now, node.Name, node.Service<NodeCatalog>().State, accepted));
        }

        var defaults = History.FinalDefaults = world.Plan.NodeOptions.Coordination.DefaultBucket;
        var keys = History.Writes.Select(static write => write.Key).Distinct().ToList();
        foreach (var bucket in History.Changes.Select(static call => call.Bucket).Union(keys.Select(static key => key.Bucket)))
        {
            var read = await _any.InsistAsync(node => node.Coordinator.GetBucketAsync(bucket, default), static read => read.Error is null);
            History.FinalBuckets[bucket] = read.Properties!;
        }

        await Task.WhenAll(keys.Select(async key =>
        {
            var (own, aside) = (await InsistAsync(key), await InsistAsync((key.Bucket + ".set-aside", key.Key)));
            History.FinalValues[key] = (ValuesOf(own), own.Revision, ValuesOf(aside));
        }));
        await _any.InsistAsync(node => node.Coordinator.PutBucketAsync("final", defaults, default), static set => set.Error is null);
    }

    private static string[] ValuesOf(GetResult read) =>
        [.. read.Siblings.Select(static version => Encoding.ASCII.GetString(version.Content.Value.AsSpan()))];

    private Task<GetResult> InsistAsync(ObjectKey key) =>
        _any.InsistAsync(node => node.Coordinator.GetAsync(new(key, null, null), default), static read => read.Error is null);

    private bool Note(SimulatedNode node, string call, bool isAnswered, string? error)
    {
        world.Trace.Add(world.Now, "catalog call", node.Name, $"{call}: {(isAnswered ? error ?? "done" : "no answer")}");
        return isAnswered && error is null;
    }
}
