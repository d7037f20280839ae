using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Api.Buckets;

/// <summary>
/// Reads a bucket's properties from JSON, in whatever case they are typed. A field that is not known is refused: one that is misspelt and passed over would leave a bucket with another
/// durability than its owner believes.
/// </summary>
internal static class BucketReader
{
    /// <summary>A unit that ends another one stands behind it.</summary>
    private static readonly (string Name, long Bytes)[] Units =
    [
        ("kib", 1L << 10), ("mib", 1L << 20), ("gib", 1L << 30), ("tib", 1L << 40),
        ("kb", 1_000), ("mb", 1_000_000), ("gb", 1_000_000_000), ("tb", 1_000_000_000_000), ("b", 1),
    ];

    /// <summary>Reads a patch; on failure <paramref name="problem"/> is a sentence for the client.</summary>
    public static bool TryRead(
        ReadOnlyMemory<byte> json, [NotNullWhen(true)] out BucketChange? change, [NotNullWhen(false)] out string? problem) =>
        JsonInput.Try(() => Read(json, replaces: false), out change, out problem);

    /// <summary>Reads the document of a PUT, or a JSON merge patch (RFC 7396).</summary>
    public static BucketChange Read(ReadOnlyMemory<byte> json, bool replaces)
    {
        var change = new BucketChange(new(0, default, default, default, default), BucketFields.None) { Replaces = replaces };
        foreach (var field in JsonInput.ReadObject(json).EnumerateObject())
        {
            // The answer to a PUT may be put again.
            if (replaces && (field.Name, field.Value.ValueKind) is ("reset", JsonValueKind.Array) or ("raisingTo", JsonValueKind.Number))
                continue;
            var named = BucketChange.FieldOf(field.Name);
            // A bucket can do without a type, a ttl or a quota. There, null means none.
            var clears = !replaces && field.Value.ValueKind == JsonValueKind.Null
                && named is not (BucketFields.None or BucketFields.Type or BucketFields.Ttl or BucketFields.Quota);
            change = clears
                ? change with { Cleared = change.Cleared | named }
                : change with { Values = With(change.Values, field), Given = change.Given | named };
        }

        return change;
    }

    private static BucketProperties With(BucketProperties read, JsonProperty field)
    {
        var text = JsonInput.TextOf(field.Value)?.Trim().ToLowerInvariant();
        return field.Name.ToLowerInvariant() switch
        {
            "n" when JsonInput.TryReadWhole(field.Value, out int n) => read with { N = n },
            "n" => throw new BadInputException("n must be a whole number."),
            "r" => read with { R = QuorumOf("r", field.Value) },
            "w" => read with { W = QuorumOf("w", field.Value) },
            "conflict" when EnumText.Find<ConflictPolicy>(text) is { } conflict => read with { Conflict = conflict },
            "conflict" => throw new BadInputException("conflict must be \"siblings\", \"lww\" or \"merge\"."),
            "type" when field.Value.ValueKind == JsonValueKind.Null => read with { Type = null },
            "type" when EnumText.Find<DataType>(text) is { } type => read with { Type = type },
            "type" => throw new BadInputException("type must be null, \"counter\", \"register\", \"set\" or \"map\"."),
            "consistency" when EnumText.Find<Consistency>(text) is { } consistency => read with { Consistency = consistency },
            "consistency" => throw new BadInputException("consistency must be \"eventual\", \"strong\" or \"linearizable\"."),
            "ttl" when field.Value.ValueKind == JsonValueKind.Null => read with { Ttl = null },
            "ttl" when TtlText.TryParse(text?.Replace(" ", "", StringComparison.Ordinal), out var ttl) => read with { Ttl = ttl },
            "ttl" => throw new BadInputException($"ttl must be null, or {TtlText.Rule}."),
            "changes" when field.Value.ValueKind == JsonValueKind.True || text == "true" => read with { Changes = true },
            "changes" when field.Value.ValueKind == JsonValueKind.False || text == "false" => read with { Changes = false },
            "changes" => throw new BadInputException("changes must be true or false."),
            "quota" when field.Value.ValueKind == JsonValueKind.Null => read with { QuotaBytes = null },
            "quota" when JsonInput.TryReadWhole(field.Value, out long bytes) => read with { QuotaBytes = bytes },
            "quota" => read with { QuotaBytes = SizeOf(text ?? "") },
            "evict" when field.Value.ValueKind == JsonValueKind.True || text == "true" => read with { Evicts = true },
            "evict" when field.Value.ValueKind == JsonValueKind.False || text == "false" => read with { Evicts = false },
            "evict" => throw new BadInputException("evict must be true or false."),
            "partitionby" when field.Value.ValueKind == JsonValueKind.Null => read with { PartitionBy = null },
            "partitionby" when JsonInput.TextOf(field.Value) is { } separator => read with { PartitionBy = separator },
            "partitionby" => throw new BadInputException("partitionBy must be null, or a separator such as \"/\"."),
            _ => throw new BadInputException(
                $"The field '{field.Name}' is not known; known are: {string.Join(", ", BucketChange.NamesOf(BucketFields.All))}."),
        };
    }

    private static long SizeOf(string text) =>
        Array.Find(Units, unit => text.EndsWith(unit.Name, StringComparison.Ordinal)) is ({ } name, var bytes)
        && decimal.TryParse(text[..^name.Length].Trim(), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)
        && number <= long.MaxValue / bytes
            ? (long)(number * bytes)
            : throw new BadInputException("quota must be null, a whole number of bytes, or a size such as \"500MB\" or \"1.5GiB\".");

    private static QuorumSize QuorumOf(string name, JsonElement value) =>
        JsonInput.TryReadWhole(value, out int count) && count >= 0 ? new QuorumSize(QuorumKind.Count, count)
        : QuorumSize.TryParse(JsonInput.TextOf(value)?.Trim() ?? "", out var size) ? size
        : throw new BadInputException($"{name} must be \"one\", \"quorum\", \"local-quorum\", \"all\" or a whole number.");
}
