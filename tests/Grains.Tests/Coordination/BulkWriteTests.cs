using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Bulk writes on four nodes, one of which may fail a round.</summary>
public sealed class BulkWriteTests : IAsyncLifetime
{
    private const string Entry = "Silo_0";
    private const string Other = "Silo_1";

    private readonly ConcurrentQueue<string> _calls = [];
    private KvTestCluster _kv = null!;
    private volatile string? _failing;
    private int _coordinators = 1_000;

    public async Task InitializeAsync() => _kv = await KvTestCluster.StartAsync(
        4,
        static options => options with { Coordination = options.Coordination with { ReplicaTimeout = TimeSpan.FromSeconds(9) } },
        configureSilo: (_, silo) => silo.AddOutgoingGrainCallFilter(CountAsync));

    public async Task DisposeAsync() => await _kv.DisposeAsync();

    [Fact]
    public async Task Each_round_takes_one_message_for_each_node_and_a_failed_one_loses_no_key()
    {
        Assert.All(await PutAsync("new"), static result => Assert.Null(result.Error));
        string[] rounds = ["ProbeAsync", "MintAsync", "MergeAsync"];
        Assert.Equal(rounds.SelectMany(static round => Enumerable.Repeat(round, 4)), _calls);

        Assert.All(await PutAsync("new"), static result => Assert.Equal(KvErrorCode.PreconditionFailed, result.Error?.Code));
        Assert.Equal(Enumerable.Repeat(rounds[0], 4), _calls);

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
        var key = new ObjectKey("held", "k0");
        var table = _kv.ServiceOf<Peers>(Entry).Replicas;
        foreach (var home in table.HomeReplicas(Ring.KeySpace.RangeOf(key.Bucket, key.Key, table.Ring.KeyRanges), 3).Skip(1))
            await home.Grain.MergeAsync(new MergeCommand(key, FakeReplicas.Minted("elsewhere", 1, "old"), ConflictPolicy.Siblings, 1));
        Assert.Equal(KvErrorCode.PreconditionFailed, (await PutAsync(key.Bucket))[0].Error?.Code);
    }

    /// <summary>Takes a new coordinator each time: one that has seen a node fail leaves it out for a while.</summary>
    private async Task<PutResult[]> PutAsync(string bucket, bool isSloppy = true)
    {
        _calls.Clear();
        var puts = Enumerable.Range(0, 100).Select(static i => new BulkPut($"k{i}", [.. "v"u8], IfAbsent: true));
        var result = await _kv.ServiceOf<IGrainFactory>(Entry).GetGrain<IBulkGrain>(_coordinators++).PutManyAsync(
            new BulkRequest(bucket, [.. puts], new(QuorumKind.Count, 3), TimeSpan.FromSeconds(30), isSloppy), CancellationToken.None);
        Assert.Null(result.Error);
        return [.. result.Results];
    }

    private Task CountAsync(IOutgoingGrainCallContext context)
    {
        // In this bucket the merge fails too when it is sent again alone.
        if (context.Request.GetArgumentCount() > 0 && context.Request.GetArgument(0) is MergeCommand { Key.Bucket: "strict" }
            && KeyRangeId.Parse($"{context.TargetId.Key}").Node == Other)
            throw new IOException("The node is away.");
        if (context.InterfaceMethod.DeclaringType != typeof(IBulkReplicaGrain)) return context.Invoke();
        _calls.Enqueue(context.MethodName);
        var fails = context.MethodName == _failing && context.TargetId.Key.ToString() == Other;
        return fails ? throw new NotSupportedException("The method is unknown.") : context.Invoke();
    }
}
