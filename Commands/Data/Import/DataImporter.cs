using OrleansKv.Client;
using OrleansKv.Client.Api.DataTypes;
using OrleansKv.Client.Http;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Commands.Data.Objects;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Primitives.Crdts;
using CoordinationOptions = OrleansKv.Coordination.CoordinationOptions;

namespace OrleansKv.Commands.Data.Import;

/// <summary>
/// Brings values that merge by themselves into a cluster. It writes the file's value over the stored one, and only then
/// removes what the file does not have. So no failure leaves a key without a value. Only a value with another expiry is deleted
/// and written again, because an expiry cannot be changed.
/// </summary>
/// <param name="client">The cluster.</param>
/// <param name="keepsExisting">Whether a key that has another value stays as it is.</param>
/// <param name="time">Decides what has expired.</param>
internal sealed class DataImporter(IKvClient client, bool keepsExisting, ClusterTime time)
{
    private static readonly DataTypeOptions DefaultLimits = new();
    private static readonly int DefaultValueBytes = new CoordinationOptions().MaxValueBytes;

    /// <summary>Imports a value.</summary>
    /// <exception cref="KvException">The operation is none, or the cluster refused it, or did not take it for minutes.</exception>
    public async Task<ImportOutcome> ImportAsync(string bucket, string key, EntryValue value, CancellationToken cancellationToken)
    {
        if (!OperationReader.TryRead(value.Bytes, out var operation, out var problem))
            throw new KvException(KvCodes.InvalidArgument, problem);
        var wanted = ValueOf(operation)
            ?? throw new KvException(KvCodes.InvalidArgument, "The operation makes no value, and an import does not delete keys.");
        if (value.Expires <= time.Now) return ImportOutcome.Expired;
        var (read, expires) = (await ReadAsync(), value.Expires);
        // Where neither the file nor the bucket gives an expiry, a value is to live for ever.
        if (expires is null && read.Siblings is [{ ExpiresAt: not null }] && (await BucketAsync()).Ttl is null) expires = EntryValue.Never;
        var hasOtherExpiry = read.Siblings is [var held] && expires is { } end && !KeyImporter.HasExpiry(held, end);
        if (read.IsFound)
        {
            if (!hasOtherExpiry && read.Siblings is [var only] && only.Bytes.Span.SequenceEqual(DataText.ValueOf(wanted)))
                return ImportOutcome.Unchanged;
            if (keepsExisting) return ImportOutcome.Kept;
            var properties = await BucketAsync();
            // The difference to a value without expiry must not expire by the bucket's ttl.
            if (properties.Ttl is not null && read.Siblings is [{ ExpiresAt: null }]) expires ??= EntryValue.Never;
            if (properties.Type != operation.Type)
                throw new KvException(
                    KvCodes.InvalidArgument, $"The bucket has {NameOf(properties.Type)}, and the file has {NameOf(operation.Type)}.");
        }

        // A node finds this out only while it writes the other fields.
        if (HasHugeCounter(wanted)) throw new KvException(KvCodes.InvalidArgument, "A counter is outside the limits of -2^53 and 2^53.");
        var (stored, isBegun) = (JsonOf(read), false);
        try
        {
            await SendAsync(DataChanges.Writes(wanted, stored));
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.PartlyDone || (isBegun && refusal.Status is 400 or 409 or 413))
        {
            await SendAsync(DataChanges.Undo(wanted, stored));
            throw new KvException(
                refusal.Code, $"{refusal.Message} The import removed the elements and fields that it had added.", refusal);
        }

        if (!read.IsFound) return ImportOutcome.Written;
        if (hasOtherExpiry)
        {
            // Only now: the cluster has shown that it takes this value and its ttl.
            await Patience.TryAsync(() => client.DeleteAsync(bucket, key, null, cancellationToken), cancellationToken);
            await SendAsync(DataChanges.Writes(wanted, default));
            return ImportOutcome.Written;
        }

        try
        {
            await SendAsync(DataChanges.Removals(wanted, stored));
        }
        catch (KvException refusal) when (wanted.Type == DataType.Map && refusal.Status is 400 or 413)
        {
            // A register's JSON looks like a set or a map, but its texts may be too long to name. The writes have replaced it by now.
            await SendAsync(DataChanges.Removals(wanted, JsonOf(await ReadAsync())));
        }

        if (wanted.Type == DataType.Map) await SendAsync(DataChanges.Corrections(wanted, JsonOf(await ReadAsync())));
        return ImportOutcome.Written;

        Task<KvGetResult> ReadAsync() => Patience.TryAsync(() => client.GetAsync(bucket, key, null, cancellationToken), cancellationToken);

        Task<BucketProperties> BucketAsync() =>
            Patience.TryAsync(() => client.GetBucketAsync(bucket, cancellationToken), cancellationToken);

        async Task SendAsync(DataOperation? change)
        {
            if (change is null) return;
            // Pieces that the cluster will probably refuse go first, while nothing has changed.
            foreach (var piece in OperationPieces.Of(change).OrderBy(IsWithinDefaultLimits).Select(OperationCommands.Of))
            {
                // All tries have one id, so that the piece counts once. A piece only adds, so its cells recognize a retry by themselves.
                var ttl = KeyImporter.TtlOf(expires, time);
                var options = new KvUpdateOptions { Id = Guid.NewGuid().ToString("N"), IsKeyNew = true, Ttl = ttl };
                await Patience.TryAsync(() => client.UpdateAsync(bucket, key, piece, options, cancellationToken), cancellationToken);
                isBegun = true;
            }
        }
    }

