using System.Text.Json;
using OrleansKv.Listing;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>Two clients that write steadily to one expiring value after the other, and read present and earlier ones in all ways.</summary>
internal sealed class ExpiryClients(SimulatedWorld world)
{
    private const int Count = 2;
    private const int MaxChanges = 25;

    public static readonly TimeSpan Ttl = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    private readonly Random _random = Randomness.Stream(world.Plan.Seed, "expiry clients");

    private static ImmutableSortedDictionary<string, BucketProperties> Buckets { get; } = new Dictionary<string, BucketProperties>
    {
        ["limits"] = Of(DataType.Counter, Consistency.Strong, null),
        ["sloppy-limits"] = Of(DataType.Counter, Consistency.Eventual, null),
        ["visitors"] = Of(DataType.Set, Consistency.Strong, Ttl),
        ["sloppy-visitors"] = Of(DataType.Set, Consistency.Eventual, Ttl),
        ["usage"] = Of(DataType.Map, Consistency.Strong, null),
    }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    public static ImmutableSortedDictionary<string, BucketProperties> BucketsOf(SimulationPlan plan) =>
        plan.DataClients > 0 ? Buckets : Buckets.Clear();

    public Task RunAsync() => Task.WhenAll(Enumerable.Range(0, Count).Select(async _ =>
    {
        var values = world.History.Expiring;
        while (!world.IsSafetyOver)
        {
            if (values is [] or [.., { Changes.Count: MaxChanges }]) values.Add(NewValue($"k{values.Count}-"));
            await (_random.Next(10) switch
            {
                < 5 => ChangeAsync(values[^1]),
                5 when values[^1] is { IsSet: true, Changes.Count: > 0 } set => RemoveAsync(set),
                < 9 => ReadAsync(values[^1]),
                _ => ReadAsync(_random.Pick(values)),
            });
            await world.DelayAsync(_random.Exponential(Pause));
        }
    }));

    /// <summary>Reads all values once hints and repair have done their work.</summary>
    public async Task ReadAllAsync()
    {
        foreach (var value in world.History.Expiring) await GetAsync(value);
    }

