using System.Collections;
using System.Collections.Concurrent;
using System.Collections.ObjectModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace OrleansKv.Client.Json.Values;

/// <summary>Reads and refills collections whose element type is known only at run time.</summary>
internal static class Collections
{
    private static readonly Type[] Unordered =
        [typeof(HashSet<>), typeof(SortedSet<>), typeof(ImmutableHashSet<>), typeof(ImmutableSortedSet<>), typeof(ConcurrentBag<>)];

    /// <summary>Named one by one, so that trimming keeps them.</summary>
    private static readonly (MethodInfo Clear, MethodInfo Add)[] Methods =
    [
        (typeof(ICollection<>).GetMethod("Clear")!, typeof(ICollection<>).GetMethod("Add")!),
        (typeof(Queue<>).GetMethod("Clear")!, typeof(Queue<>).GetMethod("Enqueue")!),
        (typeof(Stack<>).GetMethod("Clear")!, typeof(Stack<>).GetMethod("Push")!),
        (typeof(ConcurrentQueue<>).GetMethod("Clear")!, typeof(ConcurrentQueue<>).GetMethod("Enqueue")!),
        (typeof(ConcurrentStack<>).GetMethod("Clear")!, typeof(ConcurrentStack<>).GetMethod("Push")!),
        (typeof(ConcurrentBag<>).GetMethod("Clear")!, typeof(ConcurrentBag<>).GetMethod("Add")!),
    ];

    private static readonly MethodInfo[] Wrapped =
    [
        typeof(ReadOnlyCollection<>).GetMethod("get_Items", BindingFlags.Instance | BindingFlags.NonPublic)!,
        typeof(ReadOnlyDictionary<,>).GetMethod("get_Dictionary", BindingFlags.Instance | BindingFlags.NonPublic)!,
    ];

    /// <summary>The collection behind a read-only wrapper, such as that of <c>AsReadOnly</c>. Any other object stays as it is.</summary>
    public static object? Unwrap(object? value)
    {
        if (value is not (IList { IsReadOnly: true } or IDictionary { IsReadOnly: true })) return value;
        foreach (var inner in Wrapped)
        {
            if (Bases(value.GetType()).FirstOrDefault(type => Is(type, inner.DeclaringType!)) is { } closed)
                return Close(closed, inner).Invoke(value, null);
        }
        return value;
    }

    public static bool IsStack(Type type) =>
        Bases(type).Any(static each => Is(each, typeof(Stack<>)) || Is(each, typeof(ConcurrentStack<>)));

    /// <summary>Whether its items may come in another order than they were added in.</summary>
    public static bool IsUnordered(object? value) =>
        value is not null && Bases(value.GetType()).Any(static type => Unordered.Any(definition => Is(type, definition)));

    /// <summary>The items, or a dictionary's values, in the order in which the serializer writes them.</summary>
    public static List<object?> ItemsOf(object? value) => value switch
    {
        IDictionary dictionary => [.. EntriesOf(dictionary).Select(static entry => entry.Value)],
        IEnumerable items => [.. items.Cast<object?>()],
        _ => [],
    };

    public static IEnumerable<DictionaryEntry> EntriesOf(IDictionary dictionary)
    {
        for (var entries = dictionary.GetEnumerator(); entries.MoveNext();) yield return entries.Entry;
    }

    /// <summary>Replaces the items of a collection. Returns false if it cannot be changed.</summary>
    public static bool TryRefill(object target, object source)
    {
        switch (target)
        {
            case IDictionary { IsReadOnly: false } dictionary when source is IDictionary entries:
                dictionary.Clear();
                foreach (var entry in EntriesOf(entries)) dictionary[entry.Key] = entry.Value;
                return true;
            case IList { IsReadOnly: false, IsFixedSize: false } list:
                list.Clear();
                foreach (var item in ItemsOf(source)) list.Add(item);
                return true;
            default:
                return target is not (IList or IDictionary) && TryRefill(target, ItemsOf(source));
        }
    }

    /// <summary>Afterwards the collection enumerates these items in this order, if it has one.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = TypeShape.Trimmed)]
    public static bool TryRefill(object target, List<object?> items)
    {
        var types = Bases(target.GetType()).Concat(target.GetType().GetInterfaces()).ToArray();
        foreach (var (clear, add) in Methods)
        {
            if (Array.Find(types, type => Is(type, clear.DeclaringType!)) is not { } closed) continue;
            try
            {
                Close(closed, clear).Invoke(target, null);
            }
            catch (TargetInvocationException failure) when (failure.InnerException is NotSupportedException)
            {
                return false;
            }
            var addOne = Close(closed, add);
            foreach (var item in IsStack(closed) ? Enumerable.Reverse(items) : items) addOne.Invoke(target, [item]);
            return true;
        }
        return false;
    }

    private static MethodInfo Close(Type type, MethodInfo method) => (MethodInfo)type.GetMemberWithSameMetadataDefinitionAs(method);

    private static bool Is(Type type, Type definition) => type.IsGenericType && type.GetGenericTypeDefinition() == definition;

    private static IEnumerable<Type> Bases(Type? type)
    {
        for (; type is not null; type = type.BaseType) yield return type;
    }
}