    /// <summary>What an operation makes where there is nothing; null: no value.</summary>
    internal static DataValue? ValueOf(DataOperation operation)
    {
        switch (operation.Type)
        {
            case DataType.Counter:
                return DataValue.Counter(operation.Amount);
            case DataType.Register:
                return DataValue.Register(operation.Json!);
            case DataType.Set:
                return operation.Add.IsEmpty ? null : DataValue.Set([.. operation.Add.Distinct().Order(StringComparer.Ordinal)]);
            default:
                var fields = ImmutableArray.CreateBuilder<DataField>();
                foreach (var field in operation.Fields.OrderBy(static field => field.Name, StringComparer.Ordinal))
                    if (ValueOf(field.Operation) is { } value) fields.Add(new DataField(field.Name, value));
                return fields.Count == 0 ? null : DataValue.Map(fields.DrainToImmutable());
        }
    }

    private static bool HasHugeCounter(DataValue value) => value.Type == DataType.Map
        ? value.Fields.Any(static field => HasHugeCounter(field.Value))
        : Int128.Abs(value.Number) > CounterCell.MaxNumber;

    private static string NameOf(DataType? type) => type is { } known ? $"values of the type '{EnumText.Of(known)}'" : "no type";

    /// <summary>The front door limits the whole body, and the node its parts.</summary>
    private static bool IsWithinDefaultLimits(DataOperation piece) => new OperationPlan(DefaultLimits, DefaultValueBytes, 0).TryAdd(piece)
        && OperationText.Write(OperationCommands.Of(piece)).Length <= DefaultValueBytes;

    /// <summary>A register may have 64 levels, inside 32 maps.</summary>
    private static JsonElement JsonOf(KvGetResult read) =>
        read.IsFound ? JsonElement.Parse(read.Value!.Bytes.Span, new JsonDocumentOptions { MaxDepth = 96 }) : default;
}

/// <summary>
/// Works out the operations that turn a stored value into the one of a file. The stored value is plain JSON, which does not tell the types
/// of a map's fields: a number may be a counter or a register. An undefined element stands for no value.
/// </summary>
internal static class DataChanges
{
    /// <summary>Writes all that is wanted. A field that may have another type is retyped.</summary>
    public static DataOperation Writes(DataValue wanted, JsonElement stored)
    {
        if (wanted.Type == DataType.Counter) return DataOperation.Increment(unchecked(wanted.Number - NumberOf(stored)));
        if (wanted.Type == DataType.Register) return DataOperation.Assign(wanted.Json!);
        if (wanted.Type == DataType.Set) return DataOperation.ChangeSet(wanted.Elements, []);
        var old = FieldsOf(stored);
        var retyped = wanted.Fields.Where(field => old.TryGetValue(field.Name, out var value)
            && (field.Value.Type != DataType.Register
                || value.ValueKind is JsonValueKind.Number or JsonValueKind.Array or JsonValueKind.Object));
        return DataOperation.ChangeMap(
            [.. wanted.Fields.Select(field => new FieldOperation(field.Name, FieldWrites(field.Value, old.GetValueOrDefault(field.Name))))],
            [.. retyped.Select(static field => field.Name)]);
    }

    /// <summary>Removes the stored elements and fields that are not wanted. Null: nothing to do.</summary>
    public static DataOperation? Removals(DataValue wanted, JsonElement stored)
    {
        if (wanted.Type is DataType.Counter or DataType.Register) return null;
        if (wanted.Type == DataType.Set) return DataOperation.ChangeSet([], [.. ElementsOf(stored).Except(wanted.Elements)]);
        var old = FieldsOf(stored);
        return DataOperation.ChangeMap(Within(wanted, old, Removals), [.. old.Keys.Except(NamesOf(wanted))]);
    }

    /// <summary>After the writes, corrects counters that took the place of a register. Null: nothing to do.</summary>
    public static DataOperation? Corrections(DataValue wanted, JsonElement written) => wanted.Type switch
    {
        DataType.Counter when wanted.Number != NumberOf(written) => Writes(wanted, written),
        DataType.Map => DataOperation.ChangeMap(Within(wanted, FieldsOf(written), Corrections), []),
        _ => null,
    };

