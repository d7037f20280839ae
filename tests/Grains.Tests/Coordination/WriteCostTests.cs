using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Consensus;
using OrleansKv.DataTypes;
using OrleansKv.Pinning;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>
/// Counts the calls between three nodes, each in a zone of its own, and the syncs in a row. Stores hold each write back: a write has one
/// sync in a row if all three have it before any has finished.
/// </summary>
public sealed class WriteCostTests(WriteCostTests.CountedCluster cluster) : IClassFixture<WriteCostTests.CountedCluster>
{
    [Theory]
    [InlineData("put", ConflictPolicy.Siblings, Consistency.Eventual, 2, 2, 1)]
    [InlineData("put", ConflictPolicy.LastWriteWins, Consistency.Eventual, 2, 2, 1)]
    [InlineData("put", ConflictPolicy.LastWriteWins, Consistency.Strong, 2, 2, 2)]
    [InlineData("create", ConflictPolicy.Siblings, Consistency.Eventual, 4, 3, 1)]
    [InlineData("create", ConflictPolicy.Siblings, Consistency.Strong, 3, 3, 1)]
    [InlineData("replace", ConflictPolicy.LastWriteWins, Consistency.Eventual, 4, 4, 1)]
    [InlineData("replace", ConflictPolicy.LastWriteWins, Consistency.Strong, 3, 3, 2)]
    [InlineData("delete", ConflictPolicy.Siblings, Consistency.Eventual, 3, 3, 1)]
    [InlineData("increment", ConflictPolicy.Merge, Consistency.Eventual, 2, 2, 1)]
    [InlineData("create", ConflictPolicy.LastWriteWins, Consistency.Linearizable, 2, 3, 1)]
    [InlineData("replace", ConflictPolicy.LastWriteWins, Consistency.Linearizable, 2, 3, 1)]
    [InlineData("increment", ConflictPolicy.LastWriteWins, Consistency.Linearizable, 2, 3, 1)]
    public async Task A_write_takes_so_many_calls_from_its_first_replica_and_from_another_and_so_many_syncs(
        string write, ConflictPolicy conflict, Consistency consistency, int fromFirst, int fromOther, int syncs)
    {
        var (kv, bucket) = (cluster.Kv, $"{write}-{conflict}-{consistency}");
        var type = conflict == ConflictPolicy.Merge ? DataType.Counter : (DataType?)null;
        Assert.Null((await kv.Coordinator.PutBucketAsync(bucket, new(3, 2, 2, conflict, consistency) { Type = type }, default)).Error);
        using var keys = Enumerable.Range(0, int.MaxValue).Select(i => new ObjectKey(bucket, $"{i}"))
            .Where(key => KeySpace.RangeOf(bucket, key.Key, KvTestCluster.SmallRing.KeyRanges) == 0).GetEnumerator();
        var homes = kv.Service<CurrentRing>().Snapshot.LayoutOf(0).ReadList;

        foreach (var (entry, calls) in new[] { (homes[0], fromFirst), (homes[1], fromOther) })
        {
            var (inARow, cost) = (0, (Calls: 0, Syncs: 0));
            kv.EntersByNode = entry;
            // The first requests activate replicas and learn latencies, and one read in 32 asks all replicas.
            await Eventually.TrueAsync(
                async () => (inARow = keys.MoveNext() && (cost = await CostAsync(keys.Current)) == (calls, syncs) ? inARow + 1 : 0) == 3,
                () => $"it takes {(calls, syncs)} three times in a row at {entry}; the last took {cost}");
        }

        async Task<(int, int)> CostAsync(ObjectKey key)
        {
            if (write is "replace" or "delete") await cluster.CountAsync(bucket, async () => (await kv.PutAsync(key, "1")).Error);
            return await cluster.CountAsync(bucket, async () => write switch
            {
                "put" => (await kv.PutAsync(key, "2")).Error,
                "create" => (await kv.PutAsync(key, "2", precondition: new(true, []))).Error,
                "replace" => (await kv.PutAsync(key, "2", precondition: new(false, ["*"]))).Error,
                "delete" => (await kv.DeleteAsync(key)).Error,
                _ => (await kv.Grains.GetGrain<IDataGrain>(0).UpdateAsync(new(key, DataOperation.Increment(1)), default)).Error,
            });
        }
    }

    public sealed class CountedCluster : IAsyncLifetime
    {
        private volatile Watch? _watch;

        internal KvTestCluster Kv { get; private set; } = null!;

        public async Task InitializeAsync() => Kv = await KvTestCluster.StartAsync(
            3,
            static options => options with
            {
                Ring = KvTestCluster.SmallRing,
                AntiEntropy = options.AntiEntropy with { Interval = TimeSpan.FromHours(1) },
                Coordination = options.Coordination with { LatencyWindow = 8, MaxHedgedShare = 0 },
            },
            node => new FaultyNodeStore(new Actor(node, 1)) { BeginsEpochAfterCrash = true, BeforeWrite = (key, _) => HoldAsync(key) },
            configureSilo: (node, silo) => silo.AddOutgoingGrainCallFilter(context => NoteAsync(node, context)));

        public async Task DisposeAsync() => await Kv.DisposeAsync();

        internal async Task<(int Calls, int Syncs)> CountAsync(string bucket, Func<Task<RequestError?>> write)
        {
            var (watch, syncs) = (_watch = new Watch(bucket), 0);
            var writing = write();
            for (var stored = 0; stored < 3;)
            {
                // Messages between the nodes take their time while the held writes wait.
                for (var i = 0; i < 10 && stored + watch.Held.Count < 3; i++)
                    await Kv.Grains.GetGrain<IRingGrain>($"Silo_{i % 3}").FollowAsync("Silo_0");
                if (writing.IsCompleted) Assert.Null(await writing);
                var held = watch.Held.Count;
                (stored, syncs) = (stored + held, syncs + Math.Min(held, 1));
                while (held-- > 0 && watch.Held.TryDequeue(out var sync)) sync.SetResult();
            }
            Assert.Null(await writing);
            return (watch.Calls.Count, syncs);
        }

        private static ObjectKey? KeyOf(object? call) => call switch
        {
            ObjectKey key => key,
            WriteCommand write => write.Key,
            MergeCommand merge => merge.Key,
            ReadCall read => read.Key,
            MintCall mint => mint.Command.Key,
            StoreCall store => store.Command.Key,
            ConsensusRequest step => step.Key,
            _ => null,
        };

        private Watch? WatchOf(ObjectKey? key) => key is var (bucket, _) && CellNames.OwnerOf(bucket) == _watch?.Bucket ? _watch : null;

        private Task HoldAsync(ObjectKey key)
        {
            if (WatchOf(key) is not { } watch) return Task.CompletedTask;
            var sync = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            watch.Held.Enqueue(sync);
            return sync.Task;
        }

        private Task NoteAsync(string node, IOutgoingGrainCallContext context)
        {
            if (context.Request.GetArgumentCount() == 0 || PinnedPlacement.NodeOf($"{context.TargetId.Key}") == node)
                return context.Invoke();
            var argument = context.Request.GetArgument(0);
            var calls = argument is PackedBatch(var batch) ? batch.Messages.Select(static object? (each) => each.Message) : [argument];
            foreach (var call in calls) WatchOf(KeyOf(call))?.Calls.Enqueue(call);
            return context.Invoke();
        }

        private sealed record Watch(string Bucket)
        {
            public ConcurrentQueue<TaskCompletionSource> Held { get; } = new();

            public ConcurrentQueue<object?> Calls { get; } = new();
        }
    }
}
