using System.Text.Json;

namespace OrleansKv.Storage.States;

/// <summary>
/// Keeps one small state of a node in its store, as JSON. A state that is damaged begins anew. A store that fails stops nobody: who keeps
/// the state tries again by the next save, which leaves the store alone for a moment after a failure. Used from the turns of one grain.
/// </summary>
internal sealed class StateKeeper<T>(NodeStates states, string name, GrainId grain, TimeProvider time, ILogger logger) where T : class, new()
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    private GrainState<T> _state = new();

    /// <summary>The state as it was last known to be stored; null for none that can be read.</summary>
    private byte[]? _json;
    private bool _isKnown;
    private long? _failedAt;
    private Task<bool> _saving = Task.FromResult(true);

    /// <summary>What was last known to be stored; null before it was read.</summary>
    public T? Stored { get; private set; }

    /// <summary>True when what was stored could not be made out, and a new state took its place.</summary>
    public bool WasDamaged { get; private set; }

    /// <summary>True when the last save failed.</summary>
    public bool HasFailed => _failedAt is not null;

    /// <summary>Reads what is stored, a new state where that is nothing.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<T> ReadAsync()
    {
        (_state, _json) = (new GrainState<T>(), null);
        try
        {
            await states.ReadStateAsync(name, grain, _state);
            Stored = _state.State!;
            if (_state.RecordExists) _json = NodeStates.Serialize(Stored);
        }
        catch (Exception exception) when (exception is RecordDamagedException or JsonException)
        {
            logger.StateDamaged(name, exception.Reason());
            (Stored, WasDamaged) = (new T(), true);
        }

        _isKnown = true;
        return Stored;
    }

    /// <summary>Waits until the state is durable as it is to be now; false when it could not be kept.</summary>
    /// <param name="change">Makes what is to be stored out of what is. The same object, or one that is stored alike, is
    /// not written.</param>
    public async Task<bool> SaveAsync(Func<T, T> change)
    {
        // What is being saved may be older than what this call is about.
        while (!_saving.IsCompleted) await _saving;
        return await (_saving = WriteAsync(change));
    }

    private async Task<bool> WriteAsync(Func<T, T> change)
    {
        if (_failedAt is { } failedAt && time.GetElapsedTime(failedAt) < PauseAfterFailure) return false;
        try
        {
            var stored = _isKnown ? Stored! : await ReadAsync();
            var changed = change(stored);
            if (!ReferenceEquals(changed, stored)) await ReplaceAsync(changed);
            _failedAt = null;
            return true;
        }
        catch (Exception exception)
        {
            if (!HasFailed) logger.StateNotKept(name, exception.Reason());
            _failedAt = time.GetTimestamp();
            return false;
        }
    }

    private async Task ReplaceAsync(T changed)
    {
        var json = NodeStates.Serialize(changed);
        if (!json.AsSpan().SequenceEqual(_json))
        {
            // Until the store has answered, nobody knows what it holds.
            _isKnown = false;
            _state.State = changed;
            await states.WriteStateAsync(name, grain, _state);
            (_json, _isKnown) = (json, true);
        }

        Stored = changed;
    }
}
