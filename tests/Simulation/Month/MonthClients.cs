using System.Text;
using OrleansKv.Simulation.Changes;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Scenarios;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Month;

/// <summary>The same traffic every day, in every kind of bucket, and the reads that check it. No request may fail.</summary>
internal sealed class MonthClients(Stage stage)
{
    /// <summary>How long the daily keys without a TTL live.</summary>
    private const int KeptDays = 2;

    private const int ChurnedKeys = 600;

    private static readonly TimeSpan Short = TimeSpan.FromSeconds(30), Overnight = TimeSpan.FromHours(12);
    private static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    private readonly AnyNode _nodes = new(stage.World, Randomness.Stream(stage.World.Plan.Seed, "month"));
    private readonly List<Mirror> _mirrors = [];

    public static ImmutableSortedDictionary<string, BucketProperties> Buckets { get; } = new Dictionary<string, BucketProperties>
    {
        ["daily-siblings"] = Plain with { Changes = true },
        ["daily-lww"] = Plain with { Conflict = ConflictPolicy.LastWriteWins },
        ["daily-strong"] = Plain with { Consistency = Consistency.Strong },
        ["daily-merged"] = Plain with { Conflict = ConflictPolicy.Merge },
        ["daily-counters"] = Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter, Changes = true },
        ["daily-sets"] = Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Set },
        ["daily-maps"] = Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Map },
        ["daily-registers"] = Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Register },
        ["daily-linearizable"] = Plain with { Conflict = ConflictPolicy.LastWriteWins, Consistency = Consistency.Linearizable },
        ["daily-watched"] = Plain with { Conflict = ConflictPolicy.LastWriteWins, Consistency = Consistency.Linearizable, Changes = true },
    }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    /// <summary>Every key that was ever written, except those of <see cref="ChurnAsync"/>.</summary>
    public Dictionary<ObjectKey, MonthKey> Keys { get; } = [];

    private TimeSpan Now => stage.World.Now;

    public async Task CreateAsync()
    {
        foreach (var (bucket, properties) in Buckets)
        {
            await CallAsync(node => node.Coordinator.PutBucketAsync(bucket, properties, default), static result => result.Error);
            await WriteAsync((bucket, "lasting"), 1, ttl: null);
            if (properties.Changes) _mirrors.Add(new Mirror(bucket, new()));
        }
    }

    public Task WorkAsync(int day) => Task.WhenAll(Buckets.Keys.Select(async bucket =>
    {
        // A node that is away keeps the values that these two changes end.
        if (day > KeptDays) await DeleteAsync((bucket, $"deleted/{day - KeptDays}"));
        await WriteAsync((bucket, $"deleted/{day}"), day, ttl: null);
        if (Buckets[bucket].Conflict != ConflictPolicy.Merge)
        {
            if (day > KeptDays) await WriteAsync((bucket, $"shortened/{day - KeptDays}"), day, Short);
            await WriteAsync((bucket, $"shortened/{day}"), day, ttl: null);
        }

        await WriteAsync((bucket, $"overnight/{day}"), day, Overnight);
        foreach (var key in new[] { $"unread/{day}", $"read/{day}", "reused", $"revived/{day}" })
            await WriteAsync((bucket, key), day, Short);
        await CheckAsync(Keys[(bucket, "reused")]);
        await stage.World.DelayAsync(1.5 * Short);
        await CheckAsync(Keys[(bucket, $"read/{day}")]);
        // Over the month, this write meets every step of the key's reaping.
        await stage.PassAsync(5 * day);
        await WriteAsync((bucket, $"revived/{day}"), day + 1, Overnight);
    }));

    /// <summary>
    /// A log keeps its removals until they are many. These keys take it there in days, so that the disk can level off.
    /// Only the count of stored keys checks them.
    /// </summary>
    public Task ChurnAsync(int day) => Task.WhenAll(
        from number in Enumerable.Range(0, ChurnedKeys)
        let put = new PutRequest(("daily-lww", $"churn/{day}/{number}"), [1], null, null, null, null, null, Ttl: Short)
        select CallAsync(node => node.Coordinator.PutAsync(put, default), static result => result.Error));

    /// <summary>Reads the keys that live, and those that have ended since a time.</summary>
    public async Task ReadAsync(TimeSpan since)
    {
        foreach (var some in Keys.Values.Where(key => key.End is null || key.End >= since).Chunk(32))
            await Task.WhenAll(some.Select(CheckAsync));
    }

    /// <summary>Each mirror catches up. It starts over if its cursor has expired.</summary>
    public async Task FollowAsync()
    {
        foreach (var mirror in _mirrors)
        {
            var began = Now;
            for (var more = true; more;)
            {
                var page = await CallAsync(
                    node => MirrorWorkload.GrainOf(node).ReadAsync(mirror.Bucket, mirror.Request, default),
                    static read => read.Error?.Code == KvErrorCode.CursorExpired ? null : read.Error);
                mirror.Apply(page, Now);
                more = page is not { Error: null, More: false, Changes: [] };
            }
            foreach (var key in Keys.Values.Where(key => key.Key.Bucket == mirror.Bucket))
                if (mirror.Keys.ContainsKey(key.Key.Key) ? key.IsDead(began) : key.IsLive(Now))
                    stage.Expect(false, $"{key} is wrong in its mirror");
        }
    }

    private async Task CheckAsync(MonthKey key)
    {
        var (began, read) = (Now, await GetAsync(key.Key));
        var text = string.Join(" & ", read.Siblings.Select(static version => Encoding.UTF8.GetString(version.Content.Value.AsSpan())));
        if (key.IsLive(Now)) stage.Expect(text == key.Text, $"{key} reads as '{text}' and not as '{key.Text}'");
        if (key.IsDead(began)) stage.Expect(read.Siblings.IsEmpty, $"{key} has come back as '{text}'");
    }

    private async Task WriteAsync(ObjectKey key, int number, TimeSpan? ttl)
    {
        var (operation, text) = Buckets[key.Bucket].Type switch
        {
            DataType.Counter => (DataOperation.Increment(number), $"{number}"),
            DataType.Register => (DataOperation.Assign($"{number}"), $"{number}"),
            DataType.Set => (DataOperation.ChangeSet([$"{number}"], []), $"[\"{number}\"]"),
            DataType.Map => (DataOperation.ChangeMap([new("n", DataOperation.Increment(number))], []), $"{{\"n\":{number}}}"),
            _ => ((DataOperation?)null, $"{number}"),
        };
        var context = await ContextAsync(key);
        var put = new PutRequest(key, [.. Encoding.UTF8.GetBytes(text)], TokenMerge.Type, context, null, null, null, Ttl: ttl);
        var sent = Now;
        if (operation is null) await CallAsync(node => node.Coordinator.PutAsync(put, default), static result => result.Error);
        else await CallAsync(node => node.Data.SendAsync(new(key, operation) { Ttl = ttl }, default), static result => result.Error);
        Keys[key] = new(key, text, sent, sent + ttl);
    }

    private async Task DeleteAsync(ObjectKey key)
    {
        var (delete, sent) = (new DeleteRequest(key, await ContextAsync(key), null, null, null), Now);
        await CallAsync(node => node.Coordinator.DeleteAsync(delete, default), static result => result.Error);
        Keys[key] = new(key, "", sent, sent, IsDeleted: true);
    }

    private async Task<string?> ContextAsync(ObjectKey key) =>
        Buckets[key.Bucket] is { Type: null, Conflict: not ConflictPolicy.LastWriteWins } && Keys.GetValueOrDefault(key) is { End: null }
            ? (await GetAsync(key)).Context
            : null;

    private Task<GetResult> GetAsync(ObjectKey key) =>
        CallAsync(node => node.Coordinator.GetAsync(new(key, null, null), default), static result => result.Error);

    private async Task<T> CallAsync<T>(Func<SimulatedNode, ValueTask<T>> call, Func<T, RequestError?> errorOf) where T : class
    {
        var result = await _nodes.CallAsync(call) ?? throw new SimulationStalledException("A request got no answer.");
        return errorOf(result) is { } error ? throw new SimulationStalledException($"A request failed: {error}") : result;
    }
}
