using Orleans.Serialization.Serializers;
using Orleans.Storage;
using OrleansKv.GrainStorage.States;

namespace OrleansKv.GrainStorage;

/// <summary>Keeps grains' states in a bucket.</summary>
/// <remarks>
/// Later versions of Orleans add the overloads with a token to the interface. The runtime binds them only if they are virtual.
/// </remarks>
internal class KvGrainStorage(
    StateStore states, IGrainStorageSerializer serializer, IActivatorProvider activators, TimeProvider time) : IGrainStorage
{
    public StateStore States => states;

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public virtual async Task ReadStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var (found, bytes) = await states.ReadWholeAsync(states.KeyOf(stateName, grainId), cancellationToken);
        var before = HeldState.Parse(grainState.ETag);
        var held = found.Held;
        if (held.Current is { IsClear: false })
            (grainState.State, grainState.RecordExists) = (serializer.Deserialize<T>(new BinaryData(bytes))!, true);
        else
            (grainState.State, grainState.RecordExists) = (New<T>(), false);

        // A write that failed may still show: as long as it has not, it stays known as the activation's own.
        if (before.Tried is not null && held.Current != before.Tried && before.Knows(held.Current))
            held = held with { Tried = before.Tried };
        grainState.ETag = held == new HeldState(null, null, null) ? null : held.ToString();
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public virtual async Task WriteStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var bytes = StateRoundTrip.Serialize(serializer, grainState.State);
        await ReplaceAsync(stateName, grainId, grainState, bytes, isClear: false, cancellationToken);
        grainState.RecordExists = true;
    }

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public virtual async Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        await ReplaceAsync(stateName, grainId, grainState, default, isClear: true, cancellationToken);
        (grainState.State, grainState.RecordExists) = (New<T>(), false);
    }

    private async Task ReplaceAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, ReadOnlyMemory<byte> bytes, bool isClear,
        CancellationToken cancellationToken)
    {
        var held = HeldState.Parse(grainState.ETag);
        var write = held.Next(isClear, time.GetUtcNow(), StateParts.AreNeeded(bytes));
        try
        {
            var written = await states.ReplaceAsync(states.KeyOf(stateName, grainId), held, write, bytes, cancellationToken);
            grainState.ETag = written.ToString();
        }
        catch (Exception exception) when (exception is not InconsistentStateException || held.Tried is not null)
        {
            // It may have been made, or be made yet: the activation's next write must not take it for somebody else's. That the last
            // request was certainly not sent says nothing of those before it. And a write that follows a failed one gets its name from
            // Tried, so that must move on even after an inconsistent write.
            grainState.ETag = (held with { Tried = write }).ToString();
            throw;
        }
    }

    private T New<T>() => activators.GetActivator<T>().Create();
}
