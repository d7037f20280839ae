using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Coordination;
using OrleansKv.Handoff;
using OrleansKv.Reaping;

namespace OrleansKv.Replicas;

/// <summary>Public methods of earlier releases, which programs may still call.</summary>
internal sealed partial class KeyRangeGrain
{
    private ReapingByName _reapingByName = null!;

    private BatchReceiver Batches => new(ServiceProvider.GetRequiredService<Peers>());

    /// <inheritdoc/>
    public ValueTask<ForeignKeysReply> ListForeignAsync(long ringVersion, int replicas, ImmutableArray<string> away, bool getHints) =>
        _handOver.ListForeignAsync(ringVersion, replicas, away, getHints, firstLeaf: 0, maxKeys: int.MaxValue);

    /// <inheritdoc/>
    public ValueTask<CallBatch> MergeBatchAsync(CallBatch batch) => Batches.MergeBatchAsync(batch);

    /// <inheritdoc/>
    public ValueTask<CallBatch> CompareBatchAsync(CallBatch batch) => Batches.CompareBatchAsync(batch);

    /// <inheritdoc/>
    public ValueTask<EndedKeysReply> ListEndedAsync(long ringVersion, DateTimeOffset endedBefore, int maxKeys) =>
        _reapingByName.ListEndedAsync(ringVersion, endedBefore, maxKeys);

    /// <inheritdoc/>
    public ValueTask<HeldKeysReply> GetHeldAsync(long ringVersion, ImmutableArray<EndedKey> keys) =>
        _reapingByName.GetHeldAsync(ringVersion, keys);

    /// <inheritdoc/>
    public ValueTask<int> ReapAsync(long ringVersion, ImmutableArray<EndedKey> keys) => _reapingByName.ReapAsync(ringVersion, keys);
}
