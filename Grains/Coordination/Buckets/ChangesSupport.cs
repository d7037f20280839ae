using OrleansKv.Ring;

namespace OrleansKv.Coordination;

/// <summary>A node of an earlier release would take writes without numbering them.</summary>
internal static class ChangesSupport
{
    /// <summary>Null if every node says that it has change feeds.</summary>
    public static async Task<RequestError?> CheckAsync(Peers peers, DateTimeOffset deadline)
    {
        var nodes = peers.MembersAndSpares.ToList();
        var wait = TimeSpan.FromTicks(Math.Max(0, (deadline - peers.Time.GetUtcNow()).Ticks / 2));
        var answers = await peers.AskAllAsync(nodes, static (IRingAgreementGrain other) => other.IntroduceAsync(), wait);
        return nodes.Find(node => answers.GetValueOrDefault(node)?.KnowsChanges != true) is not { } other ? null : new RequestError(
            KvErrorCode.QuorumNotMet,
            $"All nodes must support change feeds. Node {other} is down, or runs an earlier release. Start, upgrade or remove it first.")
            .NotDone();
    }
}
