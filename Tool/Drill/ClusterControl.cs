using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Up;

namespace OrleansKv.Tool.Drill;

/// <summary>What an operator does and sees: the loopback control of <c>kv up</c>, and the cluster's view of itself.</summary>
internal sealed class ClusterControl(HttpClient http)
{
    /// <summary>Does something to a node.</summary>
    /// <exception cref="CommandException">It was refused.</exception>
    public Task ChangeAsync(string node, string action, CancellationToken cancellationToken) =>
        http.CallAsync(NodeControl.Request(node, action), cancellationToken);

    /// <summary>The nodes; none when nobody answered in time.</summary>
    public async Task<IReadOnlyList<NodeObservation>> ObserveAsync(CancellationToken cancellationToken) =>
        await GetAsync("/v1/cluster/nodes", cancellationToken) is { } answer ? NodeObservation.Read(answer) : [];

    /// <summary>Whether every home replica of a key holds the same versions of it.</summary>
    public async Task<bool> IsEqualAsync(string key, CancellationToken cancellationToken) =>
        await GetAsync($"/v1/cluster/locate/{KvConnection.Bucket}/{key}", cancellationToken) is { } answer && IsEqual(answer);

    /// <summary>The members' loads.</summary>
    /// <exception cref="CommandException">Nobody answered in time.</exception>
    public async Task<IReadOnlyList<NodeLoad>> LoadsAsync(CancellationToken cancellationToken) =>
        await GetAsync("/v1/cluster/ring", cancellationToken) is { } answer ? LoadsReader.Read(answer) : throw new CommandException("The cluster did not show its ring.");

    /// <summary>Bytes that exchanges have moved so far; null when they are not shown.</summary>
    public async Task<long?> MovedBytesAsync(CancellationToken cancellationToken)
    {
        using var response = await http.GetAsync("/metrics", cancellationToken);
        return response.IsSuccessStatusCode ? LoadsReader.MovedBytes(await response.Content.ReadAsStringAsync(cancellationToken)) : null;
    }

    /// <summary>Reads an answer of <c>/v1/cluster/locate</c>. A replica that did not answer, or holds something damaged, is not equal to any.</summary>
    internal static bool IsEqual(JsonElement answer)
    {
        var held = answer.GetProperty("replicas").EnumerateArray().Where(static replica => replica.GetProperty("isHome").GetBoolean())
            .Select(static replica => (State: replica.GetProperty("state").GetString(), Tag: replica.TryGetProperty("eTag", out var tag) ? tag.GetString() : null)).ToArray();
        return held.Length > 0 && held.Length == answer.GetProperty("n").GetInt32()
            && Array.TrueForAll(held, replica => replica.State is "present" or "deleted" or "missing" && replica == held[0]);
    }

    private async Task<JsonElement?> GetAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            return JsonElement.Parse(await http.GetByteArrayAsync(path, cancellationToken));
        }
        catch (Exception exception) when (exception is HttpRequestException || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return null;
        }
    }
}

/// <summary>A node as another one showed it.</summary>
/// <param name="Node">Its name.</param>
/// <param name="State">What gossip believes of it, or its membership status where gossip says nothing.</param>
/// <param name="Hints">Hints that others keep for it; null where that is not shown.</param>
/// <param name="OutOfDate">Replicas of it that are out of date; null where that is not shown.</param>
internal sealed record NodeObservation(string Node, string State, long? Hints, long? OutOfDate)
{
    /// <summary>Reads an answer of <c>/v1/cluster/nodes</c>, which lists hints by the node that holds them.</summary>
    public static IReadOnlyList<NodeObservation> Read(JsonElement answer)
    {
        var nodes = answer.Deserialize(StatusJson.Default.NodeStates)!.Nodes;
        var hints = nodes.Any(static node => node.Hints is not null) ? nodes.SelectMany(static node => node.Hints ?? []) : null;
        return [.. nodes.Select(node => new NodeObservation(
            node.Node, node.Belief?.Status ?? node.Status ?? "-",
            hints?.Where(hint => hint.Target == node.Node).Sum(static hint => hint.Count), node.ReplicasOutOfDate))];
    }
}
