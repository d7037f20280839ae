using System.Collections.Immutable;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.DataTypes;
using OrleansKv.Handoff;
using OrleansKv.Hosting;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Primitives.Pacing;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Replicas;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Deletions;
using OrleansKv.Services.Handoff;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;
using OrleansKv.Transfer;
using OrleansKv.Versioning;

namespace OrleansKv.AntiEntropy;

/// <summary>A replica with its tree, called directly, whose messages may be lost.</summary>
internal sealed class TestReplica : IReplicaExchangeGrain, IReplicaTransferGrain
{
    private readonly Actor _actor;
    private readonly FakeHeap _heap = new();
    private readonly NodeMemory _memory;
    private readonly Replica _inner;
    private ulong _minted;

    public TestReplica(string node, AntiEntropyOptions? options = null, params (string Name, int N)[] buckets)
        : this(node, new MemoryNodeStore(new Actor(node, 1)), options, buckets)
    {
    }

    public TestReplica(string node, INodeStore store, AntiEntropyOptions? options, params (string Name, int N)[] buckets)
    {
        _actor = store.Actor;
        var (fakes, own) = (Fakes, new OwnReplicas());
        var coordination = fakes.Services;
        var entries = buckets.DefaultIfEmpty(("b", 3)).Select(static each => new BucketEntry(each.Item1, FakeReplicas.Bucket(each.Item2)));
        coordination.Catalog.Update(state => state.Apply(new CatalogChange { Buckets = [.. entries] }), []);
        coordination.Catalog.SetKnown();
        var (silo, time) = (new LocalNode(node), coordination.Time);
        var states = new NodeStates(store, new HybridLogicalClock(time, TimeSpan.FromMinutes(1)), time, NullLogger<NodeStates>.Instance);
        var services = new ServiceCollection()
            .AddSingleton(new BucketLookup(coordination, null!, null!))
            .AddSingleton(coordination)
            .AddSingleton(new NodeIndex(store))
            .AddSingleton(fakes.Reader)
            .AddSingleton(fakes.Links)
            .AddSingleton(new ValueMerges([], fakes.Options.MaxValueBytes, NullLogger<ValueMerges>.Instance))
            .AddSingleton(new DataTypeOptions())
            .AddSingleton(options ?? new AntiEntropyOptions())
            .AddSingleton(new ConsensusCalls(coordination, fakes.Links, NullLogger<ConsensusCalls>.Instance))
            .AddSingleton(new AnswerPages(new DataTypeOptions(), time))
            .AddSingleton(_memory = _heap.NewMemory())
            .AddSingleton(Clients)
            .AddSingleton(NewPace(options))
            .AddSingleton<TransferProgress>()
            .AddSingleton<Registers>()
            .AddSingleton<PageCache>()
            .AddLogging()
            .AddSingleton(new ScriptThreads(time))
            .AddSingleton(new DeletionJournal(states, coordination.Deletions, silo))
            .BuildServiceProvider();
        Ring = new CurrentRing(coordination.Replicas.Ring);
        Grain = new KeyRangeGrain(
            store, Ring, new HybridLogicalClock(time, TimeSpan.FromMinutes(1)), time, new VersioningOptions(),
            new StoreFailure(silo, NullLogger<StoreFailure>.Instance), new HintTable(new HandoffOptions(), silo, time, NullLogger<HintTable>.Instance),
            new RangeCompleteness { IsRemembered = true, Suspect = RecordKinds.Plain }, own, NullLogger<KeyRangeGrain>.Instance);
        Grain.OpenAsync(new KeyRangeId(0, node), services, default).GetAwaiter().GetResult();
        (Store, Reads) = (store.OpenRangeAsync(0, default).AsTask().GetAwaiter().GetResult(), own.Find(0)!.Reads);
        _inner = own.Find(0)!;
    }

    /// <summary>What happens to the next message: null, it arrives; true, the answer is lost; false, the request is.</summary>
    public Func<bool?> Loss { get; set; } = static () => null;

    /// <summary>Runs before each call that arrives.</summary>
    public Func<Task>? Before { get; set; }

    /// <summary>Calls that arrived, by name.</summary>
    public List<string> Calls { get; } = [];

    public FakeReplicas Fakes { get; } = new(7);

    public CurrentRing Ring { get; }

    public KeyRangeGrain Grain { get; }

    public IRangeStore Store { get; }

    public ReplicaReads Reads { get; }

    public ForegroundLatency Clients { get; } = new(new ManualTime());

    public bool IsLocal { get; set; }

    /// <summary>Says that it is about to fetch the range by itself.</summary>
    public bool AwaitsCopy { get; set; }

    private RecordChannel Channel => new(this, Fakes.Time, packs: !IsLocal);

