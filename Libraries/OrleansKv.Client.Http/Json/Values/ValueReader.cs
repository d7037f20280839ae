using System.Reflection;

namespace OrleansKv.Client.Json.Values;

/// <summary>
/// Deserializes a value, and then restores what the serializer skips: get-only collections and properties, private setters, read-only
/// fields, and the order of stacks. It changes only objects that belong to the value, and notes the stored state that it cannot restore.
/// </summary>
internal sealed partial class ValueReader
{
    private readonly List<string?> _path = [];
    private string? _lost;
    private int _changes;

    /// <exception cref="LostStateException">The type cannot take some of the stored state.</exception>
    public static T? Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
    {
        var value = Read(json, type, out var lost);
        return lost is null ? value : throw new LostStateException(typeof(T), lost);
    }

    /// <summary>Also returns an incomplete value, with the path of the first part that it lacks.</summary>
    public static T? Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type, out string? lost)
    {
        var value = JsonSerializer.Deserialize(json, type);
        var shape = TypeShape.Of(type);
        lost = null;
        if (!shape.NeedsRestoring) return value;
        object? boxed = value;
        var reader = new ValueReader();
        reader.Restore(boxed, ValueNode.Parse(json, type.Options), shape);
        lost = reader._lost;
        return (T?)boxed;
    }

    /// <summary>Reads an item of a value that was read before, so any loss is reported already.</summary>
    public static object? ReadItem(JsonElement json, TypeShape shape)
    {
        var item = json.Deserialize(shape.Info);
        new ValueReader().Restore(item, json, shape);
        return item;
    }

    /// <summary>The path has no key of a dictionary, because that is data.</summary>
    private void Lose() => _lost ??= "$" + string.Concat(_path.Select(static name => name is null ? "[]" : $".{name}"));

    private void Enter(string? member) => _path.Add(member);

    private void Leave() => _path.RemoveAt(_path.Count - 1);

    private void Restore(object? value, JsonElement json, TypeShape? declared)
    {
        if (value is null || declared is not { NeedsRestoring: true }) return;
        var shape = declared.For(value);
        json = ValueNode.Unwrap(json, shape);
        switch (shape.Info.Kind, json.ValueKind)
        {
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                RestoreMembers(value, json, shape);
                break;
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array):
                Enter(null);
                RestoreItems(value, json, shape);
                Leave();
                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object):
                Enter(null);
                RestoreEntries(value, json, shape);
                Leave();
                break;
        }
    }

    /// <summary>Returns true for the copy of a struct that has changed, and has to be put back.</summary>
    private bool RestorePart(object? value, JsonElement json, TypeShape? shape)
    {
        var (changes, before) = (_changes, value is ValueType ? Probes.Copy(value) : null);
        Restore(value, json, shape);
        if (before is null || changes == _changes) return false;
        return !TypeShape.SeesAllFields || shape!.For(value).Fields.Exists(field => !Equals(field.GetValue(before), field.GetValue(value)));
    }

    private void RestoreMembers(object value, JsonElement json, TypeShape shape)
    {
        var stored = ValueNode.PropertiesOf(json, shape.Names);
        List<ShapeMember>? open = null;
        foreach (var member in shape.InRestoringOrder)
        {
            if (!stored.TryGetValue(member.Name, out var part)) continue;
            Enter(member.Name);
            if (member.IsRead) RestoreBelow(value, member, part);
            else if (member.CanBeRestored ? !TryRestoreMember(value, json, shape, member, part) : member.MayShowHiddenState)
                (open ??= []).Add(member);
            Leave();
        }

        // Only now do computed properties have all that they depend on.
        foreach (var member in open ?? [])
        {
            Enter(member.Name);
            if (!TrySettle(value, shape, member, stored[member.Name])) Lose();
            Leave();
        }
        foreach (var field in shape.Omitted)
        {
            var name = shape.Info.Options.PropertyNamingPolicy?.ConvertName(field.Name) ?? field.Name;
            if (shape.Members.ContainsKey(name) || !stored.TryGetValue(name, out var part)) continue;
            if (part.ValueKind == JsonValueKind.Null) continue;
            var source = (FieldInfo)field;
            Enter(name);
            if (shape.Find(source.FieldType)?.TryRead(part) is not { } read || !Probes.HasSameState(read, source.GetValue(value))) Lose();
            Leave();
        }
    }

    private void RestoreBelow(object owner, ShapeMember member, JsonElement part)
    {
        if (member.Shape is not { NeedsRestoring: true }) return;
        var held = member.Peek(owner);
        if (!RestorePart(held, part, member.Shape)) return;
        if (member.Assign is { } assign) assign(owner, held);
        else Lose();
    }

    /// <summary>Returns false if the member may still differ from what is stored.</summary>
    private bool TryRestoreMember(object owner, JsonElement json, TypeShape shape, ShapeMember member, JsonElement part)
    {
        var field = member.Assign is null ? member.NamedField : null;
        var before = field?.GetValue(owner);
        var shown = member.Peek(owner);
        if (member.Alone is not { } contract || IsWrittenAs(shown, part, contract)) return true;
        if (field is not null && !Equals(before, field.GetValue(owner)) && !new HiddenState(shape, member, owner).MakesState(field))
            return true;

        var current = member.Held(owner, shown);
        var isCollection = member.Shape is { IsCollection: true };
        var refills = isCollection && current is not null && IsOwn(owner, json, shape, member, current);
        var setsField = field is not null && !isCollection && field.FieldType.IsAssignableFrom(contract.Type);
        if (!refills && !setsField && member.Assign is null) return false;

        // A view such as ReadOnlyCollection<T> cannot be deserialized, but the list behind it can.
        var isWrapped = refills && (field is not null || !ReferenceEquals(current, shown));
        var source = isWrapped && shape.Find(current!.GetType()) is { } held && held.Info.Kind == contract.Kind ? held.Info : contract;
        if (!TryRead(part, source, member, out var read)) return false;
        if (refills && read is not null && Collections.TryRefill(current!, read))
        {
            _changes++;
            return true;
        }
        if (setsField) return TrySet(owner, member, field!, read);
        if (member.Assign is null) return false;
        // The type's code relies on a get-only collection being there.
        if (read is null && isCollection && member.Source is not PropertyInfo { CanWrite: true }) return true;
        member.Assign(owner, read);
        if (!ReferenceEquals(read, shown)) _changes++;
        return true;
    }

    /// <summary>For a member that was neither read nor restored. Returns false if it has lost stored state.</summary>
    private bool TrySettle(object owner, TypeShape shape, ShapeMember member, JsonElement part)
    {
        if (part.ValueKind == JsonValueKind.Null || member.Alone is not { } contract) return true;
        var shown = member.Peek(Probes.Copy(owner));
        if (IsWrittenAs(shown, part, contract)) return true;
        // Another writer may spell the same value differently.
        if (member.IsScalar && TypeShape.Of(contract).TryRead(part) is { } stored && stored.Equals(shown)) return true;
        if (member.Assign is not null) return false;

        var hidden = new HiddenState(shape, member, owner);
        if (hidden.FindUnfilled(part) is not { } field) return true;
        if (!hidden.OnlyShows(field)) return false;
        // An update would take an object behind such a getter for a computed one, and drop its unknown fields.
        if (!member.IsScalar && member.Shape is not { IsCollection: true }) return false;
        var source = contract.Type.IsAssignableFrom(field.FieldType) ? shape.Find(field.FieldType)?.Info ?? contract : contract;
        return TryRead(part, source, member, out var read) && field.FieldType.IsInstanceOfType(read) && TrySet(owner, member, field, read);
    }

    private bool TryRead(JsonElement part, JsonTypeInfo source, ShapeMember member, out object? read)
    {
        try
        {
            read = part.Deserialize(source);
        }
        catch (NotSupportedException)
        {
            // The serializer cannot make this type. The caller reports the loss.
            read = null;
            return false;
        }
        Restore(read, part, member.Shape);
        return true;
    }

    /// <summary>Leaves the field as it is if the getter does more than return it.</summary>
    private bool TrySet(object owner, ShapeMember member, FieldInfo field, object? read)
    {
        if (!Equals(Collections.Unwrap(member.Peek(Probes.CopyWith(owner, field, read))), read)) return false;
        field.SetValue(owner, read);
        _changes++;
        return true;
    }

    /// <summary>A getter may also return a copy, the collection of another member, or one that all instances share.</summary>
    private static bool IsOwn(object owner, JsonElement json, TypeShape shape, ShapeMember member, object collection)
    {
        if (member.Assign is null)
        {
            if (!ReferenceEquals(member.Held(owner, member.Peek(owner)), collection)) return false;
            var held = shape.Fields.Select(field => Collections.Unwrap(field.GetValue(owner)));
            if (TypeShape.SeesAllFields && !held.Contains(collection, ReferenceEqualityComparer.Instance)) return false;
            var holders = shape.Members.Values.Where(static other => other.IsRead || other.Assign is not null);
            if (holders.Any(other => ReferenceEquals(other.Peek(owner), collection))) return false;
        }
        if (member.IsKnownUnshared) return true;
        var other = shape.Info.CreateObject?.Invoke() ?? json.Deserialize(shape.Info);
        return member.IsKnownUnshared = other is not null && !ReferenceEquals(member.Held(other, member.Peek(other)), collection);
    }

    private static bool IsWrittenAs(object? value, JsonElement json, JsonTypeInfo contract)
    {
        try
        {
            return JsonElement.DeepEquals(JsonSerializer.SerializeToElement(value, contract), json);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // A getter has failed on a value that is still incomplete, so this is not the value that was written.
            return false;
        }
    }
}
