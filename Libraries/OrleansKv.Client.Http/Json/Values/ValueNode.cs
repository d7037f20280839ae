namespace OrleansKv.Client.Json.Values;

/// <summary>A part of a value's JSON, with the object that it was written from. Below a converter, only the JSON is known.</summary>
internal sealed class ValueNode
{
    private readonly object? _held;
    private Dictionary<string, ValueNode>? _named;
    private string? _text;

    private ValueNode(ValueNode? parent, string? name, ShapeMember? member, JsonElement json, object? value, TypeShape? declared)
    {
        (Parent, Name, Member, Json, Value, Shape) = (parent, name, member, json, value, declared?.For(value));
        if (json.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)) return;
        _held = member?.Held(parent!.Value!, value);
        if (member is { IsRead: false, Assign: null })
        {
            var (one, again) = (Collections.Unwrap(value), Collections.Unwrap(member.Get!(parent!.Value!)));
            IsMadeByGetter = one is ValueType && Shape is { IsCollection: true } ? !one.Equals(again) : !ReferenceEquals(one, again);
        }
        // The wrapper of a collection has the same object, and its items are one level down.
        var isWrapper = Unwrap(json, Shape).ValueKind != json.ValueKind;
        var hasItems = Shape is { IsCollection: true } && !isWrapper;
        var items = hasItems ? Collections.ItemsOf(value) : [];
        var element = hasItems ? Shape!.Element : null;
        if (json.ValueKind == JsonValueKind.Array)
        {
            if (items.Count != json.GetArrayLength()) element = null;
            foreach (var item in json.EnumerateArray())
                Children.Add(new(this, null, null, item, element is null ? null : items[Children.Count], element));
            return;
        }

        if (value is not System.Collections.IDictionary || items.Count != json.GetPropertyCount()) element = null;
        foreach (var property in json.EnumerateObject())
        {
            var (key, part) = (property.Name, property.Value);
            if (element is not null) Children.Add(new(this, key, null, part, items[Children.Count], element));
            else if (isWrapper && key == "$values") Children.Add(new(this, key, null, part, value, Shape));
            else if (value is not null && Shape?.Members.GetValueOrDefault(key) is { Get: { } get } found)
                Children.Add(new(this, key, found, part, get(value), found.Shape));
            else Children.Add(new(this, key, null, part, null, null));
        }
    }

    public ValueNode? Parent { get; }

    /// <summary>Null for the root and for an array's item.</summary>
    public string? Name { get; }

    public ShapeMember? Member { get; }

    public JsonElement Json { get; }

    public object? Value { get; }

    public TypeShape? Shape { get; }

    public List<ValueNode> Children { get; } = [];

    /// <summary>Whether its getter returns a new object each time. A new wrapper of the same collection does not count.</summary>
    public bool IsMadeByGetter { get; }

    /// <summary>Whether it is, or lies in, the result of a getter that only shows what other members hold.</summary>
    public bool IsView => Parent is { IsView: true }
        || (Member is { IsRead: false, Assign: null }
            && (!Member.CanBeRestored || (IsMadeByGetter && Member.NamedField is null) || Parent!.Children.Exists(HoldsTheSame)));

    public string Text => _text ??= Json.GetRawText();

    public bool IsObject => Json.ValueKind == JsonValueKind.Object;

    public bool IsArray => Json.ValueKind == JsonValueKind.Array;

    /// <summary>For messages. It has no key of a dictionary, because that is data.</summary>
    public string Path => Parent is null ? "$" : Parent.Path + (Member is null ? "[]" : $".{Name}");

    public static ValueNode Of<T>(T value, ReadOnlySpan<byte> json, JsonTypeInfo<T> type) =>
        Of(value, Parse(json, type.Options), TypeShape.Of(type));

    public static ValueNode Of<T>(T value, JsonTypeInfo<T> type) => Of(value, JsonSerializer.SerializeToUtf8Bytes(value, type), type);

    public static ValueNode Of(object? value, JsonElement json, TypeShape shape) => new(null, null, null, json, value, shape);

    public static JsonElement Parse(ReadOnlySpan<byte> json, JsonSerializerOptions options) => JsonElement.Parse(json, new()
    {
        AllowTrailingCommas = options.AllowTrailingCommas,
        CommentHandling = options.ReadCommentHandling,
        MaxDepth = options.MaxDepth,
    });

    /// <summary>With preserved references or a discriminator, a collection is an object that has its items in <c>$values</c>.</summary>
    public static JsonElement Unwrap(JsonElement json, TypeShape? shape) =>
        shape?.Info.Kind == JsonTypeInfoKind.Enumerable && json.ValueKind == JsonValueKind.Object
        && json.TryGetProperty("$values", out var items) ? items : json;

    /// <summary>Of two with the same name the last counts, as for the serializer.</summary>
    public static Dictionary<string, JsonElement> PropertiesOf(JsonElement json, StringComparer names)
    {
        var properties = new Dictionary<string, JsonElement>(names);
        foreach (var property in json.EnumerateObject()) properties[property.Name] = property.Value;
        return properties;
    }

    public ValueNode? Child(string name)
    {
        if (!IsObject) return null;
        if (_named is null)
        {
            _named = new(Shape?.Info.Kind == JsonTypeInfoKind.Object ? Shape.Names : StringComparer.Ordinal);
            foreach (var child in Children) _named[child.Name!] = child;
        }
        return _named.GetValueOrDefault(name);
    }

    /// <summary>This node and all objects and arrays below it, parents first.</summary>
    public IEnumerable<ValueNode> Containers() =>
        IsObject || IsArray ? Children.SelectMany(static child => child.Containers()).Prepend(this) : [];

    private bool HoldsTheSame(ValueNode other) =>
        other.Member is { IsRead: true } or { Assign: not null } && _held is not null && ReferenceEquals(other.Value, _held);
}
