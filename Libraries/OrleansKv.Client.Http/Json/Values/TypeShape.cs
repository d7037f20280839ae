using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace OrleansKv.Client.Values;

/// <summary>What a type's JSON contract covers, and what it leaves out.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Trimmed)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = Trimmed)]
internal sealed class TypeShape
{
    public const string Trimmed = "A member that was trimmed is not restored, and a write that would lose its state is refused.";

    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConditionalWeakTable<JsonTypeInfo, TypeShape> Known = [];

    private bool? _needsRestoring;

    private TypeShape(JsonTypeInfo info)
    {
        Info = info;
        Names = info.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        Members = new(Names);
        if (info.Kind == JsonTypeInfoKind.None) return;
        for (var type = info.Type; type is not null; type = type.BaseType) Fields.AddRange(type.GetFields(Declared));
        foreach (var property in info.Properties)
        {
            if (!property.IsExtensionData && (property.Get is not null || property.Set is not null))
                Members.TryAdd(property.Name, new(this, property));
        }

        var written = Members.Values.Select(static member => member.Source?.Name).ToHashSet();
        var properties = info.Type.GetProperties(BindingFlags.Instance | BindingFlags.Public);
        var backing = properties.Select(static property => property.Name).Concat(written).Select(ShapeMember.BackingName).ToHashSet();
        HasPrivateState = !SeesAllFields || Fields.Any(field => !field.IsPublic && !backing.Contains(field.Name));

        var isObject = info.Kind == JsonTypeInfoKind.Object;
        IEnumerable<MemberInfo> omitted = isObject && info.Options.IncludeFields ? [] : Fields.Where(static field => field.IsPublic);
        // A collection is written as its items alone.
        if (!isObject) omitted = omitted.Concat(properties.Where(IsOwnState));
        Omitted = [.. omitted.Where(member => !written.Contains(member.Name) && !member.IsDefined(typeof(JsonIgnoreAttribute)))];
    }

    /// <summary>Native AOT may hide fields from reflection.</summary>
    public static bool SeesAllFields => RuntimeFeature.IsDynamicCodeSupported;

    public JsonTypeInfo Info { get; }

    public StringComparer Names { get; }

    /// <summary>By their names in JSON.</summary>
    public Dictionary<string, ShapeMember> Members { get; }

    public List<FieldInfo> Fields { get; } = [];

    /// <summary>Public state that the serializer does not write, although nobody asked for that.</summary>
    public MemberInfo[] Omitted { get; } = [];

    /// <summary>Whether a getter could return state that no other public member has.</summary>
    public bool HasPrivateState { get; }

    public bool IsCollection => Info.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary;

    public TypeShape? Element => Info.ElementType is { } type ? Find(type) : null;

    /// <summary>Whether the serializer may skip or reorder something in a value of this type.</summary>
    public bool NeedsRestoring => _needsRestoring ??= ReachesSkippedState([]);

    public static TypeShape Of(JsonTypeInfo info) => Known.GetValue(info, static info => new(info));

    public TypeShape? Find(Type type) => Info.Options.TryGetTypeInfo(type, out var info) ? Of(info) : null;

    /// <summary>The shape with which the serializer writes this value.</summary>
    public TypeShape For(object? value)
    {
        if (value?.GetType() is not { } type || type == Info.Type) return this;
        var isNullable = Info.Kind != JsonTypeInfoKind.None && Nullable.GetUnderlyingType(Info.Type) == type;
        return isNullable || Info.Type == typeof(object) || DerivedTypes().Contains(type) ? Find(type) ?? this : this;
    }

    private static bool IsOwnState(PropertyInfo property) =>
        property is { CanRead: true, CanWrite: true } && property.GetIndexParameters() is []
        && property.DeclaringType?.Namespace?.StartsWith("System", StringComparison.Ordinal) != true;

    private IEnumerable<Type> DerivedTypes() => Info.PolymorphismOptions?.DerivedTypes.Select(static derived => derived.DerivedType) ?? [];

    private bool ReachesSkippedState(HashSet<TypeShape> seen) => seen.Add(this)
        && (Collections.IsStack(Info.Type)
            || Members.Values.Any(member => member.CanBeRestored || member.Shape?.ReachesSkippedState(seen) == true)
            || DerivedTypes().Select(Find).Append(Element).Any(shape => shape?.ReachesSkippedState(seen) == true));
}
