using System.Text.Json;
using Orleans.Storage;
using OrleansKv.Client.Json.Values;

namespace OrleansKv.GrainStorage.States;

/// <summary>
/// Orleans' JSON writes more than it reads back: it skips private setters, and adds stored items to those of an initializer. So a state is
/// read back before it is stored. Another serializer is the application's own choice, and need not give the same bytes twice.
/// </summary>
internal static class StateRoundTrip
{
    private static readonly JsonDocumentOptions AnyDepth = new() { MaxDepth = int.MaxValue };

    /// <exception cref="InvalidOperationException">A read would fail, or return another state.</exception>
    public static ReadOnlyMemory<byte> Serialize<T>(IGrainStorageSerializer serializer, T state)
    {
        var written = serializer.Serialize(state);
        if (serializer is not JsonGrainStorageSerializer) return written;
        BinaryData back;
        try
        {
            back = serializer.Serialize(serializer.Deserialize<T>(written));
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // Not as the inner exception, whose type Orleans may be unable to send to the grain's caller.
            throw Refusal<T>($"it cannot be deserialized. {failure.Message}");
        }
        if (written.ToMemory().Span.SequenceEqual(back)) return written;

        // What differs between two writes of the same object depends on the time, and is no state.
        return FindLoss(Parse(written), Parse(back), Parse(serializer.Serialize(state))) is { } member
            ? throw Refusal<T>(
                $"'{member}' comes back different. Give it a public setter or [JsonProperty], and no initializer with items or a value. "
                + "Or mark it with Newtonsoft's [JsonIgnore].")
            : written;
    }

    private static InvalidOperationException Refusal<T>(string reason) =>
        new($"Nothing was stored, because this {typeof(T).Name} would not survive a read: {reason}");

    private static JsonElement Parse(BinaryData json) => JsonElement.Parse(json.ToMemory().Span, AnyDepth);

    /// <summary>Returns the member's name. A missing part has the kind <see cref="JsonValueKind.Undefined"/>.</summary>
    private static string? FindLoss(JsonElement written, JsonElement back, JsonElement again, string member = "the state")
    {
        if (written.ValueKind != again.ValueKind) return null;
        if (written.ValueKind != back.ValueKind) return member;
        if (written.ValueKind == JsonValueKind.Array)
        {
            if (written.GetArrayLength() != again.GetArrayLength()) return null;
            if (written.GetArrayLength() != back.GetArrayLength()) return member;
            return written.EnumerateArray().Zip(back.EnumerateArray(), again.EnumerateArray())
                .Select(items => FindLoss(items.First, items.Second, items.Third, member)).FirstOrDefault(static loss => loss is not null);
        }
        if (written.ValueKind != JsonValueKind.Object)
        {
            return written.ValueKind == JsonValueKind.Undefined || JsonElement.DeepEquals(written, back)
                || !JsonElement.DeepEquals(written, again) ? null : member;
        }

        var (own, read, repeated) = (PartsOf(written), PartsOf(back), PartsOf(again));
        // References are numbered in the order of writing, which a collection without an order may change.
        if (own.ContainsKey("$ref") || read.ContainsKey("$ref")) return null;
        var type = own.GetValueOrDefault("$type") is { ValueKind: JsonValueKind.String } name ? name.GetString()!.Split('[', ',')[0] : "";
        // These come back in another order, so only their sizes are compared.
        if (type.EndsWith(".ImmutableHashSet`1", StringComparison.Ordinal) || type.EndsWith(".ConcurrentBag`1", StringComparison.Ordinal))
            return CountOf(own) == CountOf(read) ? null : member;
        // The keys of a dictionary are data, and stay out of messages.
        var isDictionary = type.Contains("Dictionary", StringComparison.Ordinal);
        return own.Keys.Union(read.Keys).Where(static key => key is not ("$id" or "$type"))
            .Select(key => FindLoss(
                own.GetValueOrDefault(key), read.GetValueOrDefault(key), repeated.GetValueOrDefault(key),
                isDictionary || key == "$values" ? member : key))
            .FirstOrDefault(static loss => loss is not null);
    }

    private static int CountOf(Dictionary<string, JsonElement> collection) =>
        collection.TryGetValue("$values", out var items) ? items.GetArrayLength() : 0;

    private static Dictionary<string, JsonElement> PartsOf(JsonElement json) => ValueNode.PropertiesOf(json, StringComparer.Ordinal);
}
