using System.Buffers;
using System.Text.Json.Serialization;

namespace OrleansKv.Client.Json.Values;

/// <summary>Serializes the result of an update, with the stored fields that its type lacks.</summary>
internal static class UpdateWriter
{
    /// <param name="value">The result.</param>
    /// <param name="type">How it is written.</param>
    /// <param name="replaced">What it replaces: nothing, one value, or siblings.</param>
    /// <param name="others">Other values that were read, from which objects may have been taken.</param>
    /// <exception cref="InvalidOperationException">The value or such a field would be lost.</exception>
    public static byte[] Write<T>(T value, JsonTypeInfo<T> type, IReadOnlyList<Original> replaced, IReadOnlyList<Original>? others = null)
    {
        var json = RoundTrip.Write(value, type);
        others ??= [];
        if (replaced.Concat(others).All(static read => !read.Holds(read.Root))) return json;

        var (root, options, merged) = (ValueNode.Of(value, json, type), type.Options, new ArrayBufferWriter<byte>());
        using (var writer = new Utf8JsonWriter(merged, new() { Encoder = options.Encoder, Indented = options.WriteIndented }))
            Write(writer, root, new Ancestry(root, replaced, others), options);
        if (merged.WrittenSpan.SequenceEqual(json)) return json;
        var stored = merged.WrittenSpan.ToArray();
        // A converter may give a meaning to a field that it never writes.
        RoundTrip.Check(value, json, stored, type);
        return stored;
    }

    /// <summary>Merges siblings, and returns those whose unknown fields belong to the result.</summary>
    public static (T Value, List<Original> Replaced) Merge<T>(
        List<Original> siblings, Func<IReadOnlyList<T>, T> merge, JsonTypeInfo<T> type)
    {
        var merged = merge(siblings.ConvertAll(static sibling => (T)sibling.Value!));
        if (siblings.Find(sibling => merged is not null && ReferenceEquals(sibling.Value, merged)) is not { } chosen)
            return (merged, siblings);
        var text = ValueNode.Of(merged, type).Text;
        if (text != chosen.Root.Text) return (merged, siblings);
        // It has chosen one and discarded the others. But it could not choose between those that look alike, except by their age.
        return (merged, chosen == siblings[^1] ? [chosen] : siblings.FindAll(sibling => sibling.Root.Text == text));
    }

    private static void Write(Utf8JsonWriter writer, ValueNode node, Ancestry ancestry, JsonSerializerOptions options)
    {
        if (node.IsArray)
        {
            writer.WriteStartArray();
            foreach (var item in node.Children) Write(writer, item, ancestry, options);
            writer.WriteEndArray();
            return;
        }
        if (!node.IsObject)
        {
            node.Json.WriteTo(writer);
            return;
        }

        var fields = FieldsOf(node, ancestry, options);
        // The serializer's own metadata has to stay first.
        var mayLead = node.Children is not [{ Member: null }, ..] || node.Shape?.Info.Kind != JsonTypeInfoKind.Object;
        writer.WriteStartObject();
        foreach (var (field, _) in fields.Where(field => field.IsLeading && mayLead)) field.WriteTo(writer);
        foreach (var child in node.Children)
        {
            writer.WritePropertyName(child.Name!);
            Write(writer, child, ancestry, options);
        }
        foreach (var (field, _) in fields.Where(field => !(field.IsLeading && mayLead))) field.WriteTo(writer);
        writer.WriteEndObject();
    }

    private static List<(JsonProperty Field, bool IsLeading)> FieldsOf(ValueNode node, Ancestry ancestry, JsonSerializerOptions options)
    {
        List<(JsonProperty Field, bool IsLeading)> fields = [];
        if (node.Child("$ref") is not null) return fields;
        var earlier = new Dictionary<string, JsonElement>(StringComparer.Ordinal);
        var hasIds = options.ReferenceHandler is not null && options.ReferenceHandler != ReferenceHandler.IgnoreCycles;
        foreach (var (read, source) in ancestry.SourcesOf(node))
        {
            foreach (var (field, isLeading) in read.Unknown.GetValueOrDefault(source) ?? [])
            {
                if (node.Child(field.Name) is not null) continue;
                if (hasIds && field.Value.ValueKind is JsonValueKind.Object or JsonValueKind.Array)
                    throw Original.Refusal(node.Path, "they may have references, which are numbered anew");
                if (earlier.TryAdd(field.Name, field.Value)) fields.Add((field, isLeading));
                else if (!JsonElement.DeepEquals(earlier[field.Name], field.Value))
                    throw Original.Refusal(node.Path, "the siblings differ in one of them");
            }
        }
        return fields;
    }
}
