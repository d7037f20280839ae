using OrleansKv.Reaping;

namespace OrleansKv.Replicas;

/// <summary>The calls by which nodes of the last release reap.</summary>
public sealed partial class KeyRangeGrain
{
    private ReapingByName _reapingByName = null!;

    /// <inheritdoc/>
    public ValueTask<EndedKeysReply> ListEndedAsync(long ringVersion, DateTimeOffset endedBefore, int maxKeys) =>
        _reapingByName.ListEndedAsync(ringVersion, endedBefore, maxKeys);

    /// <inheritdoc/>
    public ValueTask<HeldKeysReply> GetHeldAsync(long ringVersion, ImmutableArray<EndedKey> keys) =>
        _reapingByName.GetHeldAsync(ringVersion, keys);

    /// <inheritdoc/>
    public ValueTask<int> ReapAsync(long ringVersion, ImmutableArray<EndedKey> keys) => _reapingByName.ReapAsync(ringVersion, keys);
}
