using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Objects;

/// <summary>Reads the document of a bulk write in one pass. It refuses unknown fields, so a misspelled condition is not lost.</summary>
internal static class BulkReader
{
    private const string Shape = """The body must be {"puts":[{"key":"…","value":"BASE64"},…]}.""";

    private static readonly string[] Fields = ["key", "value", "contentType", "ifAbsent", "ttl", "context", "idempotencyKey"];
    private static readonly byte[][] Utf8Fields = Array.ConvertAll(Fields, Encoding.UTF8.GetBytes);

    /// <exception cref="BadInputException">The document is malformed, or has too many puts.</exception>
    public static List<BulkPut> Read(ReadOnlySpan<byte> body)
    {
        var json = JsonInput.ReaderOf(body);
        List<BulkPut> puts = [];
        try
        {
            if (!Next(ref json, JsonTokenType.StartObject) || !Next(ref json, JsonTokenType.PropertyName) || !json.ValueTextEquals("puts"u8)
                || !Next(ref json, JsonTokenType.StartArray))
                throw new BadInputException(Shape);
            while (Next(ref json, JsonTokenType.StartObject))
            {
                if (puts.Count == BulkLimits.MaxPuts) throw new BadInputException($"There are more than {BulkLimits.MaxPuts} puts.");
                puts.Add(ReadPut(ref json, puts.Count));
            }

            var isWhole = json.TokenType == JsonTokenType.EndArray && Next(ref json, JsonTokenType.EndObject) && !json.Read();
            return isWhole ? puts : throw new BadInputException(Shape);
        }
        catch (JsonException exception)
        {
            throw JsonInput.Malformed(exception);
        }
        catch (Exception exception) when (exception is InvalidOperationException or FormatException)
        {
            throw Bad(puts.Count, "value must be base64, ifAbsent true or false, and other fields valid Unicode text.");
        }
    }

    private static BulkPut ReadPut(ref Utf8JsonReader json, int index)
    {
        string? key = null, type = null, context = null, id = null;
        var (value, ttl, ifAbsent, seen) = (default(byte[]), default(TimeSpan?), false, 0);
        while (Next(ref json, JsonTokenType.PropertyName))
        {
            var field = 0;
            while (field < Fields.Length && !json.ValueTextEquals(Utf8Fields[field])) field++;
            if (field == Fields.Length) throw Bad(index, $"A field is unknown. The fields are {string.Join(", ", Fields)}.");
            if ((seen & (1 << field)) != 0) throw Bad(index, $"The field '{Fields[field]}' is given twice.");
            seen |= 1 << field;
            if (Next(ref json, JsonTokenType.Null)) continue;
            switch (Fields[field])
            {
                case "key": key = json.GetString(); break;
                case "value": value = json.GetBytesFromBase64(); break;
                case "contentType": type = json.GetString(); break;
                case "ifAbsent": ifAbsent = json.GetBoolean(); break;
                case "ttl": ttl = TtlOf(json.GetString()!, index); break;
                case "context": context = json.GetString(); break;
                default: id = json.GetString(); break;
            }
        }

        if (key is null || value is null) throw Bad(index, "It needs a key and a value.");
        return new BulkPut(key, ImmutableCollectionsMarshal.AsImmutableArray(value), type is "" ? null : type, context, ifAbsent, ttl, id);
    }

    private static TimeSpan TtlOf(string text, int index) => text == "none" ? TimeSpan.Zero
        : TtlText.TryParse(text, out var ttl) ? ttl
        : throw Bad(index, $"ttl must be none, or {TtlText.Rule}.");

    private static bool Next(ref Utf8JsonReader json, JsonTokenType type) => json.Read() && json.TokenType == type;

    private static BadInputException Bad(int index, string problem) => new($"puts[{index}]: {problem}");
}
