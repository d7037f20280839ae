using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Hosting;

/// <summary>Takes an operator's drain to the node that it is for, and says what came of it. For the turns of a grain.</summary>
internal sealed class NodeDrains(Peers peers)
{
    /// <summary>A node answers within 15 seconds.</summary>
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(18);
    private static readonly TimeSpan GossipTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    public async ValueTask<DrainReply> SetAsync(string node, bool isDrained)
    {
        if (Refuse(node) is { } refusal) return refusal;
        DrainOutcome outcome;
        try
        {
            var call = peers.Grains.GetGrain<ICheckupGrain>(node).SetDrainedAsync(isDrained).AsTask();
            outcome = await call.WaitAsync(AnswerTime, peers.Time);
        }
        catch (Exception exception) when (exception is TimeoutException or OrleansException)
        {
            return new(DrainStatus.Unfinished, $"{node} did not answer, so it may or may not have changed: {exception.Reason()}");
        }

        if (outcome == DrainOutcome.Done && !await IsSeenAsync(node, isDrained)) outcome = DrainOutcome.NotConfirmed;
        return outcome == DrainOutcome.Done ? new(DrainStatus.Done, isDrained ? Warning() : null) : FailureOf(outcome, node, isDrained);
    }

    internal static DrainReply FailureOf(DrainOutcome outcome, string node, bool isDrained)
    {
        var state = isDrained ? $"{node} is drained" : $"{node} is no longer drained";
        return outcome switch
        {
            DrainOutcome.Refused => new(
                DrainStatus.Refused, "Nothing was changed: a node runs a release that cannot hand over roles. Upgrade all nodes first."),
            DrainOutcome.NotStored => new(
                DrainStatus.Unfinished, $"{state}, but its disk has not stored that yet, so a restart would undo it. Try again."),
            _ => new(DrainStatus.Unfinished, $"{state}, but not all nodes have confirmed that yet. Try again."),
        };
    }

    private DrainReply? Refuse(string node)
    {
        var record = peers.Members.Current.Find(node)?.Record;
        if (record is null && !peers.Ring.Snapshot.Contains(node)) return new(DrainStatus.UnknownNode, $"There is no node '{node}'.");
        if (node != peers.Node && peers.StandingOf(node) >= Standing.Away)
            return new(DrainStatus.Unfinished, $"Nothing was changed: {node} is down. A node stores its drain itself, so start it first.");
        return peers.HasGossiped(node) ? null : new(DrainStatus.Unfinished, $"Nothing was changed: {node} is starting. Try again.");
    }

    /// <summary>Waits until this node's status and health checks show the change, so that the operator's next look agrees.</summary>
    private async Task<bool> IsSeenAsync(string node, bool isDrained)
    {
        var began = peers.Time.GetTimestamp();
        while ((peers.ConditionOf(node)?.IsDrained ?? false) != isDrained)
        {
            if (peers.Time.GetElapsedTime(began) > GossipTime) return false;
            await Task.Delay(LookInterval, peers.Time);
        }

        return true;
    }

    private string? Warning()
    {
        var ring = peers.Ring.Snapshot;
        var lacking = ReachedNodes.Of(peers, ring).CountRangesWithoutRelief();
        return lacking == 0 ? null
            : $"In {lacking} of {ring.KeyRanges} key ranges, every replica is drained, sick or down. Their roles stay with such nodes.";
    }
}
