using System.Collections;
using System.Text;

namespace OrleansKv.Client.Json.Values;

internal sealed partial class ValueReader
{
    private void RestoreItems(object value, JsonElement json, TypeShape shape)
    {
        var items = Collections.ItemsOf(value);
        if (Collections.IsUnordered(value) || items.Count != json.GetArrayLength())
        {
            // A set may have sorted its items, or taken incomplete ones for equal. So it gets them anew.
            if (ReadIfIncomplete(json.EnumerateArray(), shape.Element) is not { } complete) return;
            if (!Collections.IsUnordered(value) || !Collections.TryRefill(value, complete)) Lose();
            return;
        }

        // The serializer writes a stack from its top, and pushes in that order. The type may have made up for that itself.
        var refills = Collections.IsStack(value.GetType()) && !IsWrittenAs(value, json, shape.Info);
        if (refills) items.Reverse();
        foreach (var (item, stored) in items.Zip(json.EnumerateArray())) refills |= RestorePart(item, stored, shape.Element);
        if (!refills) return;
        _changes++;
        if (value is Array array) Array.Copy(items.ToArray(), array, items.Count);
        else if (!Collections.TryRefill(value, items)) Lose();
    }

    private void RestoreEntries(object value, JsonElement json, TypeShape shape)
    {
        var dictionary = value as IDictionary;
        foreach (var (name, stored) in ValueNode.PropertiesOf(json, StringComparer.Ordinal))
        {
            if (name is "$id" or "$ref" or "$type" && stored.ValueKind is JsonValueKind.String or JsonValueKind.Number) continue;
            if (dictionary is null || KeyOf(name, stored, shape) is not { } key || !dictionary.Contains(key))
            {
                if (ReadIfIncomplete([stored], shape.Element) is not null) Lose();
            }
            else if (dictionary[key] is var item && RestorePart(item, stored, shape.Element))
            {
                if (dictionary.IsReadOnly) Lose();
                else dictionary[key] = item;
            }
        }
    }

    /// <summary>Only the serializer knows how a date, an enum or a converter's key is spelled.</summary>
    private static object? KeyOf(string name, JsonElement stored, TypeShape shape)
    {
        if (shape.Info.KeyType == typeof(string)) return name;
        var item = shape.Info.ElementType!.IsValueType ? stored.GetRawText() : "null";
        var single = ValueNode.Parse(Encoding.UTF8.GetBytes($"{{\"{JsonEncodedText.Encode(name)}\":{item}}}"), shape.Info.Options);
        return shape.TryRead(single) is IDictionary { Count: 1 } read ? Collections.EntriesOf(read).Single().Key : null;
    }

    /// <summary>Reads and restores each item alone. Returns null if the serializer has skipped nothing in any.</summary>
    private List<object?>? ReadIfIncomplete(IEnumerable<JsonElement> stored, TypeShape? element)
    {
        if (element is not { NeedsRestoring: true }) return null;
        var (changes, items) = (_changes, new List<object?>());
        foreach (var part in stored)
        {
            var item = element.TryRead(part);
            // It refers to an object outside itself.
            if (item is null && part.ValueKind != JsonValueKind.Null) return null;
            Restore(item, part, element);
            items.Add(item);
        }
        return changes == _changes ? null : items;
    }
}
