using System.Collections.Immutable;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.DataTypes;

namespace OrleansKv.Client;

/// <summary>
/// Says what to do with fields of a map: <c>map => map.Increment("visits").Add("tags", "new")</c>. A field that is not there is made. Each
/// is named once; only of a set texts may be both added and removed.
/// </summary>
public sealed class KvMapUpdate
{
    internal KvMapUpdate()
    {
    }

    internal ImmutableDictionary<string, KvOperation?> Fields { get; private set; } =
        ImmutableDictionary.Create<string, KvOperation?>(StringComparer.Ordinal);

    /// <summary>Raises a counter.</summary>
    /// <param name="field">The field.</param>
    /// <param name="amount">By how much; below 0 it falls.</param>
    public KvMapUpdate Increment(string field, long amount = 1) => Update(field, KvOperation.Increment(amount));

    /// <summary>Gives a register a text.</summary>
    /// <param name="field">The field.</param>
    /// <param name="text">The text.</param>
    public KvMapUpdate Assign(string field, string text) => Update(field, KvOperation.Assign(text));

    /// <summary>Gives a register a value.</summary>
    /// <typeparam name="T">What it is.</typeparam>
    /// <param name="field">The field.</param>
    /// <param name="value">The value.</param>
    /// <param name="type">How it is written as JSON.</param>
    public KvMapUpdate Assign<T>(string field, T value, JsonTypeInfo<T> type) => Update(field, KvOperation.Assign(value, type));

    /// <summary>Puts texts into a set.</summary>
    /// <param name="field">The field.</param>
    /// <param name="elements">The texts.</param>
    public KvMapUpdate Add(string field, params IEnumerable<string> elements) => Update(field, KvOperation.Add(elements));

    /// <summary>Takes texts out of a set.</summary>
    /// <param name="field">The field.</param>
    /// <param name="elements">The texts.</param>
    public KvMapUpdate Remove(string field, params IEnumerable<string> elements) => Update(field, KvOperation.Remove(elements));

    /// <summary>Changes fields of a map within the map.</summary>
    /// <param name="field">The field.</param>
    /// <param name="change">Says what to do with each of its fields.</param>
    public KvMapUpdate UpdateMap(string field, Action<KvMapUpdate> change) => Update(field, KvOperation.UpdateMap(change));

    /// <summary>Removes a field with all that is in it. What others write to it at the same moment stays.</summary>
    /// <param name="field">The field.</param>
    public KvMapUpdate RemoveField(string field) => With(field, null);

    /// <summary>Carries out any operation on a field.</summary>
    /// <param name="field">The field.</param>
    /// <param name="operation">What to do.</param>
    public KvMapUpdate Update(string field, KvOperation operation)
    {
        ArgumentNullException.ThrowIfNull(operation);
        return With(field, operation);
    }

    private KvMapUpdate With(string field, KvOperation? operation)
    {
        ArgumentNullException.ThrowIfNull(field);
        if (Fields.TryGetValue(field, out var known))
        {
            operation = (known, operation) is ({ Type: DataType.Set }, { Type: DataType.Set })
                ? KvOperation.Join(known, operation)
                : throw new ArgumentException($"The field '{field}' is named twice.", nameof(field));
        }
        Fields = Fields.SetItem(field, operation);
        return this;
    }
}
