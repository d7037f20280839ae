using OrleansKv.Changes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Services.Changes;

/// <summary>Calls other nodes for the readers of this one. Used in the turns of the journal grain.</summary>
internal sealed class JournalCalls(Peers peers, ILogger<JournalGrain> logger)
{
    /// <summary>The nodes whose last call failed, each with the call that probes it.</summary>
    private readonly Dictionary<string, Task> _failing = new(StringComparer.Ordinal);

    public bool IsUp(string node) => node == peers.Node || peers.IsReachable(node);

    /// <summary>
    /// The default if the node does not answer. A node that has failed or is sick is not waited for while all others are well, so that it
    /// does not delay each page.
    /// </summary>
    public async Task<T?> AskAsync<T>(string node, FeedQuery query, Func<IJournalGrain, ValueTask<T>> ask)
    {
        if (!IsUp(node)) return default;
        if (IsLate(node, query) && CanSpare(node, query.Properties)) return default;
        if (!_failing.TryGetValue(node, out var probe) || !CanSpare(node, query.Properties)) return await CallAsync(node, ask);
        if (probe.IsCompleted) _failing[node] = CallAsync(node, ask);
        return default;
    }

    /// <summary>The default if the call fails or is late.</summary>
    public Task<T?> TryAsync<T>(string node, Func<ValueTask<T>> call, TimeSpan wait = default) => Fallible.TryAsync(
        () => call().AsTask().WaitAsync(wait + peers.Options.ReplicaTimeout, peers.Time), reason => logger.JournalNotRead(node, reason));

    /// <summary>A node may be far for good. Links must hear all journals to catch up, and its zone's local writes reach it first.</summary>
    private bool IsLate(string node, FeedQuery query) => peers.StandingOf(node) is var standing && standing.IsLate()
        && (standing == Standing.Sick || (query.Detail != FeedDetail.Records && query.Properties.W.Kind != QuorumKind.LocalQuorum));

    private bool CanSpare(string node, BucketProperties bucket) => peers.Ring.Snapshot.ReplicasOf(bucket.N) > 2
        && peers.Ring.Snapshot.Nodes.All(other =>
            other == node || (peers.StandingOf(other) < Standing.Far && !_failing.ContainsKey(other) && !IsRefilled(other)));

    private bool IsRefilled(string node) => peers.Members.Current.Find(node)?.Record.Facts.Gaps is not null;

    private async Task<T?> CallAsync<T>(string node, Func<IJournalGrain, ValueTask<T>> ask)
    {
        var answer = await TryAsync(node, () => ask(peers.Grains.GetGrain<IJournalGrain>(node)));
        if (answer is JournalReply { Status: JournalStatus.Unavailable }) answer = default;
        if (EqualityComparer<T>.Default.Equals(answer, default)) _failing.TryAdd(node, Task.CompletedTask);
        else _failing.Remove(node);
        return answer;
    }
}
