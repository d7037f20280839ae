using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Hosting;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Replicas;

/// <summary>Three nodes with log stores, of which one tells another what it holds before that one answers.</summary>
public sealed class SameAnswerTests : IAsyncLifetime
{
    private const int Window = 8;
    private static readonly ObjectKey Key = new("b", "k");

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("same-");
    private readonly ConcurrentQueue<ReadStatus> _answers = [];
    private readonly ConcurrentDictionary<long, ReadCall> _readsWithDigest = [];
    private KvTestCluster _kv = null!;

    public async Task InitializeAsync() => _kv = await KvTestCluster.StartAsync(
        3,
        // As soon as so many reads have been answered, others go to two replicas. A hedge would ask the third as well.
        options => options with { Coordination = options.Coordination with { LatencyWindow = Window, MaxHedgedShare = 0 } },
        configureSilo: (node, silo) => silo
            .UseLogStore(Path.Combine(_data.FullName, node), new LogStoreOptions())
            .AddIncomingGrainCallFilter(NoteAsync),
        pausesAntiEntropy: true);

    public async Task DisposeAsync()
    {
        await _kv.DisposeAsync();
        _data.Delete(recursive: true);
    }

    [Fact]
    public async Task A_replica_that_holds_the_same_sends_nothing_and_one_that_holds_something_else_does()
    {
        _kv.EntersByNode = "Silo_2";
        await _kv.PutAsync(Key, "first", w: 3);
        await Eventually.TrueAsync(
            async () =>
            {
                Assert.Equal(["first"], await _kv.ValuesAsync(Key));
                return _answers.Contains(ReadStatus.Same);
            },
            "a replica answers that it holds the same");

        var newer = FakeReplicas.Minted("elsewhere", 1, "second");
        var range = KeySpace.RangeOf(Key.Bucket, Key.Key, _kv.Service<CurrentRing>().Snapshot.KeyRanges);
        var merge = new MergeCommand(Key, newer, ConflictPolicy.Siblings, 1);
        foreach (var node in new[] { "Silo_0", "Silo_1" })
            Assert.Equal(WriteStatus.Stored, await _kv.Grains.GetGrain<IKeyRangeGrain>($"{range}@{node}").MergeAsync(merge));
        Assert.Equal(["first", "second"], await _kv.ValuesAsync(Key));
        Assert.Contains(ReadStatus.Found, _answers);
    }

    [Fact]
    public async Task A_strict_read_compares_what_replicas_hold_and_no_digests()
    {
        await _kv.PutAsync(Key, "first", w: 3);
        _kv.EntersByNode = "Silo_2";
        await Eventually.TrueAsync(
            async () =>
            {
                Assert.Equal(["first"], await _kv.ValuesAsync(Key));
                return !_answers.IsEmpty;
            },
            "a sloppy read asks whether a replica holds the same");
        _kv.Sloppy = false;
        var before = _answers.Count;
        for (var i = 0; i < 4 * Window; i++) Assert.Equal(["first"], await _kv.ValuesAsync(Key));
        Assert.Equal(before, _answers.Count);
    }

    [Fact]
    public async Task Only_the_same_digest_by_the_same_ring_is_answered_so()
    {
        await _kv.PutAsync(Key, "first", w: 3);
        var range = KeySpace.RangeOf(Key.Bucket, Key.Key, _kv.Service<CurrentRing>().Snapshot.KeyRanges);
        var digest = _kv.ServiceOf<OwnReplicas>("Silo_1").FindDigest(range, Key)!.Value;
        var replica = _kv.Grains.GetGrain<IKeyRangeGrain>($"{range}@Silo_1");
        Assert.Equal(new ReadReply(ReadStatus.Same, null), await replica.ReadUnlessAsync(Key, 1, digest));
        Assert.Equal(["first"], FakeReplicas.Values((await replica.ReadUnlessAsync(Key, 1, digest ^ 2)).Set!));
        Assert.Equal(ReadStatus.StaleRing, (await replica.ReadUnlessAsync(Key, 0, digest)).Status);
        Assert.Equal(ReadStatus.Missing, (await replica.ReadUnlessAsync(Key with { Key = "other" }, 1, digest)).Status);
    }

    /// <summary>Keeps the answers to the reads that came with a digest.</summary>
    private async Task NoteAsync(IIncomingGrainCallContext context)
    {
        if (context.Request.GetArgumentCount() > 0 && context.Request.GetArgument(0) is PackedBatch(var batch))
        {
            foreach (var (id, message) in batch.Messages)
            {
                if (message is ReadCall { Digest: not null } call) _readsWithDigest[id] = call;
                if (message is ReadDone done && _readsWithDigest.ContainsKey(id)) _answers.Enqueue(done.Reply.Status);
            }
        }

        await context.Invoke();
        if (context.MethodName == nameof(IKeyRangeGrain.ReadUnlessAsync)) _answers.Enqueue(((ReadReply)context.Result!).Status);
    }
}
