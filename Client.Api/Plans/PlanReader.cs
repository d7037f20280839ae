using System.Collections.Immutable;
using System.Text.Json;
using OrleansKv.Ring;

namespace OrleansKv.Client.Api.Plans;

/// <summary>
/// Reads the changes of a plan from JSON, strictly: a misspelt field that were silently ignored would change the ring otherwise than its owner believes. Whether the ring can be changed so,
/// the cluster decides.
/// </summary>
internal static class PlanReader
{
    /// <summary>Changes of a plan.</summary>
    public const int MaxChanges = 100;

    /// <summary>Characters of a node's or zone's name.</summary>
    public const int MaxNameLength = 128;

    /// <summary>The largest weight.</summary>
    public const int MaxWeight = 128;

    /// <summary>Reads a document.</summary>
    public static ImmutableArray<RingChange> Read(ReadOnlyMemory<byte> json)
    {
        var root = JsonInput.ReadObject(json);
        foreach (var field in root.EnumerateObject())
            if (field.Name != "changes") throw new BadInputException($"The field '{field.Name}' is not known; known are: changes.");
        if (!root.TryGetProperty("changes", out var list) || list.ValueKind != JsonValueKind.Array
            || list.GetArrayLength() is 0 or > MaxChanges)
            throw new BadInputException($"changes must be a list of 1 to {MaxChanges} changes.");
        return [.. list.EnumerateArray().Select(ReadChange)];
    }

    private static RingChange ReadChange(JsonElement element, int index)
    {
        if (element.ValueKind != JsonValueKind.Object) throw Bad("it must be a JSON object.");
        if (!element.TryGetProperty("change", out var named) || EnumText.Find<RingChangeKind>(JsonInput.TextOf(named)) is not { } kind)
            throw Bad("change must be \"join\", \"leave\", \"remove\", \"replace\" or \"weight\".");
        var read = element.EnumerateObject().Aggregate(new RingChange(kind, ""), (change, field) => field.Name switch
        {
            var name when !Known(kind).Split(", ").Contains(name) =>
                throw Bad($"The field '{name}' is not known for \"{EnumText.Of(kind)}\"; known are: {Known(kind)}."),
            "node" => change with { Node = NameOf(field) },
            "by" => change with { By = NameOf(field) },
            "zone" => change with { Zone = NameOf(field) },
            "weight" => JsonInput.TryReadWhole(field.Value, out int weight) && weight is >= 1 and <= MaxWeight
                ? change with { Weight = weight }
                : throw Bad($"weight must be a whole number of 1 to {MaxWeight}."),
            _ => change,
        });
        return Missing(read) is { } missing ? throw Bad(missing) : read;

        BadInputException Bad(string problem) => new($"Change {index + 1}: {problem}");

        string NameOf(JsonProperty field) =>
            JsonInput.TextOf(field.Value) is { Length: <= MaxNameLength } name && name.Trim().Length > 0 && !name.Any(char.IsControl)
                ? name
                : throw Bad($"{field.Name} must be a text of 1 to {MaxNameLength} characters, none of them a control character.");
    }

    private static string? Missing(RingChange change) => change switch
    {
        { Node.Length: 0 } => "node is missing.",
        { Kind: RingChangeKind.Replace, By: null } => "by is missing: the node that comes.",
        { Kind: RingChangeKind.Weight, Weight: null } => "weight is missing.",
        _ => null,
    };

    private static string Known(RingChangeKind kind) => kind switch
    {
        RingChangeKind.Join => "change, node, weight, zone",
        RingChangeKind.Replace => "change, node, by, weight, zone",
        RingChangeKind.Weight => "change, node, weight",
        _ => "change, node",
    };
}
