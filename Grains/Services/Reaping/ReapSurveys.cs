using OrleansKv.Coordination.Quorums;
using OrleansKv.Reaping;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Reaping;

/// <summary>
/// Gets the answers of all nodes, with which each round begins. One node asks for the rounds of all others, or the calls would grow with
/// the square of the nodes. A round never takes answers from before it began. Used in the turns of the node's <see cref="ReapGrain"/>.
/// </summary>
internal sealed class ReapSurveys(Peers peers, ReapingOptions options, NodeHorizon horizon)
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
        var survey = new ReapSurvey(
            [.. own.Absent.Union(nodes.Where(node => !peers.IsReachable(node)))], new[] { shared.Time, own.Time }.Min(),
            shared.IsMemoryShort || own.IsMemoryShort, shared.IsRestoring || own.IsRestoring, [.. shared.Holders, .. own.Holders])
        {
            Promised = Math.Max(shared.Promised, own.Promised),
            WantsHorizon = shared.WantsHorizon || own.WantsHorizon,
        };
        return survey with { HasHorizon = shared.HasHorizon || await AdvanceAsync(ring, survey, options.CallTimeout) };
    }

    /// <summary>Whether all nodes know horizons. Until then, keys are reaped without one.</summary>
    public bool UsesHorizons => peers.Catalog.State.Level >= FeatureLevel.PeerProof;

    /// <summary>See <see cref="IReapSurveyGrain.SurveyAsync"/>.</summary>
    public async Task<ReapSurvey?> ShareAsync(long ringVersion, ImmutableArray<int> ranges, TimeSpan wait)
    {
        var before = _latest;
        if (before is not null && wait - peers.Time.GetElapsedTime(before.At) is { Ticks: > 0 } left) await Task.Delay(left, peers.Time);
        if (ReferenceEquals(_latest, before))
        {
            var ring = peers.Ring.Snapshot;
            _latest = new Shared(peers.Time.GetTimestamp(), ring.Version, AskAllAsync(ring));
        }

        if (_latest!.RingVersion != ringVersion) return null;
        var (survey, byRange) = await _latest.Answers;
        return survey with { Holders = [.. ranges.SelectMany(range => byRange[range])] };

        async Task<(ReapSurvey, ILookup<int, ReapHolder>)> AskAllAsync(RingSnapshot ring)
        {
            // Less than the callers wait, so that one late node does not make them all ask by themselves.
            var all = await AskAsync([.. ring.Nodes], options.CallTimeout / 2);
            all = all with { HasHorizon = await AdvanceAsync(ring, all, options.CallTimeout / 5) };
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
            [.. answers.SelectMany(static answer => answer.Value.Ranges, static (answer, range) => new ReapHolder(range, answer.Key))])
        {
            Promised = statuses.Select(static status => status.Promised).DefaultIfEmpty().Max(),
            WantsHorizon = statuses.Exists(static status => status.WantsHorizon),
        };
    }

    /// <summary>Has all nodes promise a new horizon, and then store that it is reached. See <see cref="NodeHorizon"/>.</summary>
    private async Task<bool> AdvanceAsync(RingSnapshot ring, ReapSurvey survey, TimeSpan within)
    {
        if (!UsesHorizons || survey is not { WantsHorizon: true, Absent.IsEmpty: true, Time: { } time }) return false;
        var next = new ReapHorizon(Math.Max(survey.Promised, ReapHorizon.StartOf(ring.Version)) + 1, time.ToUnixTimeMilliseconds());
        // A node that has joined since may have promised a number of the next ring.
        if (next.Number >= ReapHorizon.StartOf(ring.Version + 1)) return false;
        return await TellAllAsync(horizon.State.Reached) && await TellAllAsync(next);

        async Task<bool> TellAllAsync(ReapHorizon reached)
        {
            var answers = await peers.AskAllAsync(ring.Nodes, (IReapHorizonGrain node) => node.AdvanceAsync(next.Number, reached), within);
            return ring.Nodes.All(node => answers.GetValueOrDefault(node));
        }
    }

    private sealed record Shared(long At, long RingVersion, Task<(ReapSurvey Survey, ILookup<int, ReapHolder> ByRange)> Answers);
}