    /// <summary>As reaping does.</summary>
    public void RaiseTicket() => _inner.RepairTicket++;

    public void UseMemory(long bytes)
    {
        _heap.LiveBytes = bytes;
        _memory.Check();
    }

    public async Task<VersionSet> PutAsync(ObjectKey key, string value, VersionSet? over = null)
    {
        var current = over ?? await Store.ReadAsync(key) ?? VersionSet.Empty;
        var set = VersionSets.Write(
            current, new Dot(_actor, ++_minted), ValueChecksum.Create([.. Encoding.UTF8.GetBytes(value)], null), current.Context,
            new HybridTimestamp((long)_minted << 16), ConflictPolicy.Siblings, new VersioningOptions());
        await Store.WriteAsync(Grain.Indexes, key, set);
        return set;
    }

    public Task StoreAsync(ObjectKey key, VersionSet set) => Store.WriteAsync(Grain.Indexes, key, set).AsTask();

    public async Task<SortedDictionary<string, uint>> ContentsAsync() =>
        new((await Store.ListAsync()).ToDictionary(static stored => $"{stored.Key.Bucket}/{stored.Key.Key}", static stored => stored.Digest), StringComparer.Ordinal);

    public ValueTask<TreeReply> GetRootAsync(ExchangeScope scope) => CallAsync("root", () => Grain.GetRootAsync(scope));

    public ValueTask<TreeReply> CompareAsync(ExchangeScope scope, int level, ImmutableArray<TreeHash> hashes) =>
        CallAsync("compare", async () => await Grain.CompareAsync(scope, level, hashes) with { AwaitsCopy = AwaitsCopy });

    public ValueTask<LeafReply> ListLeavesAsync(ExchangeScope scope, ImmutableArray<int> leaves, int maxKeys) =>
        CallAsync("list", () => Grain.ListLeavesAsync(scope, leaves, maxKeys));

    public ValueTask<FetchReply> FetchAsync(ImmutableArray<ulong> keys, int maxBytes) =>
        CallAsync("fetch", () => Grain.FetchAsync(keys, maxBytes));

    public ValueTask<RepairReply> RepairAsync(ImmutableArray<MergeCommand> sets) => CallAsync("repair", () => Grain.RepairAsync(sets));

    public ValueTask<FetchReply> FetchPackedAsync(ImmutableArray<ulong> keys, int maxBytes) =>
        CallAsync("fetch packed", () => ((IReplicaTransferGrain)Grain).FetchPackedAsync(keys, maxBytes));

    public ValueTask<RepairReply> RepairPackedAsync(PackedMerges merges) =>
        CallAsync("repair packed", () => ((IReplicaTransferGrain)Grain).RepairPackedAsync(merges));

    public ValueTask<ForeignKeysReply> ListForeignPageAsync(
        long ringVersion, int replicas, ImmutableArray<string> away, bool getHints, int firstLeaf, int maxKeys) =>
        ((IReplicaTransferGrain)Grain).ListForeignPageAsync(ringVersion, replicas, away, getHints, firstLeaf, maxKeys);

    public ValueTask<int> CountKeysAsync() => ((IReplicaTransferGrain)Grain).CountKeysAsync();

    public ValueTask<bool> HasKeysAsync(string bucket) => throw new NotSupportedException();

    public ValueTask<VerifyReply> VerifyAsync() => CallAsync("verify", Grain.VerifyAsync);

    /// <summary>Runs an exchange that this replica begins.</summary>
    public async Task<ExchangeResult> ExchangeAsync(TestReplica peer, AntiEntropyOptions? options = null, int sharedBy = 2, bool pushesOnly = false)
    {
        var result = new ExchangeResult();
        await new RangeExchange(
            new ExchangeScope(1, sharedBy), Channel, peer.Channel,
            static _ => ValueTask.FromResult<ConflictPolicy?>(ConflictPolicy.Siblings),
            NewPace(options), static _ => Task.CompletedTask, options ?? new AntiEntropyOptions(), Fakes.Time, result, pushesOnly)
        {
            MayPostpone = !AwaitsCopy,
        }.RunAsync();
        return result;
    }

    private TransferPace NewPace(AntiEntropyOptions? options) =>
        new((options ??= new()).MaxBatchKeys, options.MaxSlowdown, options.CallTimeout, Clients, new ManualTime());

    private async ValueTask<T> CallAsync<T>(string name, Func<ValueTask<T>> call)
    {
        var loss = Loss();
        if (loss == false) throw new TimeoutException("the request was lost");
        Calls.Add(name);
        if (Before is { } before) await before();
        var answer = await call();
        return loss == true ? throw new TimeoutException("the answer was lost") : answer;
    }
}
