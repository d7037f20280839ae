using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using OrleansKv.DataTypes;

namespace OrleansKv.Client.Api.DataTypes;

/// <summary>
/// Reads an operation on a value that merges by itself, as docs/develop/data-types.md has them. What is not known is refused. Each problem
/// is a sentence for the client with the place in front, such as <c>update.tags.add[2]</c>.
/// </summary>
internal sealed class OperationReader
{
    private static readonly string Least = long.MinValue.ToString(CultureInfo.InvariantCulture);
    private static readonly string Most = long.MaxValue.ToString(CultureInfo.InvariantCulture);

    /// <summary>The fields of the maps around the operation that is being read.</summary>
    private readonly Stack<string> _path = new();

    public static DataOperation Read(ReadOnlyMemory<byte> json) => new OperationReader().Read(JsonInput.Parse(json));

    /// <summary>Reads a document, or says what is wrong with it.</summary>
    public static bool TryRead(
        ReadOnlyMemory<byte> json, [NotNullWhen(true)] out DataOperation? operation, [NotNullWhen(false)] out string? problem) =>
        JsonInput.Try(() => Read(json), out operation, out problem);

    private DataOperation Read(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object) throw Bad("", "an operation must be an object, such as {\"increment\": 1}.");
        if (json.GetPropertyCount() == 2 && json.TryGetProperty("update", out var update) && json.TryGetProperty("retype", out var retype))
            return Retype(update, retype);
        foreach (var member in json.EnumerateObject())
            if (member.Name is not ("increment" or "assign" or "add" or "remove" or "update"))
                throw Bad("", $"'{OperationPlace.Short(member.Name)}' is not known; known are: increment, assign, add, remove, update.");

        var (isAdd, isRemove) = (json.TryGetProperty("add", out var add), json.TryGetProperty("remove", out var remove));
        var wanted = isAdd && isRemove ? 2 : 1;
        if (json.GetPropertyCount() != wanted)
            throw Bad("", "an operation has one of increment, assign and update, or add and remove, each once.");
        if (isAdd || isRemove)
            return DataOperation.ChangeSet(isAdd ? Texts(".add", add) : [], isRemove ? Texts(".remove", remove) : []);

        var only = json.EnumerateObject().Single();
        return only.Name switch
        {
            "increment" => Increment(only.Value),
            "assign" => Assign(only.Value),
            _ => Fields(only.Value),
        };
    }

    private DataOperation Increment(JsonElement amount) => JsonInput.TryReadWhole(amount, out long number)
        ? DataOperation.Increment(number)
        : throw Bad(".increment", $"a whole number is expected, from {Least} to {Most}.");

    private DataOperation Assign(JsonElement value)
    {
        if (JsonInput.FindTwice(value, StringComparer.Ordinal) is { } twice)
            throw Bad(".assign", $"the value has the field '{OperationPlace.Short(twice)}' twice.");
        // Written anew: as it came it may have comments.
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text, JsonText.Options)) value.WriteTo(json);
        return DataOperation.Assign(Encoding.UTF8.GetString(text.WrittenSpan));
    }

    private ImmutableArray<string> Texts(string place, JsonElement list) => list.ValueKind == JsonValueKind.Array
        ? [.. list.EnumerateArray().Select((text, index) =>
            JsonInput.TextOf(text) ?? throw Bad($"{place}[{index}]", "a text is expected, in quotation marks."))]
        : throw Bad(place, "a list of texts is expected, such as [\"a\", \"b\"].");

    private DataOperation Fields(JsonElement map)
    {
        if (map.ValueKind != JsonValueKind.Object) throw Bad(".update", "an object with the map's fields is expected.");
        var names = new HashSet<string>(StringComparer.Ordinal);
        var (fields, removed) = (ImmutableArray.CreateBuilder<FieldOperation>(), ImmutableArray.CreateBuilder<string>());
        foreach (var field in map.EnumerateObject())
        {
            _path.Push(field.Name);
            if (!names.Add(field.Name)) throw Bad("", "the field is given twice.");
            if (field.Value.ValueKind == JsonValueKind.Null) removed.Add(field.Name);
            else fields.Add(new FieldOperation(field.Name, Read(field.Value)));
            _path.Pop();
        }
        return names.Count > 0
            ? DataOperation.ChangeMap(fields.DrainToImmutable(), removed.DrainToImmutable())
            : throw Bad(".update", "no field is named.");
    }

    private DataOperation Retype(JsonElement update, JsonElement retype)
    {
        var (map, names) = (Fields(update), Texts(".retype", retype));
        return names.Except(map.Fields.Select(static field => field.Name)).FirstOrDefault() is { } other
            ? throw Bad(".retype", $"'update' has no operation for the field '{OperationPlace.Short(other)}'.")
            : map with { Remove = [.. map.Remove.Union(names)] };
    }

    private BadInputException Bad(string place, string problem) =>
        new(OperationPlace.Explain(string.Concat(_path.Reverse().Select(OperationPlace.OfField)) + place, problem));
}
