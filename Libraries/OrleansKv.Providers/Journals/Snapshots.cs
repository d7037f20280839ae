using Orleans.Serialization;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.GrainStorage.States;

namespace OrleansKv.Providers.Journals;

/// <summary>A grain's state at a place in its journal.</summary>
/// <param name="Position">The place.</param>
/// <param name="Shape">The state's fields and the application's version of snapshots. With another, the events are replayed.</param>
/// <param name="State">By Orleans' serializer, which a journaled grain's state needs anyway.</param>
[GenerateSerializer, Immutable, Alias("kv.JournalSnapshot")]
internal sealed record Snapshot([property: Id(0)] JournalPosition Position, [property: Id(1)] string Shape, [property: Id(2)] byte[] State);

/// <summary>
/// The snapshot of one grain. It only saves time: whatever goes wrong with it is reported, and the events are replayed. For the turns of
/// the grain.
/// </summary>
internal sealed class Snapshots<TState>(
    StateStore states, string key, KvJournalOptions options, Serializer serializer, TimeProvider time, Action<string> report)
    where TState : class
{
    /// <summary>A few large events call for a snapshot too.</summary>
    private const int BytesBetween = 4 << 20;

    private static readonly string FieldsShape = StateFields.ShapeOf(typeof(TState));

    private HeldState? _held;
    private Task _saving = Task.CompletedTask;
    private long _events, _eventBytes, _stateBytes;
    private bool _isOff = options.SnapshotEvents == 0;

    private string Shape => $"{options.SnapshotVersion}/{FieldsShape}";

    /// <exception cref="KvException">The store has failed, and may work again.</exception>
    public async Task<(TState State, JournalPosition Position)?> ReadAsync()
    {
        if (_isOff) return null;
        try
        {
            var (found, bytes) = await states.ReadWholeAsync(key, CancellationToken.None);
            _held = found.Held;
            if (_held.Current is not { IsClear: false }) return null;
            if (serializer.Deserialize<Snapshot>(bytes) is not { } snapshot || snapshot.Shape != Shape) return null;
            _stateBytes = bytes.Length;
            return (serializer.Deserialize<TState>(snapshot.State)!, snapshot.Position);
        }
        catch (Exception failure) when (failure is not KvException { IsTransient: true, Code: not KvCodes.ValueDamaged })
        {
            report($"It cannot be read. {failure.Message}");
            return null;
        }
    }

    /// <summary>Counts events that the state has been given.</summary>
    public void Note(JournalEntry entry)
    {
        if (entry.Kind == EntryKind.Cleared) (_events, _eventBytes, _stateBytes) = (0, 0, 0);
        _events += entry.End - entry.Version;
        _eventBytes += entry.Frames.Sum(static frame => (long)frame.Length);
    }

    /// <summary>A larger state waits for more events, so that an event's share of the cost stays the same.</summary>
    public void SaveIfDue(TState state, JournalPosition position)
    {
        var isDue = (_events >= options.SnapshotEvents || _eventBytes >= BytesBetween) && _eventBytes >= _stateBytes / 2;
        if (_isOff || !isDue || !_saving.IsCompleted) return;
        if (TrySerialize(state) is not { } bytes) return;
        (_events, _eventBytes, _stateBytes) = (0, 0, bytes.Length);
        var snapshot = serializer.SerializeToArray(new Snapshot(position, Shape, bytes));
        // Outside the grain's turns, which may end first.
        _saving = Task.Run(() => SaveAsync(snapshot));
    }

    /// <summary>Removes the snapshot, which has what the cleared events have left.</summary>
    public async Task ClearAsync(CancellationToken cancellationToken)
    {
        await _saving;
        _held = (await states.ReadAsync(key, cancellationToken)).Held;
        if (_held.Current is { IsClear: false }) await ReplaceAsync(default, isClear: true);
    }

    private byte[]? TrySerialize(TState state)
    {
        string reason;
        try
        {
            var bytes = serializer.SerializeToArray(state);
            if (StateFields.FindDifference(state, serializer.Deserialize<TState>(bytes)) is not { } field) return bytes;
            reason = $"'{field}' would come back different. Give it an [Id].";
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            reason = $"It cannot be serialized. {failure.Message}";
        }

        _isOff = true;
        report(reason);
        return null;
    }

    private async Task SaveAsync(byte[] snapshot)
    {
        try
        {
            await ReplaceAsync(snapshot, isClear: false);
        }
        catch (Exception failure) when (failure is KvException or InconsistentStateException)
        {
            report($"It was not stored. {failure.Message}");
        }
    }

    /// <summary>After a failure the next write looks again what is there.</summary>
    private async Task ReplaceAsync(ReadOnlyMemory<byte> bytes, bool isClear)
    {
        var held = _held ?? (await states.ReadAsync(key, CancellationToken.None)).Held;
        _held = null;
        var write = held.Next(isClear, time.GetUtcNow(), StateParts.AreNeeded(bytes));
        _held = await states.ReplaceAsync(key, held, write, bytes, CancellationToken.None);
    }
}
