using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers.Journals;

/// <summary>
/// A snapshot must give the state that a replay would. But a journaled grain's state need not be fit for storage, and its type changes
/// between releases. So these look at its fields, private ones too.
/// </summary>
internal static class StateFields
{
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Fields = new();

    /// <summary>Changes when a field is added, removed or renamed, in the type or in one that its fields are declared with.</summary>
    public static string ShapeOf(Type state)
    {
        var (seen, lines, unseen) = (new HashSet<Type>(), new List<string>(), new Stack<Type?>([state]));
        while (unseen.TryPop(out var type))
        {
            if (type is null || !seen.Add(type)) continue;
            var fields = IsOfPlatform(type) ? [] : FieldsOf(type);
            lines.AddRange(fields.Select(field => $"{type}.{field.Name}:{field.FieldType}"));
            foreach (var part in fields.Select(static field => field.FieldType).Concat(type.GenericTypeArguments)) unseen.Push(part);
            unseen.Push(type.GetElementType());
        }

        return KeyParts.Digest(string.Join('\n', lines.Order(StringComparer.Ordinal)));
    }

    /// <summary>The name of a field in which a copy differs; null if there is none.</summary>
    public static string? FindDifference(object original, object? copy)
    {
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var unseen = new Stack<(object? Left, object? Right, string Name)>([(original, copy, "the state")]);
        while (unseen.TryPop(out var pair))
        {
            var (left, right, name) = pair;
            if (ReferenceEquals(left, right)) continue;
            if (left?.GetType() is not { } type || type != right?.GetType()) return name;
            if (left is byte[] bytes ? !bytes.AsSpan().SequenceEqual((byte[])right) : IsPlain(type) && !left.Equals(right)) return name;
            if (left is byte[] || IsPlain(type) || (!type.IsValueType && !seen.Add(left))) continue;
            if (IsCollection(type) && !(type.IsValueType && left.Equals(right)))
            {
                var (items, others) = (((IEnumerable)left).Cast<object?>().ToList(), ((IEnumerable)right).Cast<object?>().ToList());
                if (items.Count != others.Count) return name;
                foreach (var (item, other) in items.Zip(others)) unseen.Push((item, other, name));
            }

            foreach (var field in FieldsOf(type))
                unseen.Push((field.GetValue(left), field.GetValue(right), IsOfPlatform(type) ? name : $"{type.Name}.{field.Name}"));
        }

        return null;
    }

    private static bool IsOfPlatform(Type type) => type.IsArray || $"{type.Namespace}." is var name
        && (name.StartsWith("System.", StringComparison.Ordinal) || name.StartsWith("Orleans.", StringComparison.Ordinal));

    /// <summary>Such as a number, a text, a time or a grain reference, whose own equality counts.</summary>
    private static bool IsPlain(Type type) => type.IsPrimitive || type.IsEnum || type == typeof(string)
        || type.IsAssignableTo(typeof(GrainReference)) || (IsOfPlatform(type) && !type.IsGenericType && !IsCollection(type));

    /// <summary>One of .NET's, or a type that derives from one. Its items count, since its own fields depend on its history.</summary>
    private static bool IsCollection(Type type) =>
        IsOfPlatform(type) ? type.IsAssignableTo(typeof(IEnumerable)) : type.BaseType is { } parent && IsCollection(parent);

    private static FieldInfo[] FieldsOf(Type type) => Fields.GetOrAdd(type, static each =>
        IsOfPlatform(each) && (IsCollection(each) || !each.IsGenericType) ? [] :
        [
            .. each.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly),
            .. each.BaseType is { } parent ? FieldsOf(parent) : [],
        ]);
}
