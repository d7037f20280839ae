using OrleansKv.Coordination;
using OrleansKv.Membership;
using OrleansKv.Ring;

namespace OrleansKv.Reaping;

/// <summary>
/// Gets the answers of all nodes, with which each round begins. One node asks for the rounds of all others, or the calls would grow with
/// the square of the nodes. A round never takes answers from before it began. Used in the turns of the node's <see cref="ReapGrain"/>.
/// </summary>
internal sealed class ReapSurveys(Peers peers, ReapingOptions options)
{
    /// <summary>In a cluster of up to so many nodes, sharing saves too little.</summary>
    private const int FewNodes = 4;

    private Shared? _latest;

    /// <summary>A survey of the ring's nodes. Those that this node does not reach are absent, whatever they have told another.</summary>
    public async Task<ReapSurvey> TakeAsync(RingSnapshot ring, ImmutableArray<int> ranges, TimeSpan wait)
    {
        List<string> nodes = [.. ring.Nodes];
        var asker = nodes.Count <= FewNodes ? null : nodes.Find(node => peers.StandingOf(node) < Standing.Sick);
        var replies = await peers.AskAllAsync(
            asker is null ? [] : [asker], (IReapSurveyGrain node) => node.SurveyAsync(ring.Version, ranges, wait),
            wait + options.CallTimeout);
        var shared = replies.Values.SingleOrDefault() ?? new ReapSurvey([.. nodes], null, false, false, []);
        // A link that only the other node lacks must not hold up all rounds.
        var own = await AskAsync(shared.Absent, options.CallTimeout);
        return new ReapSurvey(
            [.. own.Absent.Union(nodes.Where(node => !peers.IsReachable(node)))], new[] { shared.Time, own.Time }.Min(),
            shared.IsMemoryShort || own.IsMemoryShort, shared.IsRestoring || own.IsRestoring, [.. shared.Holders, .. own.Holders]);
    }

    /// <summary>See <see cref="IReapSurveyGrain.SurveyAsync"/>.</summary>
    public async Task<ReapSurvey?> ShareAsync(long ringVersion, ImmutableArray<int> ranges, TimeSpan wait)
    {
        var before = _latest;
        if (before is not null && wait - peers.Time.GetElapsedTime(before.At) is { Ticks: > 0 } left) await Task.Delay(left, peers.Time);
        if (ReferenceEquals(_latest, before))
        {
            var ring = peers.Ring.Snapshot;
            _latest = new Shared(peers.Time.GetTimestamp(), ring.Version, AskAllAsync([.. ring.Nodes]));
        }

        if (_latest!.RingVersion != ringVersion) return null;
        var (survey, byRange) = await _latest.Answers;
        return survey with { Holders = [.. ranges.SelectMany(range => byRange[range])] };

        async Task<(ReapSurvey, ILookup<int, ReapHolder>)> AskAllAsync(ImmutableArray<string> nodes)
        {
            // Less than the callers wait, so that one late node does not make them all ask by themselves.
            var all = await AskAsync(nodes, options.CallTimeout / 2);
            return (all, all.Holders.ToLookup(static holder => holder.Range));
        }
    }

    private async Task<ReapSurvey> AskAsync(ImmutableArray<string> nodes, TimeSpan within)
    {
        var answers = await peers.AskAllAsync<IReapGrain, (ReapStatus Status, ImmutableArray<int> Ranges)>(
            nodes.Where(peers.IsReachable), static async node => (await node.GetStatusAsync(), await node.GetRangesAsync()), within);
        var statuses = answers.Values.Select(static answer => answer.Status).ToList();
        return new ReapSurvey(
            nodes.RemoveAll(answers.ContainsKey), statuses.Min(static status => status.Time),
            statuses.Exists(static status => status.IsMemoryShort), statuses.Exists(static status => status.IsRestoring),
            [.. answers.SelectMany(static answer => answer.Value.Ranges, static (answer, range) => new ReapHolder(range, answer.Key))]);
    }

    private sealed record Shared(long At, long RingVersion, Task<(ReapSurvey Survey, ILookup<int, ReapHolder> ByRange)> Answers);
}
