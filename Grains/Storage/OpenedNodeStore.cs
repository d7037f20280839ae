using Microsoft.Extensions.Hosting;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage;

/// <summary>A durable store that is opened before its silo takes calls, and closed when no grain is left: with the silo's life, or with its host's.</summary>
internal sealed class OpenedNodeStore(Func<ValueTask<INodeStore>> open) : INodeStore, ILifecycleParticipant<ISiloLifecycle>, IAsyncDisposable
{
    private INodeStore? _store;

    public Actor Actor => Store.Actor;

    public bool MayHaveForgotten => Store.MayHaveForgotten;

    public bool MayHaveLostVotes => Store.MayHaveLostVotes;

    public string Origin => Store.Origin;

    public bool BeginsEpochAfterCrash => Store.BeginsEpochAfterCrash;

    public IReadOnlyCollection<string> Losses => Store.Losses;

    public long? DataBytes => Store.DataBytes;

    ListedIndex? INodeStore.Listed => Store.Listed;

    KeyIndex? INodeStore.Index => Store.Index;

    LogScrub? INodeStore.Scrub => Store.Scrub;

    bool INodeStore.IsRelaxed => Store.IsRelaxed;

    DiskReserve? INodeStore.Disk => Store.Disk;

    DiskMeter? INodeStore.Meter => Store.Meter;

    void INodeStore.OnFailure(Action<StoreFailedException> report) => Store.OnFailure(report);

    void INodeStore.Shrink() => Store.Shrink();

    ValueTask INodeStore.RaiseFormatAsync(int format) => Store.RaiseFormatAsync(format);

    bool INodeStore.TryAttach(IBatchPrefix prefix) => Store.TryAttach(prefix);

    IEnumerable<ObjectKey> INodeStore.KeysAfterTornWrite() => Store.KeysAfterTornWrite();

    private INodeStore Store => Volatile.Read(ref _store) ?? throw new InvalidOperationException("The node's store is not open: the silo has not started, or has stopped.");

    public ValueTask<IRangeStore> OpenRangeAsync(int range, CancellationToken cancellationToken) => Store.OpenRangeAsync(range, cancellationToken);

    public ValueTask<IReadOnlyList<int>> ListRangesAsync() => Store.ListRangesAsync();

    public ValueTask<IReadOnlyList<RangeSize>> GetSizesAsync() => Store.GetSizesAsync();

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(OpenedNodeStore), ServiceLifecycleStage.RuntimeInitialize,
        async _ => Volatile.Write(ref _store, await open()), _ => DisposeAsync().AsTask());

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _store, null) is IAsyncDisposable store) await store.DisposeAsync();
    }
}

/// <summary>
/// Ends a node whose store has failed for good: nobody knows what is durable there until it is opened again, so the node must not
/// go on as if it were a replica. Its supervisor starts it again, and it recovers from its store.
/// </summary>
/// <param name="lifetime">The node's host; null where something else looks after the node.</param>
/// <param name="silo">The node.</param>
/// <param name="logger">Where the end is announced.</param>
internal sealed class StoreFailure(ILocalSiloDetails silo, ILogger<StoreFailure> logger, IHostApplicationLifetime? lifetime = null)
{
    private int _isReported;

    /// <summary>Asks the host to stop, the first time.</summary>
    public void Report(StoreFailedException exception)
    {
        if (Interlocked.Exchange(ref _isReported, 1) > 0) return;
        logger.NodeEnds(silo.Name, exception.Message);
        lifetime?.StopApplication();
    }
}
