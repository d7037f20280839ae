using OrleansKv.Replicas;

namespace OrleansKv.Client.Json.Values;

/// <summary>A transaction's typed reads. A write of a key that was read is an update, and keeps the fields that its type lacks.</summary>
internal sealed class TransactionReads
{
    private readonly Lock _lock = new();
    private readonly List<(ObjectKey? Key, Type Type, Original Read)> _reads = [];

    public T? Read<T>(ObjectKey key, ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
    {
        var read = Original.Read(json, type);
        lock (_lock) _reads.Add((key, typeof(T), read));
        return (T?)read.Value;
    }

    /// <summary>The key was deleted or overwritten, so a later write no longer replaces what was read.</summary>
    public void Forget(ObjectKey key)
    {
        lock (_lock)
        {
            for (var i = 0; i < _reads.Count; i++)
                if (_reads[i].Key == key) _reads[i] = _reads[i] with { Key = null };
        }
    }

    public byte[] Write<T>(ObjectKey key, T value, JsonTypeInfo<T> type)
    {
        List<Original> all, own;
        lock (_lock)
        {
            all = _reads.ConvertAll(static entry => entry.Read);
            own = [.. _reads.Where(entry => entry.Key == key && entry.Type == typeof(T)).Select(static entry => entry.Read)];
        }
        // A value that moves to another key takes its fields along.
        var replaced = all.Find(read => ReferenceEquals(read.Value, value))
            ?? (own.Count > 1 ? Nearest(own, value, type) : own.FirstOrDefault());
        return UpdateWriter.Write(value, type, replaced is null ? [] : [replaced], all.FindAll(static read => read.IsComplete));
    }

    /// <summary>Of several reads of a key, the latest one that shares the most objects with the value.</summary>
    private static Original? Nearest<T>(List<Original> reads, T value, JsonTypeInfo<T> type)
    {
        var used = ValueNode.Of(value, type).Containers().Select(static node => node.Value).ToHashSet(ReferenceEqualityComparer.Instance);
        return Enumerable.Reverse(reads).MaxBy(read => read.Root.Containers().Count(node => used.Contains(node.Value)));
    }
}
