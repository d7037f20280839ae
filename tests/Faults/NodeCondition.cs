using System.Text.Json;

namespace OrleansKv.Faults;

/// <summary>What <c>GET /v1/cluster</c> says of a node that is sick, or is without its roles.</summary>
internal sealed record NodeCondition(string Node, string? Cause, bool HandedOver)
{
    /// <summary>Leaves out the nodes that are well and have their roles.</summary>
    public static async Task<NodeCondition[]> ReadAsync(HttpClient http, CancellationToken cancellationToken = default)
    {
        var cluster = JsonElement.Parse(await http.GetStringAsync("/v1/cluster", cancellationToken));
        var nodes = cluster.GetProperty("nodes").EnumerateArray().Select(Of);
        return [.. nodes.Where(static node => node.Cause is not null || node.HandedOver)];
    }

    private static NodeCondition Of(JsonElement node)
    {
        return new(node.GetProperty("node").GetString()!, Field("cause")?.GetString(), Field("handedOver")?.GetBoolean() ?? false);

        JsonElement? Field(string name) =>
            node.TryGetProperty("condition", out var condition) && condition.ValueKind == JsonValueKind.Object
            && condition.TryGetProperty(name, out var field) ? field : null;
    }
}
