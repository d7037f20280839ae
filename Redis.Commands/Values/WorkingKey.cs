using OrleansKv.Redis.Commands.Text;

namespace OrleansKv.Redis.Commands.Values;

/// <summary>A key while a batch runs. Its value is decoded at most once, and encoded at the end.</summary>
internal sealed class WorkingKey(StoredValue? stored, CommandContext context)
{
    private State _state = StateOf(stored);

    // What a failed command returns to.
    private State _before;
    private Stack<(Memory<byte> Place, byte[] Bytes)>? _overwritten;
    private long _sizeBefore;
    private List<WorkingKey>? _peers;

    /// <summary>Null for a key on its own, whose commands name no other.</summary>
    public WorkingKeys? Owner { get; init; }

    public int Database { get; init; }

    public CommandContext Context { get; set; } = context;

    public Budget Budget { get; init; } = new(Math.Max(context.MaxValueBytes, stored?.Bytes.Length ?? 0));

    public KeyType Type => _state.Type;

    public bool Exists => Type != KeyType.None;

    public bool IsChanged => _state.IsChanged;

    public long? ExpiresAt => _state.ExpiresAt;

    /// <summary>The bytes that count toward the limit of a value.</summary>
    public long Size => _state.Items?.Size ?? _state.Length;

    /// <summary>Empty if the key is missing.</summary>
    public ReadOnlyMemory<byte> String =>
        Type is KeyType.None or KeyType.String ? _state.Bytes.AsMemory(0, _state.Length) : throw WrongType();

    public Collection Hash => As(KeyType.Hash);

    public Collection List => As(KeyType.List);

    public Collection Set => As(KeyType.Set);

    public Collection SortedSet => As(KeyType.ZSet);

    /// <summary>Runs a command wholly or not at all.</summary>
    public byte[] Run(KeyCommand command, byte[][] args)
    {
        Begin();
        _peers?.Clear();
        Budget.BeginCommand();
        try
        {
            var reply = command(this, args);
            CheckGrowth();
            _peers?.ForEach(static peer => peer.CheckGrowth());
            Budget.SpendOnReply(reply.Length(Context.IsResp3));
            Commit();
            _peers?.ForEach(static peer => peer.Commit());
            return reply.Encode(Context.IsResp3);
        }
        catch (CommandException error)
        {
            RollBack();
            _peers?.ForEach(static peer => peer.RollBack());
            return error.Reply.Encode(Context.IsResp3);
        }
    }

    /// <summary>Any key of the command that this key runs. The command's failure undoes its changes too.</summary>
    public WorkingKey Peer(byte[] name, int? database = null)
    {
        var peer = Owner?.Open(new(database ?? Database, name), Context) ?? this;
        if (peer == this || (_peers ??= []).Contains(peer)) return peer;
        _peers.Add(peer);
        peer.Begin();
        return peer;
    }

    public StoredValue? ToValue()
    {
        if (!Exists) return null;
        if (_state.Items is { } items) return new(items.Encode(), _state.MediaType ?? CollectionFormat.MediaTypeOf(Type), ExpiresAt);
        return new(_state.Bytes!.Length == _state.Length ? _state.Bytes : _state.Bytes[.._state.Length], _state.MediaType, ExpiresAt);
    }

    /// <summary>Replaces any value by that of another key, with its expiry and media type.</summary>
    public void CopyFrom(WorkingKey source)
    {
        CheckSize(source.Size);
        Budget.Spend((source.Size / Budget.BytesInStep) + (source._state.Items?.Count ?? 0));
        _state = StateOf(source.ToValue()) with { IsChanged = true };
        // The two may share their bytes now.
        source._state.IsOwned = false;
    }

    /// <summary>A missing key gives an empty collection. After the command, the key exists if its collection has entries.</summary>
    public Collection As(KeyType type)
    {
        if (!Exists) return _state.Items ??= new(type, null, Budget);
        if (Type != type) throw WrongType();
        if (_state.Items is { } items) return items;
        Budget.Spend(_state.Length);
        return _before.Items = _state.Items = new(type, _state.Bytes, Budget);
    }

