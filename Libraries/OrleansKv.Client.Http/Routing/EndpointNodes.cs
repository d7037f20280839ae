using System.Collections.Concurrent;

namespace OrleansKv.Client.Routing;

/// <summary>
/// Learns from answers which node is behind each endpoint. It sends nothing, and knows only the configured addresses. An endpoint whose
/// answers name different nodes is a load balancer, and stands for none of them. Safe on any thread.
/// </summary>
internal sealed class EndpointNodes(ImmutableArray<string> endpoints)
{
    /// <summary>After a change, so many answers in a row must name the same node. An address may have passed to another node.</summary>
    internal const int AnswersToTrustAgain = 1_000;

    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<string, (string? Node, int Awaited)> _seen = new(StringComparer.Ordinal);
    private volatile Dictionary<string, string> _addresses = [];

    public bool IsEmpty => _addresses.Count == 0;

    public string? AddressOf(string node) => _addresses.GetValueOrDefault(node);

    /// <summary>Notes who has answered a request. The node is null for a front door that is not part of one.</summary>
    public void Note(string url, string? node)
    {
        foreach (var endpoint in endpoints)
        {
            if (!url.StartsWith(endpoint, StringComparison.Ordinal) || !url.AsSpan(endpoint.Length).StartsWith("/v1/")) continue;
            if (!_seen.TryGetValue(endpoint, out var seen) || seen != (node, 0)) Change(endpoint, node);
            return;
        }
    }

    private void Change(string endpoint, string? node)
    {
        lock (_lock)
        {
            var awaited = !_seen.TryGetValue(endpoint, out var last) ? 0
                : last.Node == node ? Math.Max(0, last.Awaited - 1)
                : AnswersToTrustAgain - 1;
            _seen[endpoint] = (node, awaited);
            if (awaited > 0 && last.Awaited > 0) return;
            _addresses = _seen.Where(static each => each.Value is (not null, 0)).DistinctBy(static each => each.Value.Node)
                .ToDictionary(static each => Uri.UnescapeDataString(each.Value.Node!), static each => each.Key, StringComparer.Ordinal);
        }
    }
}
