using OrleansKv.Redis.Commands.Pages;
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

    /// <summary>The bytes of a string, or of all entries of a collection.</summary>
    public long Size => _state.Items?.Size ?? (IsPaged ? PagedHead.SizeOf(_state.Bytes!) : _state.Length);

    /// <summary>About what its value takes in memory. The pages that a large collection reads are bounded by the budget.</summary>
    public long HeldBytes => IsPaged ? _state.Length : Size;

    /// <summary>Empty if the key is missing.</summary>
    public ReadOnlyMemory<byte> String =>
        Type is KeyType.None or KeyType.String ? _state.Bytes.AsMemory(0, _state.Length) : throw WrongType();

    public Collection Hash => As(KeyType.Hash);

    public Collection List => As(KeyType.List);

    public Collection Set => As(KeyType.Set);

    public Collection SortedSet => As(KeyType.ZSet);

    private bool IsPaged => Type > KeyType.String && PagedHead.Is(_state.Bytes, _state.MediaType);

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
            RollBackAll();
            return error.Reply.Encode(Context.IsResp3);
        }
        catch (PagesNeededException)
        {
            RollBackAll();
            if (Guess(args) is { } refusal) return refusal.Encode(Context.IsResp3);
            throw;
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
        var bytes = _state.Items is { } items ? Encode(items)
            : _state.Bytes!.Length == _state.Length ? _state.Bytes
            : _state.Bytes[.._state.Length];
        var mediaType = _state.MediaType ?? (_state.Items is null ? null : CollectionFormat.MediaTypeOf(Type));
        return new(bytes, mediaType, ExpiresAt) { Pages = stored?.Pages };
    }

    /// <summary>Replaces any value by that of another key, with its expiry and media type.</summary>
    public void CopyFrom(WorkingKey source)
    {
        if (source.IsPaged)
        {
            // Pages belong to their key, so the copy takes them all along.
            var whole = ((PagedCollection)source.As(source.Type)).EncodeWhole();
            Budget.Spend(whole.Length / Budget.BytesInStep);
            _state = StateOf(new(whole, source._state.MediaType, source.ExpiresAt)) with { IsChanged = true };
            return;
        }

        CheckSize(source.Size, isCollection: source.Type != KeyType.String);
        Budget.Spend((source.Size / Budget.BytesInStep) + (source._state.Items?.Count ?? 0));
        _state = StateOf(source.ToValue()) with { IsChanged = true };
        // The two may share their bytes now.
        source._state.IsOwned = false;
    }

    /// <summary>A missing key gives an empty collection. After the command, the key exists if its collection has entries.</summary>
    public Collection As(KeyType type)
    {
        if (!Exists) return _state.Items ??= new FlatCollection(type, null, Budget);
        if (Type != type) throw WrongType();
        if (_state.Items is { } items) return items;
        Budget.Spend(IsPaged ? _state.Length / Budget.BytesInStep : _state.Length);
        return _before.Items = _state.Items = IsPaged
            ? PagedCollection.Read(type, _state.Bytes!, stored?.Pages, Budget)
            : new FlatCollection(type, _state.Bytes, Budget);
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
            if (items.Size > _sizeBefore) CheckSize(items.Size, isCollection: true);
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
        _state.Items?.LongestAdded = 0;
    }

    private void CheckGrowth()
    {
        if (_state.Items is not { Count: > 0 } items) return;
        if (items is FlatCollection && items.Size > _sizeBefore) CheckSize(items.Size, isCollection: true);
        if (items is PagedCollection || Context.MayPage) CheckSize(items.LongestAdded);
    }

    /// <summary>Changes its form where it has crossed a bound.</summary>
    private byte[] Encode(Collection items)
    {
        var most = Math.Min(PagedCollection.FlatBytes, Context.MaxValueBytes);
        if (items is FlatCollection && Context.MayPage && IsChanged && items.Size > most)
            return PagedCollection.HeadOf(Type, [.. Enumerable.Range(0, items.Count).Select(index => items[index])]);
        try
        {
            if (items is PagedCollection paged && IsChanged && items.Size <= most / 4 && paged.IsAtHand()) return paged.EncodeFlat();
        }
        catch (CommandException)
        {
            // The budget is spent, or a page is damaged. The commands have succeeded all the same.
            return items.Encode();
        }

        return items.Encode();
    }

    /// <summary>The error if the command is sure to fail once it has its pages.</summary>
    private Reply? Guess(byte[][] args)
    {
        try
        {
            if (_peers is not [_, ..]) (_state.Items as PagedCollection)?.Guess(args);
            return null;
        }
        catch (CommandException error)
        {
            return Budget.IsExceeded ? error.Reply : null;
        }
    }

    private void RollBackAll()
    {
        RollBack();
        _peers?.ForEach(static peer => peer.RollBack());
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

    private void CheckSize(long bytes, bool isCollection = false)
    {
        var isBuilt = isCollection && Context.MayPage;
        if (bytes <= (isBuilt ? Budget.PageBytes : Context.MaxValueBytes)) return;
        throw new CommandException(isBuilt
            ? $"ERR value exceeds maximum allowed size of {Budget.PageBytes} bytes for a collection that is built at once"
            : $"ERR value exceeds maximum allowed size of {Context.MaxValueBytes} bytes (MaxValueBytes)"
                + (isCollection && _state.Items is not null ? "; this limit is for a whole collection" : ""));
    }

    private static CommandException WrongType() => new("WRONGTYPE Operation against a key holding the wrong kind of value");

    // Bytes may be written to only if IsOwned. They are out of date once there are Items.
    private record struct State(
        KeyType Type, byte[]? Bytes, int Length, bool IsOwned, Collection? Items, string? MediaType, long? ExpiresAt, bool IsChanged);
}
