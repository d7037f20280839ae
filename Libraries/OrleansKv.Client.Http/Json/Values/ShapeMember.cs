using System.Reflection;
using System.Text.Json.Serialization;

namespace OrleansKv.Client.Json.Values;

/// <summary>A property or field of a JSON contract.</summary>
internal sealed class ShapeMember(TypeShape owner, JsonPropertyInfo property)
{
    private readonly Lazy<JsonTypeInfo?> _alone = new(() => ContractOf(owner.Info, property));
    private readonly Action<object, object?>? _assign = property.AttributeProvider switch
    {
        PropertyInfo { SetMethod: not null } source => source.SetValue,
        PropertyInfo source when owner.Fields.Find(field => field.Name == BackingName(source.Name)) is { } field => field.SetValue,
        FieldInfo field => field.SetValue,
        _ => null,
    };

    private TypeShape? _shape;

    public string Name => property.Name;

    public TypeShape Owner => owner;

    public Type Type => property.PropertyType;

    public MemberInfo? Source => property.AttributeProvider as MemberInfo;

    public Func<object, object?>? Get => property.Get;

    /// <summary>Sets it past the serializer: by a private setter, or the field of an auto-property.</summary>
    public Action<object, object?>? Assign => IsSkippedOnPurpose ? null : _assign;

    /// <summary>For a getter that is written by hand: the private field of the same name, such as <c>_items</c> for <c>Items</c>.</summary>
    public FieldInfo? NamedField { get; } = property.AttributeProvider is PropertyInfo { SetMethod: null } source
        ? owner.Fields.Find(field => !field.IsPublic && IsNamedLike(field, source))
        : null;

    /// <summary>Null if it has a converter of its own, whose JSON need not follow the type.</summary>
    public TypeShape? Shape => _shape ??= property.CustomConverter is null ? owner.Find(property.PropertyType) : null;

    /// <summary>Reads and writes the member's value without its owner.</summary>
    public JsonTypeInfo? Alone => _alone.Value;

    /// <summary>Whether the serializer gives it the stored value. Populating adds that to the items of an initializer instead.</summary>
    public bool IsRead => property.AssociatedParameter is not null || (property.Set is not null && !IsPopulated);

    public bool CanBeRestored =>
        !IsRead && Get is not null && !IsSkippedOnPurpose
        && (Assign is not null || NamedField is not null || Shape is { IsCollection: true });

    /// <summary>Whether it is written as a whole, by a converter.</summary>
    public bool IsScalar => Alone is { Kind: JsonTypeInfoKind.None };

    /// <summary>Whether it is a getter that is written by hand, in a type with private fields that it could show.</summary>
    public bool MayShowHiddenState => !IsRead && Assign is null && Get is not null && !IsSkippedOnPurpose && owner.Hidden.Count > 0;

    /// <summary>Whether it certainly has no state that a read should return.</summary>
    public bool IsComputed => IsSkippedOnPurpose || (!IsRead && Assign is null && Source is not null && !owner.HasPrivateState);

    /// <summary>Set once its collection was seen to belong to one instance.</summary>
    public bool IsKnownUnshared { get; set; }

    /// <summary>It has a public setter, which an attribute or a resolver has taken from the contract.</summary>
    private bool IsSkippedOnPurpose => !IsRead && property.Set is null
        && Source is PropertyInfo { SetMethod.IsPublic: true } or FieldInfo { IsPublic: true, IsInitOnly: false };

    private bool IsPopulated => Shape is { IsCollection: true } && JsonObjectCreationHandling.Populate == (
        property.ObjectCreationHandling ?? owner.Info.PreferredPropertyObjectCreationHandling
        ?? owner.Info.Options.PreferredObjectCreationHandling);

    /// <summary>The object behind what the getter has returned.</summary>
    public object? Held(object instance, object? shown) =>
        Collections.Unwrap(Assign is null && NamedField is { } field ? field.GetValue(instance) : shown);

    public object? Peek(object instance) => Get is { } get ? Peek(get, instance) : null;

    /// <summary>The JSON of the getter's result, or the name of its exception.</summary>
    public string TextOf(object instance)
    {
        try
        {
            return Alone is { } contract ? JsonSerializer.Serialize(Get!(instance), contract) : "";
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return exception.GetType().Name;
        }
    }

    public static object? Peek(Func<object, object?> get, object instance)
    {
        try
        {
            return get(instance);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // A computed property may fail on a value that is still incomplete. It has nothing to restore.
            return null;
        }
    }

    public static bool IsNamedLike(FieldInfo field, PropertyInfo property) =>
        field.Name.TrimStart('_').Equals(property.Name, StringComparison.OrdinalIgnoreCase);

    public static string BackingName(string? property) => $"<{property}>k__BackingField";

    private static JsonTypeInfo? ContractOf(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        var options = owner.Options;
        var numbers = property.NumberHandling ?? owner.NumberHandling;
        if (property.CustomConverter is not null || numbers is not null)
        {
            options = new(options) { NumberHandling = numbers ?? options.NumberHandling };
            if (property.CustomConverter is { } converter) options.Converters.Insert(0, converter);
            options.MakeReadOnly();
        }
        return options.TryGetTypeInfo(property.PropertyType, out var info) ? info : null;
    }
}
