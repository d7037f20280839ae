using System.Text;
using System.Text.Json;

namespace OrleansKv.Primitives.Crdts;

/// <summary>An operation on one cell.</summary>
/// <param name="Path">The cell's path.</param>
/// <param name="Operation">What to do.</param>
/// <param name="Digest">Of a removal, the digest of what is to go, where all replicas that were asked hold the same; else null.</param>
internal readonly record struct CellWrite(string Path, CellOperation Operation, uint? Digest = null);

/// <summary>
/// Takes a client's operation apart into operations on cells. What is wrong with it is refused before anything is written, with the place:
/// <c>update.tags.add[0]</c> is the first text that is to be added to the field "tags".
/// </summary>
/// <remarks><paramref name="maxJsonBytes"/>: the largest value of a register.</remarks>
internal sealed class OperationPlan(DataTypeOptions options, int maxJsonBytes, ulong id)
{
    /// <summary>No setting allows more maps in each other.</summary>
    private const int MostDepth = 32;

    public ulong Id => id;

    /// <inheritdoc cref="CellOperation.Fingerprint"/>
    public ushort Fingerprint { get; init; }

    public bool Adds => Refusal is null && Writes.Exists(static write => write.Operation.Adds);

    /// <summary>Operations on single cells.</summary>
    public List<CellWrite> Writes { get; } = [];

    /// <summary>What the paths of cells begin with that are all to be removed.</summary>
    public List<string> Removals { get; } = [];

    /// <summary>Why the operation is refused; null when it is not.</summary>
    public RequestError? Refusal { get; private set; }

    /// <summary>About how many bytes an operation writes.</summary>
    /// <param name="operation">The operation, which nobody has checked yet.</param>
    /// <param name="depth">So deep it is looked into: what is deeper is refused.</param>
    public static long BytesOf(DataOperation? operation, int depth = MostDepth)
    {
        if (operation is null || depth < 0) return 0;
        var bytes = (long)(operation.Json?.Length ?? 0);
        foreach (var text in OrNone(operation.Add)) bytes += text?.Length ?? 0;
        foreach (var field in OrNone(operation.Fields)) bytes += BytesOf(field?.Operation, depth - 1);
        return bytes;
    }

    /// <summary>Takes an operation on a whole value apart; false when it is refused.</summary>
    public bool TryAdd(DataOperation operation) => TryAdd(operation, "", "", depth: 1);

    private bool TryAdd(DataOperation operation, string path, string place, int depth)
    {
        switch (operation.Type)
        {
            case DataType.Counter:
                return TryWrite(
                    path + CellNames.LastPart(DataType.Counter), CellOperationKind.Increment, $"{place}.increment", operation.Amount);
            case DataType.Register:
                return TryAssign(operation.Json, path, $"{place}.assign");
            case DataType.Set:
                return TryChangeSet(operation, path, place);
            case DataType.Map:
                if (depth <= options.MaxDepth) return TryChangeMap(operation, path, place, depth);
                return Refuse(place, $"maps stand in each other {depth} deep; {options.MaxDepth} is the limit");
            default:
                return Refuse(place, "the type of the operation is not known");
        }
    }

    private bool TryChangeSet(DataOperation operation, string path, string place)
    {
        var (add, remove) = (OrNone(operation.Add), OrNone(operation.Remove));
        var added = new HashSet<string>(StringComparer.Ordinal);
        for (var i = 0; i < add.Length; i++)
            if (!TryChange(add[i], CellOperationKind.Put, $"{place}.add[{i}]")) return false;
        for (var i = 0; i < remove.Length; i++)
            if (!TryChange(remove[i], CellOperationKind.Remove, $"{place}.remove[{i}]")) return false;
        return true;

        bool TryChange(string element, CellOperationKind kind, string at) =>
            CheckName(element, path, at) && (!added.Add(element) || TryWrite(path + CellNames.LastPart(DataType.Set, element), kind, at));
    }

