using System.Buffers;
using System.Text;
using OrleansKv.Coordination;

namespace OrleansKv.Redis.Listener.Scripts;

/// <summary>
/// The cluster's scripts by their SHA-1. They are stored in a fixed number of slots, and each node keeps those in memory that it has used
/// last. SCRIPT FLUSH begins a new generation, and scripts of earlier ones no longer count. Safe for concurrent use.
/// </summary>
internal sealed class ScriptCache(IScriptRecords records, TimeProvider time)
{
    public const int Slots = 128;
    public const int MaxBytes = 8 << 20;

    /// <summary>For how long a node goes by the generation that it has read.</summary>
    public static readonly TimeSpan Trust = TimeSpan.FromSeconds(1);

    private const int EntryBytes = 256;

    /// <summary>The record whose revision is the generation.</summary>
    private const string Flushed = "flushed";

    private static readonly SearchValues<byte> Hex = SearchValues.Create("0123456789abcdefABCDEF"u8);

    private readonly Lock _lock = new();

    // Apart, so that a client that puts its data into the text of each EVAL evicts no loaded script.
    private readonly ScriptSlot[] _loaded = [.. Enumerable.Range(0, Slots).Select(i => new ScriptSlot(records, $"load/{i}", 128))];
    private readonly ScriptSlot[] _evaluated = [.. Enumerable.Range(0, Slots).Select(i => new ScriptSlot(records, $"eval/{i}", 16))];
    private Dictionary<string, Entry> _recent = [], _older = [];
    private Task _reading = Task.CompletedTask, _awaited = Task.CompletedTask;
    private long? _readAt;
    private long _generation, _recentBytes, _answeredAt;
    private RequestError? _unread;

    public int Count
    {
        get
        {
            lock (_lock) return _recent.Count + _older.Count;
        }
    }

    /// <summary>Learns of a flush. Just after a failed attempt, scripts go on without waiting for the next one.</summary>
    public Task RefreshAsync()
    {
        lock (_lock)
        {
            if (_readAt is { } at && (!_reading.IsCompleted || time.GetElapsedTime(at) < Trust)) return _awaited;
            (_readAt, _reading) = (time.GetTimestamp(), Task.Run(ReadGenerationAsync));
            return _awaited = _unread is null || time.GetElapsedTime(_answeredAt) > Trust ? _reading : Task.CompletedTask;
        }
    }

    /// <summary>After a flush: makes the next use read the generation.</summary>
    public void Doubt()
    {
        lock (_lock) (_readAt, _unread, _recent, _older, _recentBytes) = (null, null, [], [], 0);
    }

    public Task<RequestError?> FlushAsync() => records.WriteAsync(Flushed, [], ifRevision: null);

    public bool Holds(string name)
    {
        lock (_lock) return Find(name) is not null;
    }

    /// <summary>Also null if the slots cannot be read. Clients then send the script's text, which runs without them.</summary>
    /// <exception cref="CommandException">They cannot be read, and the caller must know.</exception>
    public async ValueTask<byte[]?> FindAsync(byte[] sha1, bool mustKnow = false)
    {
        if (sha1.Length != ScriptSlot.NameLength || sha1.AsSpan().ContainsAnyExcept(Hex)) return null;
        var name = Encoding.ASCII.GetString(sha1).ToLowerInvariant();
        await RefreshAsync();
        long generation;
        lock (_lock)
        {
            if (Find(name) is { } entry) return entry.Source;
            generation = _generation;
        }

        var loaded = await _loaded[SlotOf(name)].FindAsync(name, generation);
        var (error, source) = loaded.Source is null ? await _evaluated[SlotOf(name)].FindAsync(name, generation) : loaded;
        if (mustKnow && source is null && (loaded.Error ?? error) is { } failure)
            throw new CommandException(StoreErrors.TextOf(failure.NotDone())) { IsLimit = true };
        lock (_lock)
        {
            if (source is not null && generation == _generation) Keep(name, new(source, Task.FromResult<RequestError?>(null)));
        }
        return source;
    }

    /// <summary>Call it after <see cref="RefreshAsync"/>. This node has the script at once, and the others when the task ends.</summary>
    public Task<RequestError?> AddAsync(string name, byte[] source, bool isLoaded)
    {
        lock (_lock)
        {
            if (Find(name) is { } known && !isLoaded) return known.Stored;
            var stored = (isLoaded ? _loaded : _evaluated)[SlotOf(name)].AddAsync(name, source, _generation);
            Keep(name, new(source, stored));
            // The generation may be over, and other nodes would then not find the script.
            return _unread is null ? stored : Task.FromResult<RequestError?>(_unread);
        }
    }

    private static int SlotOf(string name) => Convert.ToInt32(name[..2], 16) % Slots;

    private Entry? Find(string name)
    {
        if (!_recent.TryGetValue(name, out var entry) && _older.Remove(name, out entry)) Keep(name, entry);
        return entry;
    }

    private void Keep(string name, Entry entry)
    {
        if (!_recent.ContainsKey(name) && (_recentBytes += EntryBytes + entry.Source.Length) > MaxBytes / 2)
            (_older, _recent, _recentBytes) = (_recent, [], EntryBytes + entry.Source.Length);
        _recent[name] = entry;
    }

    private async Task ReadGenerationAsync()
    {
        var (error, _, generation) = await records.ReadAsync(Flushed);
        lock (_lock)
        {
            (_unread, _answeredAt) = (error, time.GetTimestamp());
            if (generation > _generation) (_generation, _recent, _older, _recentBytes) = (generation, [], [], 0);
        }
    }

    private sealed record Entry(byte[] Source, Task<RequestError?> Stored);
}
