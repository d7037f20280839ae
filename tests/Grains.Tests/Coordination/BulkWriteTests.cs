using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Coordination.Bulk;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Replicas;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Bulk writes on four nodes, one of which may fail a round.</summary>
public sealed class BulkWriteTests : IAsyncLifetime
{
    private const string Entry = "Silo_0";
    private const string Other = "Silo_1";

    private readonly ConcurrentQueue<(string Node, string Round)> _calls = [];
    private KvTestCluster _kv = null!;
    private volatile string? _failing;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _kv.DisposeAsync();

    [Fact]
    public async Task Each_round_takes_one_message_for_each_other_node_and_a_failed_one_loses_no_key()
    {
        await StartAsync();
        Assert.All(await PutAsync("new"), static result => Assert.Null(result.Error));
        string[] rounds = [nameof(BulkProbeCall), nameof(BulkMintCall), nameof(BulkMergeCall)];
        Assert.Equal(rounds.SelectMany(static round => Enumerable.Repeat(round, 3)), _calls.Select(static call => call.Round));

        Assert.All(await PutAsync("new"), static result => Assert.Equal(KvErrorCode.PreconditionFailed, result.Error?.Code));
        Assert.Equal(Enumerable.Repeat(rounds[0], 3), _calls.Select(static call => call.Round));

        foreach (var round in rounds)
        {
            _failing = round;
            Assert.All(await PutAsync(round), static result => Assert.Null(result.Error));
            for (var i = 0; i < 100; i++) Assert.Equal(["v"], await _kv.ValuesAsync(new ObjectKey(round, $"k{i}")));
        }

        // Without fallbacks, a failed merge leaves the quorum of all unmet.
        var errors = (await PutAsync("strict", isSloppy: false)).Select(static result => result.Error).OfType<RequestError>().ToList();
        Assert.NotEmpty(errors);
        Assert.All(errors, static error => Assert.Equal((KvErrorCode.QuorumNotMet, 3, 2), (error.Code, error.Needed, error.Got)));
    }

    [Fact]
    public async Task A_value_that_the_minter_lacks_fails_the_condition()
    {
        await StartAsync();
        var key = new ObjectKey("held", "k0");
        var table = _kv.ServiceOf<Peers>(Entry).Replicas;
        foreach (var home in table.HomeReplicas(KeySpace.RangeOf(key.Bucket, key.Key, table.Ring.KeyRanges), 3).Skip(1))
            await home.MergeAsync(new MergeCommand(key, FakeReplicas.Minted("elsewhere", 1, "old"), ConflictPolicy.Siblings, 1));
        Assert.Equal(KvErrorCode.PreconditionFailed, (await PutAsync(key.Bucket))[0].Error?.Code);
    }

    [Fact]
    public async Task A_second_put_of_a_key_waits_for_the_rounds_that_write_the_first()
    {
        await StartAsync();
        var puts = Enumerable.Range(0, 40).Select(static i => new BulkPut($"k{i % 20}", [(byte)i], IfAbsent: true));
        var result = await _kv.ServiceOf<IGrainFactory>(Entry).GetGrain<IBulkGrain>(0).PutManyAsync(
            new BulkRequest("twice", [.. puts], Timeout: TimeSpan.FromSeconds(30)), CancellationToken.None);
        Assert.All(result.Results[..20], static first => Assert.Null(first.Error));
        Assert.All(result.Results[20..], static second => Assert.Equal(KvErrorCode.PreconditionFailed, second.Error?.Code));
    }

    [Fact]
    public async Task Each_round_is_refused_if_it_began_with_an_earlier_kind_of_the_bucket()
    {
        await StartAsync();
        var (link, key) = (_kv.ServiceOf<NodeLinks>(Entry).To(Other), new BulkKey("k", 0, 1));
        var set = BulkReplicas.Encode(FakeReplicas.Minted("elsewhere", 1, "v"));
        var mint = new BulkMintCall(
            "b", ConflictPolicy.Siblings, DateTimeOffset.MaxValue, [new(key, FakeReplicas.Content("v"), null, false)]);
        Assert.Equal(Holding.Unusual, ((BulkProbeDone)await SendAsync(new BulkProbeCall("b", 0, [key]))).Answers[0].Holding);
        Assert.Equal(WriteStatus.NeedsConsensus, ((BulkMintDone)await SendAsync(mint)).Answers[0].Status);
        var merge = new BulkMergeCall("b", ConflictPolicy.Siblings, [new(key, set)]);
        Assert.Equal(WriteStatus.NeedsConsensus, ((BulkMergeDone)await SendAsync(merge)).Answers[0]);

        Task<LinkMessage> SendAsync(BulkCall call) => link.CallAsync(call with { KindVersion = -1 }, TimeSpan.FromSeconds(30));
    }

    private async Task StartAsync() => _kv = await KvTestCluster.StartAsync(
        4,
        static options => options with { Coordination = options.Coordination with { ReplicaTimeout = TimeSpan.FromSeconds(9) } },
        configureSilo: (node, silo) => silo.AddOutgoingGrainCallFilter(CountAsync).InterceptReplicaCalls(call =>
            // In this bucket the merge fails too when it is sent again alone.
            node == Other && call is StoreCall { Command.Key.Bucket: "strict" }
                ? Task.FromException(new IOException("The node is away."))
                : Task.CompletedTask));

    private async Task<PutResult[]> PutAsync(string bucket, bool isSloppy = true)
    {
        _calls.Clear();
        var puts = Enumerable.Range(0, 100).Select(static i => new BulkPut($"k{i}", [.. "v"u8], IfAbsent: true));
        var result = await _kv.ServiceOf<IGrainFactory>(Entry).GetGrain<IBulkGrain>(0).PutManyAsync(
            new BulkRequest(bucket, [.. puts], new(QuorumKind.Count, 3), TimeSpan.FromSeconds(30), isSloppy), CancellationToken.None);
        Assert.Null(result.Error);
        return [.. result.Results];
    }

    private async Task CountAsync(IOutgoingGrainCallContext context)
    {
        var node = Pinning.PinnedPlacement.NodeOf($"{context.TargetId.Key}");
        if (context.Request.GetArgumentCount() > 0 && context.Request.GetArgument(0) is PackedBatch(var batch))
            context.Request.SetArgument(0, new PackedBatch(new(batch.From, [.. batch.Messages.Where(each => Passes(node, each))])));
        await context.Invoke();
    }

    private bool Passes(string node, Envelope envelope)
    {
        if (envelope.Message is not BulkCall call) return true;
        _calls.Enqueue((node, call.GetType().Name));
        if (node != Other || call.GetType().Name != _failing) return true;
        _kv.ServiceOf<NodeLinks>(Entry).To(node).Complete(envelope.Id, new CallFailed("The store has failed."));
        return false;
    }
}
