using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;

namespace OrleansKv.Client.Json.Values;

/// <summary>A value as it was read, before the application could change it, with the stored fields that its type lacks.</summary>
internal sealed class Original
{
    private readonly ValueNode? _root;
    private readonly ExceptionDispatchInfo? _failure;
    private readonly HashSet<ValueNode> _holders = [];

    private Original(object? value, ReadOnlySpan<byte> stored, JsonTypeInfo type)
    {
        Value = value;
        try
        {
            var own = JsonSerializer.SerializeToUtf8Bytes(value, type);
            _root = ValueNode.Of(value, ValueNode.Parse(own, type.Options), TypeShape.Of(type));
            if (!stored.SequenceEqual(own)) Collect(ValueNode.Parse(stored, type.Options), _root);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // It concerns only a write that is based on this value. A transaction may just read it.
            _failure = ExceptionDispatchInfo.Capture(failure);
        }
    }

    public object? Value { get; }

    public ValueNode Root
    {
        get
        {
            _failure?.Throw();
            return _root!;
        }
    }

    public bool IsComplete => _failure is null;

    /// <summary>The fields of each object. A leading one stood before all known fields, as a discriminator has to.</summary>
    public Dictionary<ValueNode, List<(JsonProperty Field, bool IsLeading)>> Unknown { get; } = [];

    public static Original Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type) => new(ValueReader.Read(json, type), json, type);

    public static InvalidOperationException Refusal(string path, string reason) => new(
        $"Nothing was stored. The stored value has fields at {path} that its type lacks, and the update cannot keep them: {reason}. "
        + "Add them to the type, or give it a [JsonExtensionData] property. SetAsync replaces the whole value.");

    /// <summary>Whether the node, or one below it, has unknown fields.</summary>
    public bool Holds(ValueNode node) => _holders.Contains(node);

    private static Original? ReadAlone(JsonElement stored, TypeShape? shape) =>
        shape is not null && stored.ValueKind is JsonValueKind.Object or JsonValueKind.Array
            ? new(ValueReader.ReadItem(stored, shape), JsonMarshal.GetRawUtf8Value(stored), shape.Info)
            : null;

    private void Collect(JsonElement stored, ValueNode node)
    {
        if (IsLost(stored, node))
        {
            throw new InvalidOperationException(
                $"Nothing was stored, because the read has lost what is stored at {node.Path}. Give it a public setter or a constructor "
                + "parameter. SetAsync replaces the whole value.");
        }

        // What a getter computes is written anew.
        if (stored.ValueKind != node.Json.ValueKind || node.IsView) return;
        if (node.IsArray) CollectItems(stored, node);
        if (!node.IsObject) return;

        var isLeading = true;
        foreach (var field in stored.EnumerateObject())
        {
            var child = node.Child(field.Name);
            if (child is not null) Collect(field.Value, child);
            else if (node.Shape?.Info.Kind == JsonTypeInfoKind.Dictionary) RequireNone(field.Value, node);
            else if (!IsKnown(field.Name, node))
            {
                Add(node, field, isLeading);
                continue;
            }
            isLeading = false;
        }
    }

    /// <summary>Whether a member with state of its own was neither read nor restored, as in an item of a set that has references.</summary>
    private static bool IsLost(JsonElement stored, ValueNode node) =>
        node is { IsView: false, Member: { IsRead: false, Assign: not null, Alone: { } contract } } && stored.ValueKind switch
        {
            JsonValueKind.Null => false,
            JsonValueKind.Array => stored.GetArrayLength() > 0 && node.Children.Count == 0,
            JsonValueKind.Object => stored.GetPropertyCount() > 0 && node.Children.Count == 0 && node.Shape is { IsCollection: true },
            // Another writer may spell the same value differently.
            _ => !JsonElement.DeepEquals(stored, node.Json)
                && !JsonElement.DeepEquals(JsonSerializer.SerializeToElement(stored.Deserialize(contract), contract), node.Json),
        };

    /// <summary>The type has it, and did not write it: it is null, or has only a setter.</summary>
    private static bool IsKnown(string name, ValueNode node) => node.Shape is { } shape
        && (shape.Members.ContainsKey(name) || (shape.Info.Options.ReferenceHandler is not null && name is "$id" or "$ref"));

    private void CollectItems(JsonElement stored, ValueNode node)
    {
        var keepsOrder = !Collections.IsUnordered(node.Value) && stored.GetArrayLength() == node.Children.Count;
        if (keepsOrder && stored.EnumerateArray().Zip(node.Children).All(static pair => Agrees(pair.First, pair.Second)))
        {
            foreach (var (item, child) in stored.EnumerateArray().Zip(node.Children)) Collect(item, child);
            return;
        }

        // A set or a constructor has sorted or dropped items, so each is found by what it reads as.
        var children = node.Children.ToLookup(static child => Compact(child.Json));
        foreach (var (item, place) in stored.EnumerateArray().Select(static (item, place) => (item, place)))
        {
            var alone = ReadAlone(item, node.Shape?.Element);
            if (alone is null || (alone.IsComplete && alone.Unknown.Count == 0)) continue;
            if (children[Compact(alone.Root.Json)].ToList() is [var child] && !Holds(child)) Collect(item, child);
            else if (keepsOrder && Agrees(item, node.Children[place])) Collect(item, node.Children[place]);
            else throw Refusal(node.Path, "the collection does not keep its items as they are stored");
        }
    }

    /// <summary>Whether no text or number that the type reads contradicts the stored one.</summary>
    private static bool Agrees(JsonElement stored, ValueNode node) => stored.ValueKind != JsonValueKind.Object
        || stored.EnumerateObject().All(field =>
            node.Child(field.Name) is not { Member.IsRead: true, Value: string or int or long or Guid } child
            || child.Json.ValueKind != field.Value.ValueKind
            || JsonElement.DeepEquals(child.Json, field.Value));

    /// <summary>Indentation depends on the depth.</summary>
    private static string Compact(JsonElement json) => JsonNode.Parse(json.GetRawText())?.ToJsonString() ?? "";

    private static void RequireNone(JsonElement stored, ValueNode dictionary)
    {
        if (ReadAlone(stored, dictionary.Shape?.Element) is { IsComplete: false } or { Unknown.Count: > 0 })
            throw Refusal(dictionary.Path, "the dictionary does not keep its keys as they are stored");
    }

    private void Add(ValueNode node, JsonProperty field, bool isLeading)
    {
        if (!Unknown.TryGetValue(node, out var fields)) Unknown[node] = fields = [];
        fields.Add((field, isLeading));
        for (var holder = node; holder is not null && _holders.Add(holder);) holder = holder.Parent;
    }
}