    /// <summary>Removes the elements and fields that the writes add. Null: nothing to do.</summary>
    public static DataOperation? Undo(DataValue wanted, JsonElement stored)
    {
        if (wanted.Type == DataType.Set && stored.ValueKind is JsonValueKind.Array or JsonValueKind.Undefined)
            return DataOperation.ChangeSet([], [.. wanted.Elements.Except(ElementsOf(stored))]);
        if (wanted.Type != DataType.Map || stored.ValueKind is not (JsonValueKind.Object or JsonValueKind.Undefined)) return null;
        var old = FieldsOf(stored);
        return DataOperation.ChangeMap(Within(wanted, old, Undo), [.. NamesOf(wanted).Except(old.Keys)]);
    }

    /// <summary>If the stored number is a register, the new counter could not hold a huge difference. The corrections add it.</summary>
    private static DataOperation FieldWrites(DataValue wanted, JsonElement stored) =>
        Writes(wanted, stored) is var writes && Int128.Abs(writes.Amount) > CounterCell.MaxNumber ? DataOperation.Increment(0) : writes;

    private static ImmutableArray<FieldOperation> Within(
        DataValue map, Dictionary<string, JsonElement> old, Func<DataValue, JsonElement, DataOperation?> change)
    {
        var fields = ImmutableArray.CreateBuilder<FieldOperation>();
        foreach (var field in map.Fields)
            if (old.TryGetValue(field.Name, out var value) && change(field.Value, value) is { } inner) fields.Add(new(field.Name, inner));
        return fields.DrainToImmutable();
    }

    private static IEnumerable<string> NamesOf(DataValue map) => map.Fields.Select(static field => field.Name);

    private static long NumberOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out var number) ? number : 0;

    private static IEnumerable<string> ElementsOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.Array ? value.EnumerateArray().Select(static element => element.ToString()) : [];

    private static Dictionary<string, JsonElement> FieldsOf(JsonElement value) => value.ValueKind != JsonValueKind.Object ? []
        : value.EnumerateObject().DistinctBy(static field => field.Name)
            .ToDictionary(static field => field.Name, static field => field.Value);
}

/// <summary>
/// Cuts the operation that makes a large value into such as a cluster takes at once: each has up to 1,000 changes, and about a megabyte.
/// </summary>
internal static class OperationPieces
{
    private const int MostSize = 1_000_000;
    private const int SizeOfChange = 1_000;

    /// <summary>A node looks for the cells of removed fields one field after the other, which takes longer than writes.</summary>
    private const int SizeOfRemoval = 10 * SizeOfChange;

    /// <summary>A large set leaves room for the maps around it.</summary>
    private const int MostSetSize = 800_000;

    /// <summary>The most bytes that a character takes in JSON.</summary>
    private const int SizeOfCharacter = 6;

    /// <summary>The pieces, in any order.</summary>
    public static IEnumerable<DataOperation> Of(DataOperation operation) => Cut(operation).Select(static piece => piece.Operation);

    private static IEnumerable<(DataOperation Operation, int Size)> Cut(DataOperation operation) => operation.Type switch
    {
        DataType.Set => CutSet(operation.Add, static some => DataOperation.ChangeSet(some, []))
            .Concat(CutSet(operation.Remove, static some => DataOperation.ChangeSet([], some))),
        DataType.Map => CutMap(operation),
        _ => [(operation, SizeOf(operation.Json))],
    };

    private static IEnumerable<(DataOperation Operation, int Size)> CutSet(
        ImmutableArray<string> elements, Func<ImmutableArray<string>, DataOperation> change)
    {
        for (var (from, to) = (0, 0); from < elements.Length; from = to)
        {
            var size = 0;
            while (to < elements.Length && (to == from || size + SizeOf(elements[to]) <= MostSetSize)) size += SizeOf(elements[to++]);
            yield return (change(elements[from..to]), size);
        }
    }

    private static IEnumerable<(DataOperation Operation, int Size)> CutMap(DataOperation map)
    {
        var removed = map.Remove.ToHashSet();
        var (piece, size) = (ImmutableArray.CreateBuilder<FieldOperation>(), 0);
        foreach (var field in map.Fields)
        {
            foreach (var (part, length) in Cut(field.Operation))
            {
                var added = length + SizeOf(field.Name) + (removed.Contains(field.Name) ? SizeOfRemoval : 0);
                // A field is named once in an operation.
                if (piece.Count > 0 && (size + added > MostSize || piece[^1].Name == field.Name))
                {
                    yield return (Drain(), size);
                    size = 0;
                }

                piece.Add(new FieldOperation(field.Name, part));
                size += added;
            }
        }

        if (piece.Count > 0) yield return (Drain(), size);
        foreach (var names in map.Remove.Except(map.Fields.Select(static field => field.Name)).Chunk(MostSetSize / SizeOfRemoval))
            yield return (DataOperation.ChangeMap([], [.. names]), names.Length * SizeOfRemoval);

        DataOperation Drain()
        {
            var fields = piece.DrainToImmutable();
            return DataOperation.ChangeMap(fields, [.. fields.Select(static field => field.Name).Where(removed.Contains)]);
        }
    }

    private static int SizeOf(string? text) => (int)Math.Min(MostSize, SizeOfChange + ((long)SizeOfCharacter * (text?.Length ?? 0)));
}
