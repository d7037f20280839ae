using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Plans;

namespace OrleansKv.Commands.Kubernetes;

/// <summary>
/// The preStop hook of a node's pod. A StatefulSet that starts its pods in parallel deletes one for an update even while another is down,
/// and deletes them for a smaller size without asking. A deleted pod runs on until its hook ends, so the waiting happens here.
/// </summary>
/// <param name="name">The pod, and its node.</param>
/// <param name="kubernetes">Tells why the pod stops.</param>
/// <param name="node">Calls the pod's own node.</param>
/// <param name="error">Takes what could not be reported as an event.</param>
/// <param name="time">The time.</param>
internal sealed class StopGuard(string name, KubernetesApi kubernetes, HttpClient node, TextWriter error, TimeProvider time)
{
    /// <summary>The end of the grace period is left to the node's orderly stop.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    /// <summary>Kubernetes forgets an event after an hour.</summary>
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMinutes(30);

    private readonly PlanClient _plans = new(node);
    private HealthWait _health = new();
    private Metadata _own = new(name);
    private (string? Text, DateTimeOffset At) _reported;

    /// <summary>Returns when the node may stop, or must.</summary>
    /// <exception cref="CommandException">Kubernetes refuses the pod's service account.</exception>
    public async Task RunAsync(CancellationToken token)
    {
        while (await LookAsync(token) is { } obstacle)
        {
            await ReportAsync($"Waiting: {TerminalText.OneLine(obstacle).TrimEnd('.')}.", token);
            await Task.Delay(Interval, time, token);
        }
    }

    /// <summary>Returns why the node may not stop yet, or null.</summary>
    public async Task<string?> LookAsync(CancellationToken token)
    {
        try
        {
            var set = await kubernetes.FindStatefulSetAsync(SetOf(name), token);
            if (set is not { Metadata.DeletionTimestamp: null, Spec.Replicas: > 0 }) return null;
            // A namespace that is deleted loses its pods first, and keeps the StatefulSet until they are gone.
            if (await kubernetes.FindNamespaceAsync(token) is not { Metadata.DeletionTimestamp: null }) return null;
            var pods = await kubernetes.ListPodsAsync(set, token);
            // Without a deletion, the kubelet restarts the container or shuts the worker down, and allows only seconds.
            if (pods.FirstOrDefault(pod => pod.Metadata.Name == name) is not { Metadata.DeletionTimestamp: not null } own) return null;
            _own = own.Metadata;
            return IsOutOfTime ? null : await AskNodeAsync(set.Spec.Replicas, own, pods, token);
        }
        catch (HttpRequestException exception) when (exception.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
        {
            // An uninstall removes the service account before the pods, so this must not hold them up.
            throw new CommandException($"The node stops without a check, because Kubernetes answers {exception.Message}");
        }
        catch (Exception exception) when (IsFailedCall(exception, token))
        {
            return IsOutOfTime ? null : $"Kubernetes does not answer: {exception.Message}";
        }
    }

    private bool IsOutOfTime => _own.DeletionTimestamp - time.GetUtcNow() <= StopTime;

    private static string SetOf(string pod) => pod[..Math.Max(0, pod.LastIndexOf('-'))];

    private static bool IsFailedCall(Exception exception, CancellationToken token) =>
        exception is HttpRequestException or CommandException or JsonException
        || (exception is OperationCanceledException && !token.IsCancellationRequested);

    private async Task<string?> AskNodeAsync(int size, Pod own, ImmutableArray<Pod> pods, CancellationToken token)
    {
        ImmutableArray<NodeState> nodes = default;
        try
        {
            nodes = (await _plans.ListNodesAsync(token)).RemoveAll(static each => each.Role == "spare");
            if (nodes.FirstOrDefault(each => each.Node == name) is not { } self) return null;
            if (IsBeyond(size, name)) return await LeaveAsync(size, nodes, token);
            // It is in nobody's quorum, and the update that deletes it may be the repair.
            if (nodes.Remove(self).All(static each => each.Status != "up")) return null;
            if (!HealthWait.IsUnfit(self))
                return await WaitInTurnAsync(pods.Where(pod => nodes.Any(each => each.Node == pod.Metadata.Name)), token);
            // The pods before it in the queue wait until it is fit again, and comparisons with it may never end.
            _health = new();
            return HealthWait.FirstTroubleOf(nodes.Remove(self));
        }
        catch (Exception exception) when (IsFailedCall(exception, token))
        {
            if (!nodes.IsDefault) return exception.Message;
            // A node that is starting, frozen or broken serves nobody. But one that has to leave gets no other pod to do it in.
            var isNeeded = IsBeyond(size, name) || own.Status?.Conditions?.Contains(new PodCondition("Ready", "True")) == true;
            return isNeeded ? $"its node does not answer: {Failures.ReasonOf(exception)}" : null;
        }
    }

    private static bool IsBeyond(int size, string pod) => Resizing.NumberOf(pod) >= size;

    /// <summary>All pods beyond the size try the same plan. One succeeds, and the others find it at their next look.</summary>
    private async Task<string> LeaveAsync(int size, ImmutableArray<NodeState> nodes, CancellationToken token)
    {
        if (nodes.FirstOrDefault(each => each.Status != "up" && IsBeyond(size, each.Node)) is { } gone)
        {
            var all = nodes.Max(static each => Resizing.NumberOf(each.Node)) + 1;
            return $"{gone.Node} has stopped before it left the ring. Set replicas to {all} again, and lower it when that node is up";
        }

        if (Resizing.Below(size, nodes) is [_, ..] changes) await _plans.BeginAsync(new NewPlan(changes), token);
        var plan = (await _plans.ListAsync(token)).Plans.LastOrDefault(static plan => plan.Moving.Length > 0);
        if (plan is null) return "it leaves the ring";
        // At first the nodes have not reported yet, and seem to be away.
        var obstacle = plan.Moving.Any(static range => range.AgeSeconds > ReportInterval.TotalSeconds) ? PlanText.Obstacle(plan) : "";
        return $"it leaves the ring: {PlanText.Progress(plan).Trim()}{obstacle}";
    }

    /// <summary>Deleted pods stop in the order of their deadlines. Each then waits for the one before it, which is down.</summary>
    private async Task<string?> WaitInTurnAsync(IEnumerable<Pod> members, CancellationToken token)
    {
        var first = members.Select(static pod => pod.Metadata).Where(static pod => pod.DeletionTimestamp is not null)
            .OrderBy(static pod => pod.DeletionTimestamp).ThenBy(static pod => pod.Name, StringComparer.Ordinal).First();
        if (first.Name == name) return await _health.LookAsync(node, token);
        _health = new();
        return $"{first.Name} stops first";
    }

    private async Task ReportAsync(string text, CancellationToken token)
    {
        var now = time.GetUtcNow();
        if (now - _reported.At < (text == _reported.Text ? RepeatInterval : ReportInterval)) return;
        _reported = (text, now);
        try
        {
            await kubernetes.ReportAsync(_own, "WaitingToStop", text, now, token);
        }
        catch (Exception exception) when (IsFailedCall(exception, token))
        {
            await error.WriteLineAsync($"{text} (Kubernetes took no event: {exception.Message})");
        }
    }
}
