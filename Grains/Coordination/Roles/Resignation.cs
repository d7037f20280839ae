using OrleansKv.Admission.Memory;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Roles;

/// <summary>
/// Hands the node's roles as first replica and proposer to others before an orderly stop, and takes them back at the end of its next start.
/// So no write has an unknown outcome. The methods are for the turns of a grain.
/// </summary>
internal sealed class Resignation(ConsensusCalls consensus, Peers peers, NodeLinks links, WorkUnderWay requests, StartupCalls startup)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Quiet = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Late = TimeSpan.FromMilliseconds(200);

    /// <summary>Each step of a stop or start waits so long at most, whatever the time-outs are.</summary>
    private static readonly TimeSpan LongestStep = TimeSpan.FromSeconds(2);

    /// <summary>After a long absence the node starts before it has all hints. Its mint locks then read from the others.</summary>
    private static readonly TimeSpan LongestCatchUp = TimeSpan.FromSeconds(4);

    /// <summary>A new process under load falls behind until its code is compiled. Nobody may depend on it before that.</summary>
    private static readonly TimeSpan LongestWarmUp = TimeSpan.FromSeconds(15);

    /// <summary>After a round in which it was behind, the node must keep up for so many.</summary>
    private const int CalmRounds = 5;

    /// <summary>The nodes that have announced their stop and are not ready again.</summary>
    private readonly HashSet<string> _resigned = [];

    /// <summary>From the node's start until its stop.</summary>
    private bool _isServing;

    /// <summary>Whether a node has known an earlier silo of this one.</summary>
    private bool _hasRestarted;

    /// <summary>Whether a node has heard this one announce its last stop; null until one has answered.</summary>
    private bool? _hadResigned;

    /// <summary>When the first node answered this one's start. Until then, silence may be due to this node's own slowness.</summary>
    private long? _answeredAt;

    private Task? _returning;
    private Task? _takingRoles;

    /// <summary>True while a node that has just started waits for its roles, or warms up in them.</summary>
    public bool IsStarting => _takingRoles is not { IsCompleted: true };

    private bool HasCrashed => _hadResigned == false && _hasRestarted;

    private ILinkGrain Own => peers.Grains.GetGrain<ILinkGrain>(peers.Node);

    private LinkSender Self => links.To(peers.Node).Self;

    public void Participate(ISiloLifecycle lifecycle)
    {
        // In this stage Orleans tells its clients to use other gateways. The silo stays a member until the next one.
        lifecycle.Subscribe(nameof(ResignAsync), ServiceLifecycleStage.Active, static _ => Task.CompletedTask, killed =>
            Interlocked.Exchange(ref _isServing, false) && !killed.IsCancellationRequested
                ? Own.ResignAsync().AsTask()
                : Task.CompletedTask);
        lifecycle.Subscribe(
            nameof(ReturnAsync), ServiceLifecycleStage.Active + 1,
            starting => startup.RunAsync<ILinkGrain>(static own => own.ReturnAsync().AsTask(), starting));
    }

    public async ValueTask ResignAsync()
    {
        var (proposals, call) = (consensus.Proposals, new ResignCall(Self));
        await Task.WhenAll(ServeAsync(call), TellAllAsync(call));
        // Orleans clients and coordinators of the last release do not say when they have sent their last request.
        var (began, ended) = (peers.Time.GetTimestamp(), 0L);
        while ((requests.Pieces + proposals.Pieces > 0 || Ended() != ended) && peers.Time.GetElapsedTime(began) < LongestStep)
        {
            ended = Ended();
            await Task.Delay(Quiet, peers.Time);
        }
        // These calls follow the last replies on their links, so those have arrived by then.
        await TellAllAsync(call);

        long Ended() => requests.Ended + proposals.Ended;
    }

    /// <summary>After a crash, clients need the node back soon. So its start ends at once, and it takes its roles afterwards.</summary>
    /// <remarks>A repeated call waits for the first.</remarks>
    public ValueTask ReturnAsync() => new(_returning ??= ReturnOnceAsync());

    private async Task ReturnOnceAsync()
    {
        var crashed = new TaskCompletionSource();
        _isServing = true;
        await await Task.WhenAny(_takingRoles = TakeRolesAsync(crashed), crashed.Task);
    }

    private async Task TakeRolesAsync(TaskCompletionSource crashed)
    {
        var (began, call) = (peers.Time.GetTimestamp(), new ReturnCall(peers.Members.Current.Find(peers.Node)!.Record, IsReady: false));
        for (var needed = 1; _isServing && peers.Time.GetElapsedTime(began) < LongestWarmUp; await Task.Delay(Quiet, peers.Time))
        {
            // Orleans clients reach this node already. Its coordinators must choose as the others do.
            peers.Nodes.Resigned.Renew(peers.Node, peers.Time);
            if (!await TellAllAsync(call with { AwaitsHints = peers.Time.GetElapsedTime(began) < LongestCatchUp })) needed = CalmRounds;
            else needed--;
            if (HasCrashed && crashed.TrySetResult()) needed = CalmRounds;
            // If all nodes have just started, none is better fit for the roles.
            if (needed == 0 || (_hadResigned == false && !_hasRestarted)) break;
        }
        if (!_isServing) return;
        peers.Nodes.Resigned.Remove(peers.Node);
        // Now the node compiles the code of its roles. If it opened its ports meanwhile, writes would wait for that code too, and time out.
        began = peers.Time.GetTimestamp();
        for (var needed = CalmRounds; peers.Time.GetElapsedTime(began) < LongestCatchUp; await Task.Delay(Quiet, peers.Time))
        {
            needed = await TellAllAsync(call with { IsReady = true }) ? needed - 1 : CalmRounds;
            if (needed == 0 || _hadResigned != true) break;
        }
    }

    /// <summary>Answers when no request of this node depends on the resigning one any more.</summary>
    public async Task<LinkMessage> ServeAsync(ResignCall call)
    {
        peers.Nodes.Resigned.Add(call.From.Node, call.From.Generation);
        _resigned.Add(call.From.Node);
        await AwaitEntrustedAsync(call.From.Node);
        return ConsensusReply.Ok;
    }

    /// <summary>Waits for the writes that this node has given to another one as their minter or proposer.</summary>
    public async Task AwaitEntrustedAsync(string node)
    {
        var (began, entrusted) = (peers.Time.GetTimestamp(), peers.CallsTo(node).Entrusted);
        while (entrusted.Pieces > 0 && peers.Time.GetElapsedTime(began) < LongestStep) await Task.Delay(Poll, peers.Time);
    }

    /// <summary>Answers whether the returning node should wait before it takes its roles back.</summary>
    public async Task<LinkMessage> ServeAsync(ReturnCall call, bool hasHints)
    {
        var node = call.Member.Node;
        var hadResigned = call.IsReady ? _resigned.Remove(node) : _resigned.Contains(node);
        if (call.IsReady) peers.Nodes.Resigned.Remove(node);
        else peers.Nodes.Resigned.Renew(node, peers.Time);
        // Gossip would take some rounds, and the next node may stop at once.
        await peers.Grains.GetGrain<IGossipGrain>(peers.Node).DeliverAsync(new GossipDelta([call.Member]));
        var link = links.To(node);
        return new RoleReply(!await link.ProveAsync() || link.IsSlow || (hasHints && call.AwaitsHints) || !peers.IsReachable(node))
        {
            HadResigned = hadResigned,
            HasRestarted = peers.Nodes.Resigned.HasRestarted(node),
        };
    }

    /// <summary>True if all have answered in time, and none is ahead of this node. Those that are away do not count.</summary>
    private async Task<bool> TellAllAsync(LinkMessage call)
    {
        var answers = Task.WhenAll(peers.Nodes.Names.Where(node => node != peers.Node).Select(async node =>
        {
            var link = links.To(node);
            // A node that restarts behind a partition must not wait until gossip suspects the others.
            if (call is ReturnCall && _answeredAt is { } at && peers.Time.GetElapsedTime(at) >= LongestStep && !link.HasAnswered)
                return true;
            if (!await link.ProveAsync()) return peers.StandingOf(node) >= Standing.Away;
            _answeredAt ??= peers.Time.GetTimestamp();
            if (call is ReturnCall && !_isServing) return true;
            var sent = peers.Time.GetTimestamp();
            if (await link.CallAsync(call, LongestStep) is not RoleReply reply) return false;
            _hasRestarted |= reply.HasRestarted;
            _hadResigned = reply.HadResigned || _hadResigned == true;
            // After a crash nobody waits for the start to end, so one late answer is reason enough to go on.
            return !reply.IsAhead && !(HasCrashed && peers.Time.GetElapsedTime(sent) > Late && !peers.StandingOf(node).IsLate());
        }));
        return await Waits.EndsWithinAsync(answers, LongestStep, peers.Time) && !(await answers).Contains(false);
    }
}
