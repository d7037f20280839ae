using System.Collections;
using System.Reflection;
using static OrleansKv.Client.Json.Values.ShapeMember;

namespace OrleansKv.Client.Json.Values;

/// <summary>
/// Tells a getter that shows private state, as <c>Price => _cents / 100m</c> does, from a computed one, whose stored result may be stale.
/// It changes a private field in a copy of the owner, and looks whether the result changes. A field is no such state if another member
/// stores it, if it is ignored on purpose, or if it is a cache or a constant.
/// </summary>
internal sealed class HiddenState(TypeShape shape, ShapeMember member, object owner)
{
    /// <summary>For an owner that was read, and whose getter differs from what is stored: the field that should have got that.</summary>
    public FieldInfo? FindUnfilled(JsonElement stored)
    {
        var found = shape.Hidden.Find(field =>
            Affects(field, member, SamplesFor(field).Concat(ReadAs(field.FieldType, stored))) && IsUnfilled(field));
        // In a product or a conjunction, no field matters alone.
        if (found is null && AffectTogether(shape.Hidden) && shape.Hidden.FindAll(IsUnfilled) is var open && AffectTogether(open))
            found = open[0];
        // What is computed from a stored time changes while it is stored, whatever else it depends on.
        return found is not null && !StoredInputs().Any(static field => Probes.IsTime(field.FieldType)) ? found : null;
    }

    /// <summary>Whether the getter returns the field as it is. A formula may do that by chance, as with a factor of 1.</summary>
    public bool OnlyShows(FieldInfo field) => Shows(member, field) && !StoredInputs().Any();

    /// <summary>For an owner that was read back: whether its getter lacks private state of the object that was written.</summary>
    public bool Lacks(object written)
    {
        var copy = Probes.Copy(owner);
        foreach (var field in shape.Hidden.Where(IsUnstored)) field.SetValue(copy, field.GetValue(written));
        return Differs(member, copy);
    }

    /// <summary>For a field that the getter has filled: whether it has made an empty container or a new id, and so is no cache.</summary>
    public bool MakesState(FieldInfo field) => (field.GetValue(owner) is { } made && IsBlank(made))
        || member.TextOf(Probes.CopyWith(owner, field, null)) != member.TextOf(Probes.CopyWith(owner, field, null));

    private static bool IsScalar(object? value) => value is string or (ValueType and not IEnumerable);

    private static IEnumerable<object?> SamplesFor(FieldInfo field) => Probes.SamplesOf(field.FieldType).Append(null);

    private bool IsCache(FieldInfo field)
    {
        var copy = Probes.CopyWith(owner, field, null);
        var cleared = field.GetValue(copy);
        member.Peek(copy);
        return !Equals(field.GetValue(copy), cleared) && !new HiddenState(shape, member, copy).MakesState(field);
    }

    private bool IsUnfilled(FieldInfo field) => IsUnstored(field) && !IsFilled(field);

    private IEnumerable<FieldInfo> StoredInputs() => shape.Fields.Where(field =>
        Probes.IsData(field.FieldType) && Affects(field, member, SamplesFor(field))
        && !(shape.Hidden.Contains(field) && IsUnstored(field)));

    private bool AffectTogether(List<FieldInfo> fields)
    {
        if (fields.Count < 2) return false;
        var copy = Probes.Copy(owner);
        foreach (var field in fields) field.SetValue(copy, SamplesFor(field).First());
        return Differs(member, copy);
    }

    private bool Affects(FieldInfo field, ShapeMember getter, IEnumerable<object?> samples) =>
        samples.Any(sample => Differs(getter, Probes.CopyWith(owner, field, sample)));

    /// <summary>A result that changes by itself depends on the time.</summary>
    private bool Differs(ShapeMember getter, object changed)
    {
        var before = getter.TextOf(Probes.Copy(owner));
        return getter.TextOf(changed) != before && getter.TextOf(Probes.Copy(owner)) == before;
    }

    private bool IsUnstored(FieldInfo field)
    {
        var others = shape.Members.Values.Where(other => other != member && other.Get is not null);
        if (others.Any(other => other.IsRead && (Shows(other, field) || Affects(field, other, SamplesFor(field))))) return false;
        if (IsCache(field)) return false;
        return Shows(member, field)
            || !(others.Any(other => Shows(other, field) && (other.CanBeRestored || other.IsScalar)) || IsIgnored(field));
    }

    private bool IsIgnored(FieldInfo field) => shape.Ignored.Exists(property =>
        IsNamedLike(field, property)
        || Returns(property.GetValue, property.PropertyType, field)
        || (property.CanWrite && SamplesFor(field).Any(sample =>
            !Equals(Peek(property.GetValue, Probes.CopyWith(owner, field, sample)), Peek(property.GetValue, Probes.Copy(owner))))));

    private bool Shows(ShapeMember getter, FieldInfo field) =>
        (getter.NamedField == field && getter.Shape is { IsCollection: true }) || Returns(getter.Get!, getter.Type, field);

    /// <summary>Whether the getter returns the field as it is, or in a read-only wrapper.</summary>
    private bool Returns(Func<object, object?> get, Type type, FieldInfo field)
    {
        var content = Probes.SamplesOf(field.FieldType).FirstOrDefault() ?? field.GetValue(owner);
        if (content is null or ValueType && !type.IsAssignableFrom(field.FieldType)) return false;
        return Gives(content) && Gives(field.GetValue(owner));

        bool Gives(object? held) =>
            Equals(Collections.Unwrap(Peek(get, Probes.CopyWith(owner, field, held))), Collections.Unwrap(held));
    }

    /// <summary>Whether the field is a constant, or has got its content from a constructor, a setter or a getter.</summary>
    private bool IsFilled(FieldInfo field)
    {
        var used = Probes.Copy(owner);
        member.Peek(used);
        if (field.GetValue(used) is not { } content || IsBlank(content)) return false;
        var initial = InitialOf(field);
        // Each new instance has a content of its own, such as an id.
        if (!Probes.HasSameState(initial, InitialOf(field))) return false;
        if (!Probes.HasSameState(initial, content) && (initial is not null || !Probes.IsEmpty(content))) return true;
        if (Probes.IsEmpty(content) || OnlyShows(field)) return false;
        // An initializer has set it. It is a constant if it is read-only, or a parameter of a formula over stored members.
        return (field.IsInitOnly && IsScalar(content)) || StoredInputs().Any();
    }

    private object? InitialOf(FieldInfo field) => shape.TryCreate() is { } created ? field.GetValue(created) : null;

    private bool IsBlank(object content) => !IsScalar(content)
        && (Probes.IsEmpty(content)
            || (shape.Find(content.GetType()) is { Info.Kind: JsonTypeInfoKind.Object } type
                && Probes.HasSameState(content, type.TryCreate())));

    private IEnumerable<object?> ReadAs(Type type, JsonElement stored) =>
        shape.Find(type)?.TryRead(stored) is { } sample ? [sample] : [];
}