    private static BucketProperties Of(DataType type, Consistency consistency, TimeSpan? ttl) =>
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Merge, consistency, ttl) { Type = type };

    private static void Note(ExpiringValue value, string kind, ExpiringCall call, JsonElement? json)
    {
        for (var i = 0; i < value.Changes.Count; i++)
        {
            var times = json is not { } found ? 0
                : value.IsSet ? found.EnumerateArray().Count(element => element.ValueEquals($"{i}"))
                : (found.GetInt64() >> (2 * i)) & 3;
            value.Reads.Add(new ExpiringRead(kind, call, i, times, times));
        }
    }

    private ExpiringValue NewValue(string key)
    {
        var (name, bucket) = _random.Pick(Buckets.ToList());
        return bucket.Type == DataType.Map
            ? new((name, key), _random.Chance(0.5), ["field"])
            : new((name, key), bucket.Type == DataType.Set, []);
    }

    private async Task ChangeAsync(ExpiringValue value)
    {
        var (i, call) = (value.Changes.Count, new ExpiringCall(world.Now));
        value.Changes.Add(call);
        var operation = value.IsSet ? DataOperation.ChangeSet([$"{i}"], []) : DataOperation.Increment(1L << (2 * i));
        if (await UpdateAsync(value, call, operation, $"add {i}") is not { } result) return;
        var inner = value.Fields.IsEmpty ? result.Value : result.Value?.Fields[0].Value;
        Note(value, "an operation", call, inner is null ? null : JsonElement.Parse(DataText.ValueOf(inner)));
    }

    private async Task RemoveAsync(ExpiringValue value)
    {
        var (i, call) = (_random.Next(value.Changes.Count), new ExpiringCall(world.Now));
        if (value.Removals.TryAdd(i, call)) await UpdateAsync(value, call, DataOperation.ChangeSet([], [$"{i}"]), $"remove {i}");
    }

    private Task<DataResult?> UpdateAsync(ExpiringValue value, ExpiringCall call, DataOperation operation, string id)
    {
        if (value.Fields is [var field]) operation = DataOperation.ChangeMap([new FieldOperation(field, operation)], []);
        var update = new DataUpdate(value.Key, operation, id, WithValue: true) { Ttl = Buckets[value.Key.Bucket].Ttl is null ? Ttl : null };
        return CallAsync(call, node => node.Data.SendAsync(update, CancellationToken.None), static result => result.Error);
    }

    private async Task ReadAsync(ExpiringValue value)
    {
        var call = new ExpiringCall(world.Now);
        switch (_random.Next(8))
        {
            case 0:
                var list = new KeyListRequest(value.Key.Bucket, value.Key.Key);
                var page = await CallAsync(call, node => node.Lists.ListKeysAsync(list, CancellationToken.None), static page => page.Error);
                if (page is { Next: null }) value.Reads.Add(new("a list", call, null, page.Names.Length, page.Names.Length * MaxChanges));
                break;
            case < 4 when value.IsSet:
                if ((await GetAsync(value, call, new(value.Fields, IsCount: true)))?.GetInt64() is { } count)
                    value.Reads.Add(new("count", call, null, count, count));
                break;
            case < 7 when value is { IsSet: true, Changes.Count: > 0 }:
                var i = _random.Next(value.Changes.Count);
                if ((await GetAsync(value, call, new(value.Fields, $"{i}")))?.GetBoolean() is { } has)
                    value.Reads.Add(new("contains", call, i, has ? 1 : 0, has ? 1 : 0));
                break;
            default:
                await GetAsync(value);
                break;
        }
    }

    private async Task GetAsync(ExpiringValue value)
    {
        var call = new ExpiringCall(world.Now);
        var json = await GetAsync(value, call, value.Fields.IsEmpty ? null : new DataPart(value.Fields));
        if (call.Done is not null) Note(value, "a read", call, json);
    }

    private async Task<JsonElement?> GetAsync(ExpiringValue value, ExpiringCall call, DataPart? part)
    {
        var request = new GetRequest(value.Key, null, null);
        var result = await CallAsync(
            call,
            node => part is null
                ? node.Coordinator.GetAsync(request, CancellationToken.None)
                : node.Data.AsReference<IExtendedDataGrain>().GetPartAsync(request, part, CancellationToken.None),
            static result => result.Error);
        return result?.Siblings is [var only] ? JsonElement.Parse(only.Content.Value.AsSpan()) : null;
    }

    /// <summary>Sends a request until it succeeds, sometimes twice at once. Null if it never does.</summary>
    private async Task<T?> CallAsync<T>(ExpiringCall call, Func<SimulatedNode, ValueTask<T>> ask, Func<T, RequestError?> errorOf)
        where T : class
    {
        var answer = new TaskCompletionSource<T>();
        for (var attempt = 0; attempt < (world.Plan.ForgetsSoon ? 1 : 3) && !answer.Task.IsCompleted; attempt++)
        {
            _ = SendAsync();
            if (!world.Plan.ForgetsSoon && _random.Chance(0.15)) _ = SendAsync();
            await Task.WhenAny(answer.Task, world.DelayAsync(TimeSpan.FromSeconds(1)));
        }

        if (!answer.Task.IsCompleted) return null;
        call.Done = world.Now;
        return await answer.Task;

        async Task SendAsync()
        {
            if (world.Nodes.Where(static node => node.IsUp).ToList() is not { Count: > 0 } up) return;
            var node = _random.Pick(up);
            if (world.Network.Send("expiry", node.Name) is not { } there) return;
            await world.DelayAsync(there);
            if (!node.IsUp) return;
            var process = node.Process!;
            try
            {
                call.Running++;
                var result = await process.Run(() => ask(node).AsTask());
                (call.Running, call.LastEnded) = (call.Running - 1, world.Now);
                if (process.IsDead || world.Network.Send(node.Name, "expiry") is not { } back) return;
                await world.DelayAsync(back);
                if (errorOf(result) is not { } error) answer.TrySetResult(result);
                else if (!DataSender.IsExpected(error)) world.History.Unexpected.Add((world.Now, $"an expiring value: {error}"));
            }
            catch (Exception exception)
            {
                if (exception is not (OrleansException or TimeoutException))
                    world.History.Unexpected.Add((world.Now, $"an expiring value: {exception}"));
            }
        }
    }
}
