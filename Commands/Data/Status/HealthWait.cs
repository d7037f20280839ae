using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Plans;

namespace OrleansKv.Commands.Data.Status;

/// <summary>
/// <c>kv status --wait-healthy</c>. A replica can miss a write without anybody knowing. So it is not enough that nodes report no trouble:
/// all replicas must also have been compared since the trouble ended.
/// </summary>
internal sealed class HealthWait
{
    /// <summary>Nodes tell when an exchange ended. Only the second that ends after a moment is sure to have begun after it.</summary>
    private const int Passes = 2;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(10);

    /// <summary>The nodes that were seen to hold nothing for others since the trouble ended.</summary>
    private readonly HashSet<string> _handedOver = [];
    private TimeSpan _retryAt;
    private string? _membership;
    private TimeSpan _passBegun;
    private int _passes;
    private bool _mayRepair = true;

    /// <summary>Whether full disks, full memory and expired certificates count. A pod's restart may be what mends those.</summary>
    public bool WaitsForOperator { get; init; }

    /// <summary>Whether a repair round would shorten the wait. A round under way, perhaps another caller's, is left to finish.</summary>
    public bool NeedsRound { get; private set; }

    /// <exception cref="CommandException">The time is over, or the cluster refuses the caller.</exception>
    public static async Task RunAsync(HttpClient http, DataConsole console, int seconds, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(TimeSpan.FromSeconds(seconds));
        var (wait, obstacle, said, sayAt) = (new HealthWait { WaitsForOperator = true }, "the cluster does not answer", "", Now);
        try
        {
            while (await wait.LookAsync(http, deadline.Token) is { } found)
            {
                obstacle = TerminalText.OneLine(found).TrimEnd('.');
                if (obstacle != said && Now >= sayAt)
                {
                    (said, sayAt) = (obstacle, Now + ReportInterval);
                    await console.SayAsync($"Waiting: {obstacle}.");
                }

                await Task.Delay(Interval, deadline.Token);
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandException($"The cluster is not healthy after {seconds} s: {obstacle}.", ExitCode.Unavailable);
        }
    }

    /// <summary>Takes what the nodes said between two moments. Returns why no node may be stopped yet, or null.</summary>
    public string? Judge(ImmutableArray<NodeState> all, bool isRingChanging, TimeSpan asked, TimeSpan answered)
    {
        var nodes = all.RemoveAll(static node => node.Role == "spare");
        var trouble = (WaitsForOperator ? nodes.SelectMany(TroubleText.SentencesOf).FirstOrDefault() : null) ?? FirstTroubleOf(nodes);
        if (isRingChanging || nodes.DistinctBy(static node => node.Belief?.RingVersion).Count() != 1) trouble ??= "the ring is changing";
        if (trouble is not null)
        {
            (_membership, NeedsRound) = (null, false);
            return TransferText.Backlog(nodes) is { } backlog ? $"{trouble}; {backlog}" : trouble;
        }

        var membership = string.Join(' ', nodes.Select(static node => (node.Node, node.Address, node.Belief)));
        if (membership != _membership)
        {
            (_membership, _passes, _passBegun) = (membership, 0, answered);
            _handedOver.Clear();
        }

        if (nodes.All(node => IsInPass(node.AntiEntropy!))) (_passes, _passBegun) = (_passes + 1, answered);
        _handedOver.UnionWith(nodes.Where(static node => node.Transfer?.HandingOver != true).Select(static node => node.Node));
        var failing = nodes.FirstOrDefault(static node => node.AntiEntropy!.Round?.Failed > 0);
        NeedsRound = _passes < Passes && (failing is null || answered >= _retryAt)
            && nodes.All(static node => node.AntiEntropy!.Round is not { Ended: false });
        if (NeedsRound) _retryAt = answered + PauseAfterFailure;
        if (_passes < Passes && failing is not null) return $"comparisons of {failing.Node} failed; /v1/cluster/repair says why";
        if (_passes < Passes) return TransferText.Backlog(nodes) ?? "replicas are being compared";
        return nodes.FirstOrDefault(node => !_handedOver.Contains(node.Node) || node.Hints?.Any(static to => to.Count > 0) == true)
            is { } holder ? $"{holder.Node} holds writes for other nodes" : null;

        bool IsInPass(NodeRepair repair) => repair.OldestExchangeSeconds < (asked - _passBegun).TotalSeconds;
    }

    /// <summary>True for a node that is sick, or is being refilled.</summary>
    public static bool IsUnfit(NodeState node) => node is { Condition.Cause: not (null or "far") } or { Transfer.Refilling: true };

    /// <summary>Why one of these nodes cannot stand in for a node that stops; null if all can.</summary>
    public static string? FirstTroubleOf(ImmutableArray<NodeState> nodes) =>
        nodes.Select(TroubleOf).FirstOrDefault(static trouble => trouble is not null);

    /// <summary>Asks the cluster once. Returns why no node may be stopped yet, or null.</summary>
    /// <exception cref="CommandException">The cluster refuses the caller.</exception>
    public async Task<string?> LookAsync(HttpClient http, CancellationToken cancellationToken)
    {
        var refusal = 0;
        try
        {
            var asked = Now;
            var nodes = await CallAsync(HttpMethod.Get, "nodes").ReadAsync(StatusJson.Default.NodeStates);
            var plans = await CallAsync(HttpMethod.Get, "plans").ReadAsync(PlanJson.Default.PlanList);
            var isChanging = plans.Plans.Any(static plan => plan.Status == "committed" || plan.Moving.Length > 0);
            var obstacle = Judge(nodes.Nodes, isChanging, asked, Now);
            if (NeedsRound && _mayRepair) await RepairAsync();
            return obstacle;
        }
        catch (Exception exception) when (exception is HttpRequestException or CommandException { ExitCode: ExitCode.Unavailable }
            || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            // The node at this address may be the one that restarts.
            return $"the cluster does not answer: {Failures.ReasonOf(exception)}";
        }

        async Task RepairAsync()
        {
            try
            {
                await CallAsync(HttpMethod.Post, "repair");
            }
            catch (CommandException) when (refusal == (int)HttpStatusCode.Forbidden)
            {
                // A key that may only monitor waits for anti-entropy's own comparisons.
                _mayRepair = false;
            }
        }

        Task<string> CallAsync(HttpMethod method, string path) => http.CallAsync(
            new(method, $"v1/cluster/{path}"), cancellationToken,
            status =>
            {
                refusal = status;
                var exitCode = status < 500 ? Failures.ExitCodeOf(status) : ExitCode.Unavailable;
                return ($"{http.BaseAddress}v1/cluster/{path} answers {status}.", exitCode);
            });
    }

    private static TimeSpan Now => TimeProvider.System.GetElapsedTime(0);

    private static string? TroubleOf(NodeState node) => node switch
    {
        { Status: not "up" } => $"{node.Node} is down",
        // A drained or far node is a sound replica, and may stay so for good. A sick one cannot stand in for a node that stops.
        { Condition: { Cause: not (null or "far") } sickness } => $"{node.Node} is sick: {sickness.Detail}",
        { AntiEntropy: null } => $"{node.Node} does not answer",
        _ when node.Belief?.Status != "alive" || node.SeenBy?.Values.Any(static seen => seen != "alive") == true =>
            $"not all nodes see {node.Node} alive",
        { AntiEntropy.Paused: true } => $"anti-entropy is paused on {node.Node}",
        { Role: not "member" } => $"{node.Node} is leaving",
        { Transfer.Refilling: true } => $"{node.Node} is being refilled",
        _ => null,
    };
}
