using System.Globalization;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Repair;

/// <summary>What to repair.</summary>
/// <param name="Range">A key range; null for all.</param>
/// <param name="Node">A node's ranges; null for those of all.</param>
internal readonly record struct RepairQuery(int? Range, string? Node)
{
    /// <summary>Reads a query.</summary>
    public static RepairQuery Parse(string? text)
    {
        var query = default(RepairQuery);
        var reader = new QueryReader(text);
        while (reader.Read()) query = query.With(reader.Name, reader.DecodeValue());
        return query;
    }

    private RepairQuery With(ReadOnlySpan<char> name, string value) => name switch
    {
        "range" when Range is null && int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var range) =>
            this with { Range = range },
        "range" => throw new BadInputException($"range is '{value}'; it must be the number of one key range."),
        "node" when Node is null && value.Length > 0 => this with { Node = value },
        "node" => throw new BadInputException($"node is '{value}'; it must be the name of one node."),
        _ => throw new BadInputException($"The query parameter '{name}' is not known here; known are: range, node."),
    };
}
