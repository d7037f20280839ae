using System.Collections;
using System.Reflection;

namespace OrleansKv.Client.Values;

/// <summary>
/// Deserializes a value, and then restores what the serializer skips: get-only collections and properties, private setters, read-only
/// fields, and the order of stacks. It changes only objects that belong to the value. <see cref="RoundTrip"/> refuses what it misses.
/// </summary>
internal static class ValueReader
{
    public static T? Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
    {
        var value = JsonSerializer.Deserialize(json, type);
        var shape = TypeShape.Of(type);
        if (!shape.NeedsRestoring) return value;
        object? boxed = value;
        Restore(boxed, ValueNode.Parse(json, type.Options), shape);
        return (T?)boxed;
    }

    private static void Restore(object? value, JsonElement json, TypeShape? declared)
    {
        if (value is null || declared is not { NeedsRestoring: true }) return;
        var shape = declared.For(value);
        json = ValueNode.Unwrap(json, shape);
        switch (shape.Info.Kind, json.ValueKind)
        {
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                RestoreMembers(value, json, shape);
                break;
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array) when !Collections.IsUnordered(value):
                RestoreItems(value, json, shape);
                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object) when value is IDictionary dictionary:
                var stored = ValueNode.PropertiesOf(json, StringComparer.Ordinal);
                foreach (var entry in Collections.EntriesOf(dictionary))
                {
                    if (stored.TryGetValue(Convert.ToString(entry.Key, CultureInfo.InvariantCulture) ?? "", out var item))
                        Restore(entry.Value, item, shape.Element);
                }
                break;
        }
    }

    private static void RestoreItems(object value, JsonElement json, TypeShape shape)
    {
        var items = Collections.ItemsOf(value);
        if (items.Count != json.GetArrayLength()) return;
        // The serializer writes a stack from its top, and pushes in that order. The type may have made up for that itself.
        if (Collections.IsStack(value.GetType()) && !IsWrittenAs(value, json, shape.Info))
        {
            items.Reverse();
            if (!Collections.TryRefill(value, items)) return;
        }
        foreach (var (item, stored) in items.Zip(json.EnumerateArray())) Restore(item, stored, shape.Element);
    }

    private static void RestoreMembers(object value, JsonElement json, TypeShape shape)
    {
        var stored = ValueNode.PropertiesOf(json, shape.Names);
        // Getters without a field come last, because they may depend on the others.
        foreach (var member in shape.Members.Values.OrderBy(static member => !member.IsRead && member.Assign is null))
        {
            if (!stored.TryGetValue(member.Name, out var part)) continue;
            if (member.CanBeRestored) RestoreMember(value, json, shape, member, part);
            else if (member is { IsRead: true, Shape.NeedsRestoring: true }) Restore(Peek(member, value), part, member.Shape);
        }
    }

    private static void RestoreMember(object owner, JsonElement json, TypeShape shape, ShapeMember member, JsonElement part)
    {
        var field = member.Assign is null ? member.NamedField : null;
        var before = field?.GetValue(owner);
        var shown = Peek(member, owner);
        if (member.Alone is not { } contract || IsWrittenAs(shown, part, contract)) return;
        var current = member.Held(owner, shown);
        var isCollection = member.Shape is { IsCollection: true };
        // The getter has filled the field, so that is a cache, unless it has only made an empty collection.
        if (field is not null && !Equals(before, current) && (!isCollection || Collections.ItemsOf(current).Count > 0)) return;

        var refills = isCollection && current is not null && IsOwn(owner, json, shape, member, current);
        var setsField = field is not null && !isCollection && field.FieldType == contract.Type;
        if (!refills && !setsField && member.Assign is null) return;

        // A view such as ReadOnlyCollection<T> cannot be deserialized, but the list behind it can.
        var source = refills && field is not null && shape.Find(field.FieldType) is { } held && held.Info.Kind == contract.Kind
            ? held.Info
            : contract;
        object? read;
        try
        {
            read = part.Deserialize(source);
        }
        catch (NotSupportedException)
        {
            // The serializer cannot make this type, so the member stays as it is. No write stores another state of it.
            return;
        }
        Restore(read, part, member.Shape);
        if (refills && read is not null && Collections.TryRefill(current!, read)) return;
        if (setsField)
        {
            field!.SetValue(owner, read);
            // The getter does more than return its field.
            if (!Equals(Peek(member, owner), read)) field.SetValue(owner, current);
        }
        // The type's code relies on a get-only collection being there.
        else if (read is not null || !isCollection || member.Source is PropertyInfo { CanWrite: true })
        {
            member.Assign?.Invoke(owner, read);
        }
    }

    /// <summary>A getter may also return a copy, the collection of another member, or one that all instances share.</summary>
    private static bool IsOwn(object owner, JsonElement json, TypeShape shape, ShapeMember member, object collection)
    {
        if (member.Assign is null)
        {
            if (!ReferenceEquals(member.Held(owner, Peek(member, owner)), collection)) return false;
            if (TypeShape.SeesAllFields && !shape.Fields.Any(field => ReferenceEquals(field.GetValue(owner), collection))) return false;
            var holders = shape.Members.Values.Where(static other => other.IsRead || other.Assign is not null);
            if (holders.Any(other => ReferenceEquals(Peek(other, owner), collection))) return false;
        }
        if (member.IsKnownUnshared) return true;
        var other = shape.Info.CreateObject?.Invoke() ?? json.Deserialize(shape.Info);
        return member.IsKnownUnshared = other is not null && !ReferenceEquals(member.Held(other, Peek(member, other)), collection);
    }

    private static object? Peek(ShapeMember member, object owner)
    {
        try
        {
            return member.Get?.Invoke(owner);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // A computed property may fail on a value that is still incomplete. It has nothing to restore.
            return null;
        }
    }

    private static bool IsWrittenAs(object? value, JsonElement json, JsonTypeInfo contract)
    {
        try
        {
            return JsonElement.DeepEquals(JsonSerializer.SerializeToElement(value, contract), json);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // As in Peek: a getter has failed, so this is not the value that was written.
            return false;
        }
    }
}
