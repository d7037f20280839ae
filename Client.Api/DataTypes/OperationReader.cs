using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using OrleansKv.DataTypes;

namespace OrleansKv.Client.Api.DataTypes;

/// <summary>
/// Reads an operation on a value that merges by itself, as docs/data-types.md has them. What is not known is refused. Each problem is a
/// sentence for the client with the place in front, such as <c>update.tags.add[2]</c>.
/// </summary>
internal sealed class OperationReader
{
    private static readonly string Least = long.MinValue.ToString(CultureInfo.InvariantCulture);
    private static readonly string Most = long.MaxValue.ToString(CultureInfo.InvariantCulture);

    private string _place = "";
    private string _problem = "";

    private OperationReader()
    {
    }

    /// <summary>Reads a document.</summary>
    public static bool TryRead(
        ReadOnlyMemory<byte> json, [NotNullWhen(true)] out DataOperation? operation, [NotNullWhen(false)] out string? problem)
    {
        operation = null;
        if (!JsonInput.TryParse(json, out var document, out problem)) return false;
        using (document)
        {
            var reader = new OperationReader();
            operation = reader.Read(document.RootElement);
            problem = operation is null ? OperationPlace.Explain(reader._place, reader._problem) : null;
            return operation is not null;
        }
    }

    private DataOperation? Read(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object) return Fail("", "an operation must be an object, such as {\"increment\": 1}.");
        if (json.GetPropertyCount() == 2 && json.TryGetProperty("update", out var update) && json.TryGetProperty("retype", out var retype))
            return Retype(update, retype);
        foreach (var member in json.EnumerateObject())
            if (member.Name is not ("increment" or "assign" or "add" or "remove" or "update"))
                return Fail("", $"'{OperationPlace.Short(member.Name)}' is not known; known are: increment, assign, add, remove, update.");

        var (isAdd, isRemove) = (json.TryGetProperty("add", out var add), json.TryGetProperty("remove", out var remove));
        var wanted = isAdd && isRemove ? 2 : 1;
        if (json.GetPropertyCount() != wanted)
            return Fail("", "an operation has one of increment, assign and update, or add and remove, each once.");
        if (isAdd || isRemove)
        {
            return (isAdd ? Texts(".add", add) : []) is { } added && (isRemove ? Texts(".remove", remove) : []) is { } removed
                ? DataOperation.ChangeSet(added, removed)
                : null;
        }

        var only = json.EnumerateObject().Single();
        return only.Name switch
        {
            "increment" => Increment(only.Value),
            "assign" => Assign(only.Value),
            _ => Fields(only.Value),
        };
    }

    private DataOperation? Increment(JsonElement amount) => JsonInput.TryReadWhole(amount, out long number)
        ? DataOperation.Increment(number)
        : Fail(".increment", $"a whole number is expected, from {Least} to {Most}.");

    private DataOperation? Assign(JsonElement value)
    {
        if (JsonInput.FindTwice(value, StringComparer.Ordinal) is { } twice)
            return Fail(".assign", $"the value has the field '{OperationPlace.Short(twice)}' twice.");
        // Written anew: as it came it may have comments.
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text, JsonText.Options)) value.WriteTo(json);
        return DataOperation.Assign(Encoding.UTF8.GetString(text.WrittenSpan));
    }

    private ImmutableArray<string>? Texts(string place, JsonElement list)
    {
        if (list.ValueKind != JsonValueKind.Array)
        {
            Fail(place, "a list of texts is expected, such as [\"a\", \"b\"].");
            return null;
        }

        var texts = ImmutableArray.CreateBuilder<string>(list.GetArrayLength());
        foreach (var text in list.EnumerateArray())
        {
            if (text.ValueKind != JsonValueKind.String)
            {
                Fail(string.Create(CultureInfo.InvariantCulture, $"{place}[{texts.Count}]"), "a text is expected, in quotation marks.");
                return null;
            }
            texts.Add(text.GetString()!);
        }
        return texts.MoveToImmutable();
    }

    private DataOperation? Fields(JsonElement map)
    {
        if (map.ValueKind != JsonValueKind.Object) return Fail(".update", "an object with the map's fields is expected.");
        var names = new HashSet<string>(StringComparer.Ordinal);
        var (fields, removed) = (ImmutableArray.CreateBuilder<FieldOperation>(), ImmutableArray.CreateBuilder<string>());
        foreach (var field in map.EnumerateObject())
        {
            if (!names.Add(field.Name)) return Fail(OperationPlace.OfField(field.Name), "the field is given twice.");
            if (field.Value.ValueKind == JsonValueKind.Null) removed.Add(field.Name);
            else if (Read(field.Value) is { } operation) fields.Add(new FieldOperation(field.Name, operation));
            else return Fail($"{OperationPlace.OfField(field.Name)}{_place}", _problem);
        }
        return names.Count > 0
            ? DataOperation.ChangeMap(fields.DrainToImmutable(), removed.DrainToImmutable())
            : Fail(".update", "no field is named.");
    }

    private DataOperation? Retype(JsonElement update, JsonElement retype)
    {
        if (Fields(update) is not { } map || Texts(".retype", retype) is not { } names) return null;
        return names.Except(map.Fields.Select(static field => field.Name)).FirstOrDefault() is { } other
            ? Fail(".retype", $"'update' has no operation for the field '{OperationPlace.Short(other)}'.")
            : map with { Remove = [.. map.Remove.Union(names)] };
    }

    private DataOperation? Fail(string place, string problem)
    {
        (_place, _problem) = (place, problem);
        return null;
    }
}
