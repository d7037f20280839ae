using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text.Json;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Partitions;

namespace OrleansKv.Client.Api.Partitions;

/// <summary>Reads the values of an append of several.</summary>
internal static class BatchReader
{
    private const string Shape = """The body must be {"values":[{"value":"BASE64","contentType":"…"},…]}. contentType may be left out.""";

    /// <exception cref="BadInputException">The document is malformed, or has too much.</exception>
    public static ImmutableArray<AppendValue> Read(ReadOnlyMemory<byte> body, int maxBytes)
    {
        var fields = JsonInput.ReadObject(body).EnumerateObject().ToList();
        if (fields is not [{ Name: "values", Value: { ValueKind: JsonValueKind.Array } all }]) throw new BadInputException(Shape);
        if (all.GetArrayLength() is 0 or > AppendLimits.MaxValues)
            throw new BadInputException($"An append must have 1 to {AppendLimits.MaxValues} values.");
        ImmutableArray<AppendValue> values = [.. all.EnumerateArray().Select(ReadValue)];
        return values.Sum(static each => (long)each.Value.Length) <= maxBytes ? values : throw BodyReader.TooLarge("append", maxBytes);
    }

    private static AppendValue ReadValue(JsonElement item, int index)
    {
        if (item.ValueKind != JsonValueKind.Object) throw new BadInputException(Shape);
        var (value, type) = (default(byte[]), default(string));
        foreach (var field in item.EnumerateObject())
        {
            if (field.NameEquals("value") && field.Value.ValueKind == JsonValueKind.String && field.Value.TryGetBytesFromBase64(out value))
                continue;
            if (field.NameEquals("contentType") && field.Value.ValueKind == JsonValueKind.Null) continue;
            type = field.NameEquals("contentType") ? JsonInput.TextOf(field.Value) : null;
            if (type is null || !RequestHeaders.IsContentType(type)) throw new BadInputException($"values[{index}]: {Shape}");
        }

        if (value is null) throw new BadInputException($"values[{index}]: {Shape}");
        return new(ImmutableCollectionsMarshal.AsImmutableArray(value), type is "" ? null : type);
    }
}
