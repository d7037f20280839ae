using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Hosting;
using OrleansKv.Replicas;
using OrleansKv.Storage.Log;

namespace OrleansKv.Coordination;

/// <summary>Counts the messages that one of three nodes sends to the replicas of the others.</summary>
public sealed class CallsBetweenNodesTests : IAsyncLifetime
{
    private const string Entry = "Silo_0";

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("calls-");
    private readonly ConcurrentQueue<object> _calls = [];
    private KvTestCluster _kv = null!;

    public async Task InitializeAsync()
    {
        _kv = await KvTestCluster.StartAsync(
            3,
            static options => options with { Coordination = options.Coordination with { LatencyWindow = 8, MaxHedgedShare = 0 } },
            configureSilo: (node, silo) => silo
                .UseLogStore(Path.Combine(_data.FullName, node), new LogStoreOptions())
                .AddOutgoingGrainCallFilter(context => node == Entry ? CountAsync(context) : context.Invoke()));
        _kv.EntersByNode = Entry;
    }

    public async Task DisposeAsync()
    {
        await _kv.DisposeAsync();
        _data.Delete(recursive: true);
    }

    [Fact]
    public async Task A_write_takes_one_call_for_each_other_replica_and_a_read_one_for_each_other_that_must_answer()
    {
        var (key, _) = await _kv.FindKeyAsync(static homes => homes[0] == Entry);
        var merges = await CallsOfAsync(() => _kv.PutAsync(key, "v", w: 3));
        Assert.Equal([true, true], merges.Select(static call => call is StoreCall or MergeCommand));
        Assert.Equal(2, (await CallsOfAsync(() => _kv.GetAsync(key, r: 3))).Length);
        // The first reads, and one in 32, ask all replicas.
        await TakesAsync(1, () => _kv.GetAsync(key), "a read of two replicas");
        await TakesAsync(1, () => _kv.GetAsync(key, sloppy: false), "a strict read of two replicas");
        await TakesAsync(0, () => _kv.GetAsync(key, r: 1), "a read of one replica");
        // Each node has a zone of its own, and the read before a condition asks every zone.
        await TakesAsync(4, () => _kv.PutAsync(key, "v", precondition: new Precondition(false, ["*"]), w: 3), "a write with a condition");
        await TakesAsync(3, () => _kv.DeleteAsync(key), "a delete without a context");
        var context = (await _kv.GetAsync(key)).Context;
        await TakesAsync(2, () => _kv.DeleteAsync(key, context), "a delete with a context");
    }

    [Fact]
    public async Task Even_a_lone_request_goes_over_the_links()
    {
        var key = new ObjectKey("b", "k");
        // A link is used once its node has answered a ping.
        await Eventually.TrueAsync(
            async () => await CallsOfAsync(() => _kv.GetAsync(key, r: 3)) is [ReadCall, ReadCall], "both links are used");
        Assert.All(await CallsOfAsync(() => _kv.PutAsync(key, "v", w: 3)), static call => Assert.IsType<StoreCall>(call));
        Assert.Equal(["v"], await _kv.ValuesAsync(key));
    }

    private Task TakesAsync(int calls, Func<Task> request, string what)
    {
        var inARow = 0;
        return Eventually.TrueAsync(
            async () => (inARow = (await CallsOfAsync(request)).Length == calls ? inARow + 1 : 0) == 10,
            $"{what} takes {calls} calls, ten times in a row");
    }

    private async Task<object[]> CallsOfAsync(Func<Task> request)
    {
        _calls.Clear();
        await request();
        return [.. _calls];
    }

    private Task CountAsync(IOutgoingGrainCallContext context)
    {
        var argument = context.Request.GetArgumentCount() > 0 ? context.Request.GetArgument(0) : null;
        if (argument is PackedBatch(var batch))
        {
            foreach (var (_, message) in batch.Messages)
                if (message is ReadCall { Key.Bucket: "b" } or StoreCall { Command.Key.Bucket: "b" } or MintCall) _calls.Enqueue(message);
        }

        // The properties of buckets are read from replicas too, now and then.
        var isOfRequest = context.InterfaceMethod.DeclaringType == typeof(IKeyRangeGrain)
            && argument is ObjectKey { Bucket: "b" } or MergeCommand { Key.Bucket: "b" } or WriteCommand;
        if (isOfRequest && KeyRangeId.Parse(context.TargetId.Key.ToString()!).Node != Entry) _calls.Enqueue(argument!);
        return context.Invoke();
    }
}
