using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;

namespace OrleansKv.Client.Json.Values;

/// <summary>Copies, compares and makes up objects, to find out what a getter depends on.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2067", Justification = TypeShape.Trimmed)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = TypeShape.Trimmed)]
[SuppressMessage("Usage", "CA1816", Justification = "A copy or a sample owns nothing that its finalizer may release.")]
internal static class Probes
{
    private const int MaxDepth = 8;

    private static readonly MethodInfo Clone = typeof(object).GetMethod("MemberwiseClone", BindingFlags.Instance | BindingFlags.NonPublic)!;
    private static readonly DateTime Future = new(2999, 11, 29, 13, 14, 15, DateTimeKind.Utc);

    /// <summary>A shallow copy.</summary>
    public static object Copy(object value)
    {
        var copy = Clone.Invoke(value, null)!;
        GC.SuppressFinalize(copy);
        return copy;
    }

    public static object CopyWith(object value, FieldInfo field, object? content)
    {
        var copy = Copy(value);
        field.SetValue(copy, content);
        return copy;
    }

    /// <summary>Whether a field of this type holds data, and not a lock, a clock, a callback or another service.</summary>
    public static bool IsData(Type type) => type.IsValueType || typeof(IEnumerable).IsAssignableFrom(type)
        || type == typeof(StringBuilder) || type == typeof(Uri) || type == typeof(Version) || type == typeof(JsonNode)
        || (!type.IsInterface && !IsOfFramework(type) && !type.IsSubclassOf(typeof(Delegate))
            && (type.IsAbstract || type.BaseType != typeof(object) || FieldsOf(type).Length > 0));

    public static bool IsTime(Type type) =>
        (Nullable.GetUnderlyingType(type) ?? type) is var time
        && (time == typeof(DateTime) || time == typeof(DateTimeOffset) || time == typeof(DateOnly) || time == typeof(TimeOnly));

    /// <summary>Whether it is null, a default or an empty text or collection.</summary>
    public static bool IsEmpty(object? value) => value is null
        || (value is ValueType && value.Equals(Uninitialized(value.GetType())))
        || (value is IEnumerable items && !items.Cast<object?>().Any());

    /// <summary>Values for a field. Numbers stay moderate, because a getter may count up to one.</summary>
    public static object[] SamplesOf(Type type, int depth = 2)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsEnum) return [Enum.ToObject(type, 1), Enum.ToObject(type, 2), Enum.ToObject(type, 0), Enum.ToObject(type, -1)];
        if (type == typeof(Guid)) return [new Guid("11111111-1111-1111-1111-111111111111")];
        if (type == typeof(TimeSpan)) return [Future - DateTime.UnixEpoch];
        if (type == typeof(DateTimeOffset)) return [new DateTimeOffset(Future), DateTimeOffset.UnixEpoch];
        if (type == typeof(DateOnly)) return [DateOnly.FromDateTime(Future)];
        if (type == typeof(TimeOnly)) return [TimeOnly.FromDateTime(Future)];
        if (type == typeof(Uri)) return [new Uri("http://sample.invalid/sample")];
        if (type == typeof(Version)) return [new Version(1, 2, 3)];
        return Type.GetTypeCode(type) switch
        {
            TypeCode.Boolean => [true, false],
            TypeCode.String => ["Sample 1", ""],
            TypeCode.DateTime => [Future, DateTime.UnixEpoch],
            TypeCode.Char or TypeCode.Byte or TypeCode.SByte or TypeCode.Int16 or TypeCode.UInt16 => Numbers(1, 0, 101),
            TypeCode.UInt32 or TypeCode.UInt64 => Numbers(1, 0, 1_000_003),
            >= TypeCode.Int32 and <= TypeCode.Decimal => Numbers(1, 0, -1, 1_000_003),
            _ when depth == 0 || type.IsAbstract || type.IsArray || type.IsPointer => [],
            _ => IsOfFramework(type) && !typeof(ITuple).IsAssignableFrom(type) ? [] : [Filled(type, depth - 1)],
        };

        object[] Numbers(params int[] numbers) =>
            Array.ConvertAll(numbers, number => Convert.ChangeType(number, type, CultureInfo.InvariantCulture));
    }

    /// <summary>A type without visible fields counts as different.</summary>
    public static bool HasSameState(object? one, object? other, int depth = MaxDepth)
    {
        if (Equals(one, other)) return true;
        if (one is null or string || other is null || one.GetType() != other.GetType() || one.GetType().IsPrimitive || depth == 0)
            return false;
        if (one is IEnumerable left)
        {
            var (items, others) = (left.Cast<object?>().ToList(), ((IEnumerable)other).Cast<object?>().ToList());
            return items.Count == others.Count && items.Zip(others).All(pair => HasSameState(pair.First, pair.Second, depth - 1));
        }
        var fields = FieldsOf(one.GetType());
        return (fields.Length > 0 || TypeShape.SeesAllFields)
            && fields.All(field => HasSameState(field.GetValue(one), field.GetValue(other), depth - 1));
    }

    private static bool IsOfFramework(Type type) => type.Namespace?.Split('.')[0] is "System" or "Microsoft";

    private static FieldInfo[] FieldsOf(Type type) => type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic);

    private static object Uninitialized(Type type) => RuntimeHelpers.GetUninitializedObject(type);

    private static object Filled(Type type, int depth)
    {
        var sample = Uninitialized(type);
        GC.SuppressFinalize(sample);
        foreach (var field in FieldsOf(type))
            if (IsData(field.FieldType) && SamplesOf(field.FieldType, depth) is [var content, ..]) field.SetValue(sample, content);
        return sample;
    }
}
