using System.Collections.Concurrent;
using OrleansKv.Admission.Memory;
using OrleansKv.Cluster;
using OrleansKv.Hosting;
using OrleansKv.Replicas;
using OrleansKv.Storage.Log;

namespace OrleansKv.Coordination;

/// <summary>Counts the messages that one of three nodes sends to the replicas of the others.</summary>
public sealed class CallsBetweenNodesTests : IAsyncLifetime
{
    private const string Entry = "Silo_0";
    private const string Other = "Silo_1";
    private const string Merge = nameof(IKeyRangeGrain.MergeAsync);
    private static readonly ObjectKey[] Keys = [.. Enumerable.Range(0, 20).Select(static i => new ObjectKey("b", $"key-{i}"))];

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("calls-");
    private readonly ConcurrentQueue<string> _calls = [];
    private KvTestCluster _kv = null!;
    private volatile bool _hasUsedLinks;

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
        Assert.Equal([Merge, Merge], await CallsOfAsync(() => _kv.PutAsync(key, "v", w: 3)));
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
    public async Task A_busy_node_sends_batches()
    {
        _kv.ServiceOf<WorkUnderWay>(Entry).Begin(0);
        var written = await Task.WhenAll(Keys.Select(key => _kv.PutAsync(key, key.Key, w: 3)));
        Assert.All(written, static result => Assert.Null(result.Error));
        await Eventually.TrueAsync(
            async () =>
            {
                foreach (var key in Keys) Assert.Equal([key.Key], await _kv.ValuesAsync(key));
                return _hasUsedLinks;
            },
            "links are used");
    }

    private Task TakesAsync(int calls, Func<Task> request, string what)
    {
        var inARow = 0;
        return Eventually.TrueAsync(
            async () => (inARow = (await CallsOfAsync(request)).Length == calls ? inARow + 1 : 0) == 10,
            $"{what} takes {calls} calls, ten times in a row");
    }

    private async Task<string[]> CallsOfAsync(Func<Task> request)
    {
        _calls.Clear();
        await request();
        return [.. _calls];
    }

    private async Task CountAsync(IOutgoingGrainCallContext context)
    {
        _hasUsedLinks |= context.Request.GetArgumentCount() > 0 && context.Request.GetArgument(0) is PackedBatch(var batch)
            && batch.Messages.Any(static each => each.Message is ReadCall or StoreCall or MintCall);
        // The properties of buckets are read from replicas too, now and then.
        var isOfRequest = context.InterfaceMethod.DeclaringType == typeof(IKeyRangeGrain)
            && context.Request.GetArgument(0) is ObjectKey { Bucket: "b" } or MergeCommand { Key.Bucket: "b" } or WriteCommand;
        if (isOfRequest && KeyRangeId.Parse(context.TargetId.Key.ToString()!).Node != Entry) _calls.Enqueue(context.MethodName);
        await context.Invoke();
    }
}
