using System.Reflection;
using System.Runtime.CompilerServices;

namespace OrleansKv.Client.Json.Values;

/// <summary>Reads a value back before it is stored, and refuses it if a read would return something else.</summary>
internal static class RoundTrip
{
    private const string Differs = "comes back different. Give it a setter or a constructor parameter, or mark it [JsonIgnore]";

    /// <summary>Serializes a value that is meant to be read as the same type.</summary>
    public static byte[] Write<T>(T value, JsonTypeInfo<T> type)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(value, type);
        Check(value, json, json, type);
        return json;
    }

    /// <summary>Also allows a type that is only ever written. Reading that throws, so it loses nothing unseen.</summary>
    public static byte[] WriteAny<T>(T value, JsonTypeInfo<T> type)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(value, type);
        if (TryRead(json, type, out var read, out var lost) is null) Compare(value, json, read, lost, type);
        return json;
    }

    /// <summary>Throws unless a read of <paramref name="stored"/> gives the value, whose own JSON is <paramref name="json"/>.</summary>
    public static void Check<T>(T value, byte[] json, byte[] stored, JsonTypeInfo<T> type)
    {
        if (TryRead(stored, type, out var read, out var lost) is { } failure)
            throw Refusal<T>("$", $"cannot be deserialized: {failure.Message.TrimEnd('.')}", failure);
        Compare(value, json, read, lost, type);
    }

    private static Exception? TryRead<T>(byte[] json, JsonTypeInfo<T> type, out T? read, out string? lost)
    {
        try
        {
            read = ValueReader.Read(json, type, out lost);
            return null;
        }
        catch (Exception failure) when (failure is NotSupportedException or InvalidOperationException or JsonException)
        {
            (read, lost) = (default, null);
            return failure;
        }
    }

    private static void Compare<T>(T value, byte[] json, T? read, string? lost, JsonTypeInfo<T> type)
    {
        var (written, back) = (ValueNode.Of(value, json, type), ValueNode.Of(read!, type));
        // What differs between two writes of the same object depends on the time, and is no state.
        if (FindLoss(written, back, written) is not null && FindLoss(written, back, ValueNode.Of(value, type)) is var (path, reason))
            throw Refusal<T>(path, reason, null);
        // Every read of it would throw.
        if (lost is not null) throw Refusal<T>(lost, Differs, null);
    }

    private static InvalidOperationException Refusal<T>(string path, string reason, Exception? inner) =>
        new($"Nothing was stored, because this {typeof(T).Name} would not survive a read: {path} {reason}.", inner);

    private static (string Path, string Reason)? FindLoss(ValueNode written, ValueNode? back, ValueNode? again)
    {
        if (written is { Member.IsComputed: true, IsView: true }) return null;
        var isContainer = written.IsObject || written.IsArray;
        if (!ReferenceEquals(written, again) && (!isContainer || written.Member is { IsRead: false }) && again?.Text != written.Text)
            return null;
        if (back is null || back.Json.ValueKind != written.Json.ValueKind) return (written.Path, Differs);
        if (!isContainer) return JsonElement.DeepEquals(written.Json, back.Json) ? null : (written.Path, Differs);
        if (written is { IsMadeByGetter: true, IsView: true } && written.Text == back.Text) return null;
        if (FindOmission(written, back) is { } omission) return omission;

        if (written.IsArray)
        {
            if (written.Children.Count != back.Children.Count) return (written.Path, Differs);
            var places = Enumerable.Range(0, written.Children.Count);
            var pairs = Collections.IsUnordered(back.Value)
                ? places.OrderBy(i => written.Children[i].Text, StringComparer.Ordinal)
                    .Zip(back.Children.OrderBy(static child => child.Text, StringComparer.Ordinal))
                : places.Zip(back.Children);
            foreach (var (i, other) in pairs)
                if (FindLoss(written.Children[i], other, again?.Children.ElementAtOrDefault(i)) is { } loss) return loss;
            return null;
        }

        foreach (var child in written.Children)
        {
            var other = back.Child(child.Name!);
            if (FindLoss(child, other, again?.Child(child.Name!)) is not { } loss) continue;
            if ((child.Text == other?.Text && !child.IsView) || !IsComputed(child.Member, written, back)) return loss;
        }
        // A null or a default that was left out, and that an initializer replaces.
        var added = back.Children.Find(child =>
            written.Child(child.Name!) is null && child.Member is not { IsComputed: true } && !IsComputed(child.Member, written, back));
        return added is null ? null : (added.Path, "is not written, and comes back with another value");
    }

    /// <summary>Whether a getter differs only because of members that are stored or ignored, a cache or a service.</summary>
    private static bool IsComputed(ShapeMember? member, ValueNode written, ValueNode back) =>
        TypeShape.SeesAllFields && member is { IsRead: false, Assign: null, Source: not null }
        && written.Value is { } value && back.Value is { } read && value.GetType() == read.GetType()
        && !new HiddenState(member.Owner, member, read).Lacks(value);

    /// <summary>Finds state that never reached the JSON.</summary>
    private static (string Path, string Reason)? FindOmission(ValueNode written, ValueNode back)
    {
        const string Fields = "is not written. Set IncludeFields in the serializer's options, or mark it [JsonInclude] or [JsonIgnore]";
        if (written is not { Value: { } value, Shape: { Info.Kind: not JsonTypeInfoKind.None } shape }) return null;
        if (value is ITuple { Length: > 0 } && shape.Members.Count == 0) return ($"{written.Path}.Item1", Fields);
        var isSameType = back.Value?.GetType() == value.GetType();
        // A member of the type object comes back as JSON, with all its data.
        if (!isSameType && !shape.IsCollection && back.Shape?.Info.Kind == JsonTypeInfoKind.Object)
        {
            return (written.Path, $"is a {value.GetType().Name}, and comes back as a {back.Value?.GetType().Name}. "
                + "Name it with [JsonDerivedType] on its base type");
        }
        foreach (var member in shape.Omitted)
        {
            if (!isSameType || !Probes.HasSameState(ValueOf(member, value), ValueOf(member, back.Value!)))
                return ($"{written.Path}.{member.Name}", shape.IsCollection ? "is not written, because its type is a collection" : Fields);
        }
        return null;
    }

    private static object? ValueOf(MemberInfo member, object owner) =>
        member is FieldInfo field ? field.GetValue(owner) : ((PropertyInfo)member).GetValue(owner);
}
