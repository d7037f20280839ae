using System.Text;
using OrleansKv.Client.Http;
using OrleansKv.Client.Http.Documents;
using OrleansKv.Client.Json.Values;
using OrleansKv.DataTypes;

namespace OrleansKv.Client;

/// <summary>
/// What to do with a value that merges by itself, or with a field of a map. <see cref="IKvClient.UpdateAsync"/> takes it.
/// </summary>
public sealed class KvOperation
{
    private KvOperation(DataType type) => Type = type;

    /// <summary>The type of value that it is for; the other members are those of this type.</summary>
    public DataType Type { get; }

    /// <summary>What a counter rises by; below 0 it falls.</summary>
    public long Amount { get; private init; }

    /// <summary>What a register is to hold, as JSON.</summary>
    public string? Json { get; private init; }

    /// <summary>What to put into a set, after all that is to be removed was taken out.</summary>
    public ImmutableArray<string> Added { get; private init; } = [];

    /// <summary>What to take out of a set.</summary>
    public ImmutableArray<string> Removed { get; private init; } = [];

    /// <summary>What to do with fields of a map, by their names; null: remove the field.</summary>
    public ImmutableDictionary<string, KvOperation?> Fields { get; private init; } = ImmutableDictionary<string, KvOperation?>.Empty;

    /// <summary>Raises a counter.</summary>
    /// <param name="amount">By how much; below 0 it falls.</param>
    public static KvOperation Increment(long amount = 1) => new(DataType.Counter) { Amount = amount };

    /// <summary>Gives a register a text.</summary>
    /// <param name="text">The text.</param>
    public static KvOperation Assign(string text) => Assign(text, ClientJson.Default.String);

    /// <summary>Gives a register a value.</summary>
    /// <typeparam name="T">What it is.</typeparam>
    /// <param name="value">The value.</param>
    /// <param name="type">How it is written as JSON.</param>
    public static KvOperation Assign<T>(T value, JsonTypeInfo<T> type)
    {
        RoundTrip.WriteAny(value, type);
        // As the HTTP API writes it, so that a value has the same bytes whichever way it came.
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, OperationText.Options)) JsonSerializer.Serialize(json, value, type);
        return AssignJson(Encoding.UTF8.GetString(bytes.GetBuffer().AsSpan(0, (int)bytes.Length)));
    }

    /// <summary>Gives a register a value that is JSON already.</summary>
    /// <param name="json">The JSON.</param>
    public static KvOperation AssignJson(string json) => new(DataType.Register) { Json = json };

    /// <summary>Puts texts into a set.</summary>
    /// <param name="elements">The texts.</param>
    public static KvOperation Add(params IEnumerable<string> elements) => ChangeSet(elements, []);

    /// <inheritdoc cref="Add(IEnumerable{string})"/>
    /// <remarks>For C# 12, where only an array can be <c>params</c>.</remarks>
    public static KvOperation Add(params string[] elements) => ChangeSet(elements, []);

    /// <summary>Takes texts out of a set. What others add at the same moment stays.</summary>
    /// <param name="elements">The texts.</param>
    public static KvOperation Remove(params IEnumerable<string> elements) => ChangeSet([], elements);

    /// <inheritdoc cref="Remove(IEnumerable{string})"/>
    /// <remarks>For C# 12, where only an array can be <c>params</c>.</remarks>
    public static KvOperation Remove(params string[] elements) => ChangeSet([], elements);

    /// <summary>Takes texts out of a set, and then puts others into it.</summary>
    /// <param name="add">What to put in.</param>
    /// <param name="remove">What to take out.</param>
    public static KvOperation ChangeSet(IEnumerable<string> add, IEnumerable<string> remove) =>
        new(DataType.Set) { Added = [.. add], Removed = [.. remove] };

    /// <summary>Changes fields of a map.</summary>
    /// <param name="change">Says what to do with each.</param>
    public static KvOperation UpdateMap(Action<KvMapUpdate> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        var update = new KvMapUpdate();
        change(update);
        return new(DataType.Map) { Fields = update.Fields };
    }

    /// <summary>One operation that does what two on the same set do, one after the other.</summary>
    internal static KvOperation Join(KvOperation first, KvOperation second) =>
        ChangeSet(first.Added.Except(second.Removed).Union(second.Added), first.Removed.Union(second.Removed));

    /// <summary>This map update, in which some of the updated fields may change their type. Only the HTTP transport sends it.</summary>
    internal KvOperation Retyping(IEnumerable<string> fields) => new(DataType.Map) { Fields = Fields, Removed = [.. fields] };
}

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

    /// <inheritdoc cref="Add(string, IEnumerable{string})"/>
    /// <remarks>For C# 12, where only an array can be <c>params</c>.</remarks>
    public KvMapUpdate Add(string field, params string[] elements) => Update(field, KvOperation.Add(elements));

    /// <summary>Takes texts out of a set.</summary>
    /// <param name="field">The field.</param>
    /// <param name="elements">The texts.</param>
    public KvMapUpdate Remove(string field, params IEnumerable<string> elements) => Update(field, KvOperation.Remove(elements));

    /// <inheritdoc cref="Remove(string, IEnumerable{string})"/>
    /// <remarks>For C# 12, where only an array can be <c>params</c>.</remarks>
    public KvMapUpdate Remove(string field, params string[] elements) => Update(field, KvOperation.Remove(elements));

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