    /// <summary>Counts as a change, where Redis counts one although the value stays.</summary>
    public void Touch() => _state.IsChanged |= Exists;

    public void Delete() => _state = new() { IsChanged = IsChanged || Exists };

    public void Expire(long? at)
    {
        (_state.ExpiresAt, _state.IsChanged) = (at, true);
        if (at <= Context.Now) Delete();
    }

    /// <summary>Replaces any value, with its expiry and media type.</summary>
    public void Store(byte[] bytes)
    {
        Delete();
        Update(bytes);
    }

    /// <summary>Replaces any value by a collection, and answers with its count.</summary>
    public Reply Store(KeyType type, IEnumerable<Entry> entries)
    {
        Delete();
        var items = As(type);
        foreach (var entry in entries)
        {
            items.Add(entry);
            if (items.Size > _before.Length) CheckSize(items.Size);
        }
        return Reply.Integer(items.Count);
    }

    /// <summary>Replaces a string's bytes, and keeps its expiry and media type.</summary>
    public void Update(byte[] bytes)
    {
        CheckSize(bytes.Length);
        _state = _state with { Type = KeyType.String, Bytes = bytes, Length = bytes.Length, IsOwned = false, IsChanged = true };
    }

    /// <summary>A part of the string to write to. The string grows with zeros up to its end.</summary>
    public Span<byte> Edit(long offset, int count)
    {
        var old = String;
        if (offset + count > old.Length) CheckSize(offset + count);
        var length = (int)Math.Max(offset + count, old.Length);
        if (!_state.IsOwned || length > _state.Bytes!.Length)
        {
            // The first copy has no room to spare, because most batches edit once.
            var capacity = _state.IsOwned ? Math.Min(2L * length, Context.MaxValueBytes) : length;
            Budget.Spend(capacity / Budget.BytesInStep);
            old.CopyTo(_state.Bytes = new byte[capacity]);
        }
        _state = _state with { Type = KeyType.String, Length = length, IsOwned = true, IsChanged = true };
        var place = _state.Bytes.AsMemory((int)offset, count);
        if (_state.Bytes == _before.Bytes) (_overwritten ??= []).Push((place, place.ToArray()));
        return place.Span;
    }

    private static State StateOf(StoredValue? value) => value is null ? default : new()
    {
        Type = CollectionFormat.TypeOf(value.MediaType),
        Bytes = value.Bytes,
        Length = value.Bytes.Length,
        MediaType = value.MediaType,
        ExpiresAt = value.ExpiresAt,
    };

    private void Begin()
    {
        (_before, _sizeBefore) = (_state, Size);
        _overwritten?.Clear();
    }

    private void CheckGrowth()
    {
        if (_state.Items is { Count: > 0 } items && items.Size > _sizeBefore) CheckSize(items.Size);
    }

    private void RollBack()
    {
        _state = _before;
        _state.Items?.RollBack();
        while (_overwritten is not null && _overwritten.TryPop(out var old)) old.Bytes.CopyTo(old.Place);
    }

    private void Commit()
    {
        if (_state.Items is not { } items) return;
        _state.IsChanged |= items.Commit();
        if (items.Count == 0) Delete();
        else _state.Type = items.Type;
    }

    private void CheckSize(long bytes)
    {
        if (bytes > Context.MaxValueBytes)
            throw new CommandException($"ERR value exceeds maximum allowed size of {Context.MaxValueBytes} bytes (MaxValueBytes)"
                + (_state.Items is null ? "" : "; this limit is for a whole collection"));
    }

    private static CommandException WrongType() => new("WRONGTYPE Operation against a key holding the wrong kind of value");

    // Bytes may be written to only if IsOwned. They are out of date once there are Items.
    private record struct State(
        KeyType Type, byte[]? Bytes, int Length, bool IsOwned, Collection? Items, string? MediaType, long? ExpiresAt, bool IsChanged);
}
