using System.Text;
using OrleansKv.Changes;
using OrleansKv.Deletions;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Changes;

/// <summary>
/// Writes to buckets of every kind while mirrors follow their feeds through any node. Keys keep going out of use, so that no later write
/// hides a missed change.
/// </summary>
internal sealed class MirrorWorkload(SimulatedWorld world)
{
    /// <summary>The prefixes of keys that never change, and of those that may expire.</summary>
    public const string Resting = "old/", Expiring = "ttl/";

    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(500);
    private static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    private static readonly (string Name, BucketProperties Properties)[] Kinds =
    [
        ("fed-siblings", Plain),
        ("fed-lww", Plain with { Conflict = ConflictPolicy.LastWriteWins }),
        ("fed-counters", Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter }),
        ("fed-sets", Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Set }),
        ("fed-registers", Plain with { Conflict = ConflictPolicy.LastWriteWins, Consistency = Consistency.Linearizable }),
    ];

    private readonly Random _random = Randomness.Stream(world.Plan.Seed, "mirrors");
    private readonly List<ObjectKey> _written = [];
    private (string Name, BucketProperties Properties)[] _buckets = [];

    private AnyNode Nodes => new(world, _random);

    public static IChangesGrain GrainOf(SimulatedNode node) => node.Service<IGrainFactory>().GetGrain<IChangesGrain>(0);

    /// <summary>Two of the buckets get some keys, and then their feeds.</summary>
    public async Task CreateAsync()
    {
        var kinds = Kinds.Select(each => (each.Name, each.Properties with { N = world.Plan.FirstN ?? Plain.N }));
        _buckets = [.. kinds.OrderBy(_ => _random.Next()).Take(2)];
        foreach (var (name, properties) in _buckets)
        {
            await PutBucketAsync(name, properties);
            for (var i = 0; i < 4; i++) await WriteAsync((name, $"{Resting}{i}"), properties, ttl: null);
        }

        await world.DelayAsync(Retry);
        foreach (var (name, properties) in _buckets)
        {
            await PutBucketAsync(name, properties with { Changes = true });
            var quiet = new Mirror(name, new(ChangesRequest.Now, Resting));
            while (await ReadAsync(quiet, TimeSpan.Zero) is null) await world.DelayAsync(Retry);
            world.History.Mirrors.AddRange(
                quiet,
                new Mirror(name, new(Limit: _random.Pick([3, 100]), WithValues: true)),
                new Mirror(name, new(Prefix: _random.Pick(["", "a/"]), Limit: _random.Pick([1, 100]), WithValues: _random.Chance(0.3))));
        }
    }

    public Task RunAsync() => Task.WhenAll(
    [
        .. _buckets.Concat(_buckets).Select(bucket => ChangeAsync(bucket.Name, bucket.Properties)),
        .. world.History.Mirrors.Where(static mirror => !mirror.IsFromNow).Select(FollowAsync),
    ]);

    /// <summary>The mirrors catch up before the keys are read: a read repairs, and so might hide a missed change.</summary>
    public async Task FinishAsync()
    {
        foreach (var (bucket, _) in _buckets.Where(each => !world.History.LostProperties(each.Name)))
        {
            await Nodes.InsistAsync(
                node => DeletionWorkload.GrainOf(node).ListAsync(bucket),
                result => result.Deletions.All(each => each.PendingNodes.All(node => node == world.History.DeadNode)));
            var mirrors = world.History.Mirrors.FindAll(mirror => mirror.Bucket == bucket);
            foreach (var mirror in mirrors)
            {
                while (await ReadAsync(mirror, TimeSpan.Zero) is var page && page is not { More: false, Changes: [] })
                    if (page is null) await world.DelayAsync(Retry);
            }

            var truth = new List<(string Key, GetResult Read)>();
            foreach (var key in _written.Where(key => key.Bucket == bucket).Distinct())
            {
                var get = new GetRequest(key, null, null);
                truth.Add((key.Key, await Nodes.InsistAsync(node => node.Coordinator.GetAsync(get, default), read => read.Error is null)));
            }
            foreach (var mirror in mirrors.Where(static mirror => !mirror.IsFromNow))
            {
                mirror.Truth = new(StringComparer.Ordinal);
                foreach (var (key, read) in truth.Where(each => each.Key.StartsWith(mirror.Request.Prefix ?? "", StringComparison.Ordinal)))
                    if (!read.Siblings.IsEmpty) mirror.Truth[key] = mirror.TextOf(read.Siblings.Select(static version => version.Content));
            }
        }
    }

    private Task<BucketResult> PutBucketAsync(string name, BucketProperties properties) =>
        Nodes.InsistAsync(node => node.Coordinator.PutBucketAsync(name, properties, default), static result => result.Error is null);

    private async Task FollowAsync(Mirror mirror)
    {
        var pause = TimeSpan.FromSeconds(_random.Pick([0.01, 0.3, 4]));
        if (_random.Chance(0.4)) await world.DelayAsync(world.Plan.SafetyTime * _random.NextDouble());
        while (!world.IsSafetyOver)
        {
            var page = await ReadAsync(mirror, TimeSpan.FromSeconds(_random.Next(4)));
            await world.DelayAsync(page is null ? Retry : _random.Exponential(pause));
        }
    }

    /// <summary>Null if there was no page.</summary>
    private async Task<ChangePage?> ReadAsync(Mirror mirror, TimeSpan wait)
    {
        var page = await Nodes.CallAsync(node => GrainOf(node).ReadAsync(mirror.Bucket, mirror.Request with { Wait = wait }, default));
        if (page is null) return null;
        mirror.Apply(page, world.Now);
        foreach (var change in page.Changes)
            world.Trace.Add(world.Now, "mirror", $"{mirror.Bucket}/{change.Key}", mirror.Keys.GetValueOrDefault(change.Key, "deleted"));
        return page.Error is null ? page : null;
    }

    private async Task ChangeAsync(string bucket, BucketProperties properties)
    {
        while (!world.IsSafetyOver)
        {
            var prefix = _random.Pick(["a/", "a/", "b/", Expiring]);
            var key = new ObjectKey(bucket, $"{prefix}{(_written.Count / 12) + _random.Next(2)}");
            TimeSpan? ttl = prefix == Expiring && _random.Chance(0.8) ? TimeSpan.FromSeconds(_random.Next(1, 9)) : null;
            await (_random.Next(50) switch
            {
                0 => Nodes.CallAsync(node => DeletionWorkload.GrainOf(node).StartAsync(bucket, DeletionScope.Prefix, "b/")),
                < 10 => DeleteAsync(key, properties),
                _ => WriteAsync(key, properties, ttl),
            });
            await world.DelayAsync(_random.Exponential(2 * Retry));
        }
    }

    private async Task WriteAsync(ObjectKey key, BucketProperties properties, TimeSpan? ttl)
    {
        _written.Add(key);
        var (number, element) = (_written.Count, _random.Next(4));
        var operation = properties.Type == DataType.Set
            ? DataOperation.ChangeSet([$"{element}"], [$"{(element + 1) % 4}"])
            : DataOperation.Increment(number);
        var put = new PutRequest(key, [.. Encoding.ASCII.GetBytes($"{number}")], null, null, null, null, null, Ttl: ttl);
        var bulk = new BulkRequest(key.Bucket, [new BulkPut(key.Key, put.Value)]);
        if (properties.Type is not null) await Nodes.CallAsync(node => node.Data.SendAsync(new(key, operation) { Ttl = ttl }, default));
        else if (_random.Chance(0.2)) await Nodes.CallAsync(node => node.Coordinator.AsReference<IBulkGrain>().PutManyAsync(bulk, default));
        else await Nodes.CallAsync(node => node.Coordinator.PutAsync(put, default));
    }

    private async Task DeleteAsync(ObjectKey key, BucketProperties properties)
    {
        var read = properties == Plain ? await Nodes.CallAsync(node => node.Coordinator.GetAsync(new(key, null, null), default)) : null;
        await Nodes.CallAsync(node => node.Coordinator.DeleteAsync(new DeleteRequest(key, read?.Context, null, null, null), default));
    }
}
