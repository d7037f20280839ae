using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Backup;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Roles;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Handoff;
using OrleansKv.Listing;
using OrleansKv.Pinning;
using OrleansKv.Reaping;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Services.Deletions;
using OrleansKv.Services.Handoff;
using OrleansKv.Services.Indexes;
using OrleansKv.Services.Keyspace;
using OrleansKv.Services.Listing;
using OrleansKv.Services.Reaping;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;
using OrleansKv.Transfer;

namespace OrleansKv.Hosting;

/// <summary>
/// A vnode as a grain. It connects a replica with its observers, and passes each call to the mechanism that serves it, in the
/// <see cref="ReplicaTurns"/> of its range.
/// </summary>
internal sealed class KeyRangeGrain(
    INodeStore store, CurrentRing ring, HybridLogicalClock clock, TimeProvider time, VersioningOptions options, StoreFailure failure,
    HintTable hints, RangeCompleteness completeness, OwnReplicas replicas, ILogger<KeyRangeGrain> logger)
    : PinnedGrain, IKeyRangeGrain, IReplicaExchangeGrain, IReplicaHandOverGrain, IReplicaListGrain, IReapPageGrain, IReplicaTransferGrain,
        IReplicaBackupGrain
{
    private Replica _replica = null!;
    private ReplicaCheck _check = null!;
    private ReplicaExchange _exchange = null!;
    private ReplicaHandOver _handOver = null!;
    private ReplicaReaping _reaping = null!;
    private ReapedVersions _reapedVersions = null!;
    private NodeMarks? _marks;
    private ReplicaListing _listing = null!;
    private ReplicaBackup _backup = null!;

    internal ReplicaIndexes Indexes { get; private set; } = null!;

    /// <inheritdoc/>
    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        OpenAsync(KeyRangeId.Parse(this.GetPrimaryKeyString()), ServiceProvider, cancellationToken);

    internal async Task OpenAsync(KeyRangeId id, IServiceProvider services, CancellationToken cancellationToken)
    {
        if (id.Range >= ring.Snapshot.KeyRanges)
            throw new InvalidOperationException($"The ring has {ring.Snapshot.KeyRanges} key ranges; there is no range {id.Range}.");
        var (range, buckets, peers) = (await store.OpenRangeAsync(id.Range, cancellationToken), Get<BucketLookup>(), Get<Peers>());
        // All that is made from here on runs in those turns.
        if (services.GetService<ReplicaTurns>() is { } turns) await turns.Of(id.Range);
        Indexes = new ReplicaIndexes(Get<NodeIndex>(), id.Range, range) { Completeness = completeness };
        var node = new ReplicaNode(store, failure, completeness, ring, clock, time, options, buckets.StateOf, Get<NodeMemory>())
        {
            Deletions = peers.Deletions,
            Catalog = peers.Catalog,
            MayNameRecords = () => peers.Level >= FeatureLevel.PeerProof,
            Journal = services.GetService<NodeJournals>(),
            History = services.GetService<NodeHistory>(),
            Witness = services.GetService<IWitness>(),
            Marks = _marks = services.GetService<NodeMarks>(),
            Horizon = services.GetService<NodeHorizon>(),
        };
        var merging = new ReplicaMerging(
            Indexes, Get<DeletionJournal>().AwaitsSweep, Get<ValueMerges>(), Get<DataTypeOptions>(), time, logger);
        var (acceptor, links) = (new Acceptor(node, Indexes), Get<ConsensusCalls>());
        acceptor.Replica = _replica = new Replica(id, range, node, merging, buckets.HasType, observers: [Indexes, hints, acceptor], logger)
        {
            Keys = Indexes,
            MintLock = new MintLock(id.Range, peers),
        };
        _check = new(_replica, Indexes, ring, buckets, Get<QuorumReader>(), Get<AntiEntropyOptions>().CallTimeout, time, logger);
        var reaped = new ReapedRegisters(_replica, completeness, buckets, peers, logger);
        _exchange = new ReplicaExchange(
            _replica, Indexes, _check, acceptor, reaped, Get<TransferPace>(), Get<TransferProgress>(), services.GetService<CatchUp>());
        _handOver = new ReplicaHandOver(_replica, Indexes, _check, hints, ring);
        _reaping = new ReplicaReaping(_replica, Indexes, _check, acceptor, Get<DataTypeOptions>());
        services.GetService<RangeReapers>()?[id.Range] = new RangeReaper(_replica, Indexes, _check, _reaping, peers);
        _reapedVersions = new(_replica, Indexes, _check, completeness, buckets, peers, Get<AntiEntropyOptions>().CallTimeout);
        services.GetService<ReapedVersionsByRange>()?[id.Range] = _reapedVersions;
        _listing = new(id, _replica.Reads, Indexes, completeness, buckets, node.Deletions, new(Get<AcknowledgedIntents>), logger);
        _backup = new ReplicaBackup(_replica, range, Indexes, completeness, Get<TransferPace>(), services.GetService<NodeHistory>());
        links.Add(id.Range, new RangeConsensus(
            acceptor, Indexes, peers, links, Get<AnswerPages>(), Get<ScriptThreads>(), Get<PageCache>(), Get<ILogger<SweepGrain>>()));
        services.GetService<NodeScan>()?.Add(id.Range, new ReplicaScan(id.Range, _replica.Reads, Indexes, node.Deletions, time));
        replicas.Add(id.Range, _replica);

        T Get<T>() where T : notnull => services.GetRequiredService<T>();
    }

    /// <inheritdoc/>
    public ValueTask<WriteReply> WriteAsync(WriteCommand command) => new(_replica.MintAsync(command, isOperation: false, early: null));

    /// <inheritdoc/>
    public ValueTask<WriteReply> ApplyAsync(WriteCommand command) => new(_replica.MintAsync(command, isOperation: true, early: null));

    /// <inheritdoc/>
    public ValueTask<WriteStatus> MergeAsync(MergeCommand command) => new(_replica.MergeAsync(command));

    /// <inheritdoc/>
    public ValueTask<ReadReply> ReadAsync(ObjectKey key, long ringVersion) => _replica.ReadAsync(key, ringVersion);

    /// <inheritdoc/>
    public ValueTask<ReadReply> ReadDigestAsync(ObjectKey key, long ringVersion) => _replica.ReadDigestAsync(key, ringVersion);

    /// <inheritdoc/>
    public ValueTask<ReadReply> ReadUnlessAsync(ObjectKey key, long ringVersion, uint digest) =>
        _replica.ReadAsync(key, ringVersion, digest);

    /// <inheritdoc/>
    public ValueTask<TreeReply> GetRootAsync(ExchangeScope scope) => InTurnAsync(() => _exchange.GetRootAsync(scope));

    /// <inheritdoc/>
    public ValueTask<TreeReply> CompareAsync(ExchangeScope scope, int level, ImmutableArray<TreeHash> hashes) =>
        InTurnAsync(() => _exchange.CompareAsync(scope, level, hashes));

    /// <inheritdoc/>
    public ValueTask<LeafReply> ListLeavesAsync(ExchangeScope scope, ImmutableArray<int> leaves, int maxKeys) =>
        InTurnAsync(() => _exchange.ListLeavesAsync(scope, leaves, maxKeys));

    /// <inheritdoc/>
    public ValueTask<FetchReply> FetchAsync(ImmutableArray<ulong> keys, int maxBytes) =>
        InTurnAsync(() => _exchange.FetchAsync(keys, maxBytes, packs: false));

    ValueTask<FetchReply> IReplicaTransferGrain.FetchPackedAsync(ImmutableArray<ulong> keys, int maxBytes) =>
        InTurnAsync(() => _exchange.FetchAsync(keys, maxBytes, packs: true));

    ValueTask<int> IReplicaTransferGrain.CountKeysAsync() => InTurnAsync(Indexes.CountAsync);

    ValueTask<RepairReply> IReplicaTransferGrain.RepairPackedAsync(PackedMerges merges) => RepairAsync(PackedRecords.Unpack(merges));

    /// <inheritdoc/>
    public ValueTask<RepairReply> RepairAsync(ImmutableArray<MergeCommand> sets) => InTurnAsync(() => _exchange.RepairAsync(sets));

    /// <inheritdoc/>
    public ValueTask<VerifyReply> VerifyAsync() => InTurnAsync(_check.VerifyAsync);

    ValueTask<ForeignKeysReply> IReplicaTransferGrain.ListForeignPageAsync(
        long ringVersion, int replicas, ImmutableArray<string> away, bool getHints, int firstLeaf, int maxKeys) =>
        InTurnAsync(() => _handOver.ListForeignAsync(ringVersion, replicas, away, getHints, firstLeaf, maxKeys));

    /// <inheritdoc/>
    public ValueTask<int> DropAsync(long ringVersion, ImmutableArray<KeyDigest> keys) =>
        InTurnAsync(() => _handOver.DropAsync(ringVersion, keys));

    ValueTask<HeldRecords> IReplicaBackupGrain.ReadHashesAsync(long ringVersion, ulong first, ulong last, string? bucket) =>
        InTurnAsync(() => _backup.ReadAsync(ringVersion, first, last, bucket));

    ValueTask<HeldRecords> IReplicaBackupGrain.ReadChangedAsync(long ringVersion, ImmutableArray<ObjectKey> keys, ulong last, Guid? cut) =>
        InTurnAsync(() => _backup.ReadChangedAsync(ringVersion, keys, last, cut));

    ValueTask<PageReply> IReapPageGrain.ConfirmAsync(long ringVersion, ImmutableArray<KeyDigest> keys) =>
        InTurnAsync(() => _reaping.ConfirmAsync(ringVersion, keys));

    ValueTask<ImmutableArray<ulong>> IReapPageGrain.RemoveAsync(PageRemoval removal) => InTurnAsync(() => _reaping.RemoveAsync(removal));

    ValueTask<RecallReply> IReapPageGrain.RecallAsync(long ringVersion, ReapHorizon horizon, ImmutableArray<KeyDigest> keys)
    {
        _marks?.Hear(horizon);
        return InTurnAsync(() => _reapedVersions.RecallAsync(ringVersion, keys));
    }

    /// <inheritdoc/>
    public ValueTask<HeldNames> ListKeysAsync(HeldNamesRequest request) => InTurnAsync(() => _listing.ListAsync(request, withCells: false));

    /// <inheritdoc/>
    public ValueTask<HeldNames> ListCellsAsync(HeldNamesRequest request) => InTurnAsync(() => _listing.ListAsync(request, withCells: true));

    /// <inheritdoc/>
    public ValueTask<FetchReply> ReadKeysAsync(string bucket, ImmutableArray<string> keys, bool withValues, int maxBytes) =>
        InTurnAsync(() => _replica.Reads.ReadAllAsync(keys.Length, i => new ObjectKey(bucket, keys[i]), withValues, maxBytes, atOnce: 8));

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<string>> ListBucketsAsync() => InTurnAsync<ImmutableArray<string>>(async () =>
        [.. (await Indexes.GetKeysAsync()).Buckets.Select(static bucket => bucket.Name)]);

    /// <inheritdoc/>
    public ValueTask<bool> HasKeysAsync(string bucket) => InTurnAsync(async () =>
        _replica.InFlight.Any(key => CellNames.OwnerOf(key.Bucket) == bucket)
        || ((await Indexes.GetKeysAsync()) is var keys && (keys.Holds(bucket) || keys.Holds(CellNames.BucketOf(bucket)))));

    private async ValueTask<T> InTurnAsync<T>(Func<ValueTask<T>> call)
    {
        await _replica.Turns;
        return await call();
    }
}
