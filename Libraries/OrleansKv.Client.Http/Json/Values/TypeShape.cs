using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace OrleansKv.Client.Json.Values;

/// <summary>What a type's JSON contract covers, and what it leaves out.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Trimmed)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = Trimmed)]
internal sealed class TypeShape
{
    public const string Trimmed = "A member that was trimmed is not restored, and a write that would lose its state is refused.";

    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConditionalWeakTable<JsonTypeInfo, TypeShape> Known = [];

    private bool? _needsRestoring;
    private ShapeMember[]? _order;

    private TypeShape(JsonTypeInfo info)
    {
        Info = info;
        Names = info.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        Members = new(Names);
        if (info.Kind == JsonTypeInfoKind.None) return;
        for (var type = info.Type; type is not null; type = type.BaseType)
        {
            Fields.AddRange(type.GetFields(Declared));
            Ignored.AddRange(type.GetProperties(Declared).Where(static property => property.CanRead && IsIgnored(property)));
        }
        foreach (var property in info.Properties)
        {
            if (!property.IsExtensionData && (property.Get is not null || property.Set is not null))
                Members.TryAdd(property.Name, new(this, property));
        }

        var written = Members.Values.Select(static member => member.Source?.Name).ToHashSet();
        var properties = info.Type.GetProperties(BindingFlags.Instance | BindingFlags.Public);
        var backing = properties.Concat(Ignored).Select(static property => property.Name).Concat(written).Select(ShapeMember.BackingName);
        var covered = backing.Concat(written).ToHashSet();
        Hidden = Fields.FindAll(field =>
            !field.IsPublic && !covered.Contains(field.Name) && !IsIgnored(field) && Probes.IsData(field.FieldType));
        HasPrivateState = !SeesAllFields || Fields.Any(field => !field.IsPublic && !covered.Contains(field.Name));

        var isObject = info.Kind == JsonTypeInfoKind.Object;
        IEnumerable<MemberInfo> omitted = isObject && info.Options.IncludeFields ? [] : Fields.Where(static field => field.IsPublic);
        // A collection is written as its items alone.
        if (!isObject) omitted = omitted.Concat(properties.Where(IsOwnState));
        Omitted = [.. omitted.Where(member => !written.Contains(member.Name) && !member.IsDefined(typeof(JsonIgnoreAttribute)))];
    }

    /// <summary>Native AOT may hide fields from reflection. Until such a project is published, it runs with a JIT and sees them.</summary>
    public static bool SeesAllFields { get; } = RuntimeFeature.IsDynamicCodeSupported || JitInfo.GetCompiledMethodCount() > 0;

    public JsonTypeInfo Info { get; }

    public StringComparer Names { get; }

    /// <summary>By their names in JSON.</summary>
    public Dictionary<string, ShapeMember> Members { get; }

    public List<FieldInfo> Fields { get; } = [];

    /// <summary>The private fields with data that are neither written, nor ignored, nor those of auto-properties that are.</summary>
    public List<FieldInfo> Hidden { get; } = [];

    /// <summary>The properties with <c>[JsonIgnore]</c>.</summary>
    public List<PropertyInfo> Ignored { get; } = [];

    /// <summary>Getters without a field come last, and of them the collections first, because the others may depend on them.</summary>
    public ShapeMember[] InRestoringOrder => _order ??=
    [
        .. Members.Values.OrderBy(static member => !member.IsRead && member.Assign is null)
            .ThenBy(static member => member.Shape is not { IsCollection: true }),
    ];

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

    /// <summary>An instance that has no stored data, or null if the type needs some.</summary>
    public object? TryCreate() => Info.CreateObject?.Invoke() ?? TryRead(JsonElement.Parse("{}"));

    /// <summary>Null if the serializer or the type's own code refuses the JSON.</summary>
    public object? TryRead(JsonElement json)
    {
        try
        {
            return json.Deserialize(Info);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null;
        }
    }

    private static bool IsIgnored(MemberInfo member) =>
        member.GetCustomAttribute<JsonIgnoreAttribute>() is { Condition: JsonIgnoreCondition.Always };

    private static bool IsOwnState(PropertyInfo property) =>
        property is { CanRead: true, CanWrite: true } && property.GetIndexParameters() is []
        && property.DeclaringType?.Namespace?.StartsWith("System", StringComparison.Ordinal) != true;

    private IEnumerable<Type> DerivedTypes() => Info.PolymorphismOptions?.DerivedTypes.Select(static derived => derived.DerivedType) ?? [];

    private bool ReachesSkippedState(HashSet<TypeShape> seen) => seen.Add(this)
        && (Collections.IsStack(Info.Type)
            || (Info.Kind == JsonTypeInfoKind.Object && Omitted.Length > 0)
            || Members.Values.Any(member => member.CanBeRestored || member.MayShowHiddenState)
            || Members.Values.Any(member => member.Shape?.ReachesSkippedState(seen) == true)
            || DerivedTypes().Select(Find).Append(Element).Any(shape => shape?.ReachesSkippedState(seen) == true));
}