    private bool TryChangeMap(DataOperation operation, string path, string place, int depth)
    {
        var (fields, remove) = (OrNone(operation.Fields), OrNone(operation.Remove));
        var named = new HashSet<string>(StringComparer.Ordinal);
        var (removed, retyped) = (remove.ToHashSet(), new HashSet<string>());
        foreach (var field in fields)
        {
            if (!TryEnter(field?.Name, out var into, out var of)) return false;
            if (field!.Operation is null) return Refuse(of, "there is no operation");
            if (!TryAdd(field.Operation, into, of, depth + 1)) return false;
            if (!removed.Contains(field.Name)) continue;
            if (!HasRoom(of)) return false;
            retyped.Add(field.Name);
            Removals.AddRange(CellNames.PrefixesExcept(into, field.Operation.Type));
        }

        foreach (var name in remove)
        {
            if (retyped.Contains(name)) continue;
            if (!TryEnter(name, out var into, out var of) || !HasRoom(of)) return false;
            Removals.Add(into);
        }

        return true;

        bool TryEnter(string? name, out string into, out string of)
        {
            (into, of) = ($"{path}{CellNames.Field}{name}{CellNames.End}", $"{place}.update");
            if (name is null) return Refuse(of, "there is a field without a name");
            of = place + OperationPlace.OfField(name);
            return CheckName(name, path, of) && (named.Add(name) || Refuse(of, "the field is named twice"));
        }
    }

    private bool TryWrite(string path, CellOperationKind kind, string place, long amount = 0, ImmutableArray<byte> value = default)
    {
        if (!HasRoom(place)) return false;
        Writes.Add(new CellWrite(path, new CellOperation(kind, id, amount, value.IsDefault ? [] : value) { Fingerprint = Fingerprint }));
        return true;
    }

    private bool HasRoom(string place) => Writes.Count + Removals.Count < options.MaxOperations
        || Refuse(
            place,
            $"the request changes more than {options.MaxOperations} elements and fields, which is the limit; send the rest with another "
            + "one");

    /// <summary>Checks an element or the name of a field.</summary>
    private bool CheckName(string? name, string path, string place)
    {
        if (name is null) return Refuse(place, "there is no text");
        if (name.Contains(CellNames.End)) return Refuse(place, "the text has the character NUL, which cannot be stored here");
        try
        {
            var bytes = RequestRules.StrictUtf8.GetByteCount(name);
            if (bytes > options.MaxElementBytes)
                return Refuse(place, $"the text has {bytes} bytes as UTF-8; {options.MaxElementBytes} is the limit");
            // What the path has beside the names is counted too: a few bytes for each.
            var whole = RequestRules.StrictUtf8.GetByteCount(path) + bytes + 4;
            return whole <= CellNames.MaxPathBytes
                || Refuse(
                    place,
                    $"the text has {whole} bytes together with the names of the fields around it; {CellNames.MaxPathBytes} is the limit");
        }
        catch (EncoderFallbackException)
        {
            return Refuse(place, "the text is not valid Unicode");
        }
    }

    private bool TryAssign(string? json, string path, string place)
    {
        try
        {
            var bytes = RequestRules.StrictUtf8.GetBytes(json ?? "");
            if (bytes.Length > maxJsonBytes)
                return Refuse(place, $"the value has {bytes.Length} bytes; {maxJsonBytes} is the limit", KvErrorCode.ValueTooLarge);
            using var document = JsonDocument.Parse(bytes);
            return TryWrite(path + CellNames.LastPart(DataType.Register), CellOperationKind.Put, place, value: [.. bytes]);
        }
        catch (Exception exception) when (exception is JsonException or EncoderFallbackException)
        {
            return Refuse(place, "the value is not JSON");
        }
    }

    private bool Refuse(string place, string reason, KvErrorCode code = KvErrorCode.InvalidArgument)
    {
        Refusal ??= new RequestError(code, OperationPlace.Explain(place, $"{reason}."));
        return false;
    }

    private static ImmutableArray<T> OrNone<T>(ImmutableArray<T> items) => items.IsDefault ? [] : items;
}
