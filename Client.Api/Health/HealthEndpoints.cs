using System.Text.Json.Serialization;
using OrleansKv.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Health;

/// <summary>The checks that a supervisor asks: started, ready for requests, in reach of a quorum, alive.</summary>
internal sealed class HealthEndpoints(
    ClusterGrains grains, Lanes lanes, ApiOptions options, ClusteringState clustering, IHostApplicationLifetime lifetime,
    ProblemWriter problems, TimeProvider time, ILogger<HealthEndpoints> logger, ILocalSiloDetails? silo = null)
{
    private static readonly HealthDocument Ok = new("ok");

    /// <summary>Set by the first answer of the cluster.</summary>
    private volatile bool _started;

    /// <summary>Passes from the cluster's first answer on.</summary>
    public Task StartupAsync(HttpContext context) => _started ? AnswerAsync(context, Ok) : ReadyAsync(context);

    /// <summary>Passes while the cluster answers in time and the process is not stopping; without the clustering database it is degraded, and goes on.</summary>
    public Task ReadyAsync(HttpContext context) => WhenReadyAsync(context, () => PassAsync(context, null));

    /// <summary>Passes while it is ready, and reaches enough nodes for a write with the default quorum.</summary>
    public Task WritableAsync(HttpContext context) => WhenReadyAsync(context, () => CheckAsync(
        context, static node => (node.IsWritable, node.WriteTrouble), "Not writable: too few nodes can be reached."));

    /// <summary>Passes while it is ready, and reaches more than half of the nodes with a vote.</summary>
    public Task MajorityAsync(HttpContext context) => WhenReadyAsync(context, () => CheckAsync(
        context, static node => (node.HasMajority, node.MajorityTrouble), "No majority: too few nodes can be reached."));

    /// <summary>Passes while it is ready, and holds its share of the data. A standalone front door has no share.</summary>
    public Task CompleteAsync(HttpContext context) => silo is null ? ReadyAsync(context) : WhenReadyAsync(context, () => CheckAsync(
        context, static node => (node.Lack is null, node.Lack), "The node did not answer.", mindsHandicap: false));

    /// <summary>Passes while the process answers at all.</summary>
    public Task LiveAsync(HttpContext context) => AnswerAsync(context, Ok);

    private async Task WhenReadyAsync(HttpContext context, Func<Task> answer)
    {
        var reason = lifetime.ApplicationStopping.IsCancellationRequested
            ? "the process is stopping"
            : await AskClusterAsync(context.RequestAborted);
        if (reason is not null)
        {
            await problems.WriteAsync(context, ProblemKind.ClusterUnavailable, $"Not ready: {reason}.");
            return;
        }
        _started = true;
        await answer();
    }

    private Task PassAsync(HttpContext context, string? trouble) =>
        AnswerAsync(context, (trouble ?? clustering.Failure) is { } reason ? new HealthDocument("degraded", reason) : Ok);

    private async Task CheckAsync(
        HttpContext context, Func<NodeHealth, (bool Passes, string? Trouble)> judge, string refusal, bool mindsHandicap = true)
    {
        // One gateway that fails, or is cut off, does not make a front door fail.
        for (var left = Math.Min(2, lanes.Count); left > 0; left--)
        {
            var lane = lanes.Next();
            try
            {
                var cluster = grains.At<IClusterGrain>(lane);
                var node = await (cluster as IHealthGrain ?? cluster.AsReference<IHealthGrain>()).GetHealthAsync().AsTask()
                    .WaitAsync(options.HealthTimeout, time, context.RequestAborted);
                if (silo is not null) context.Response.Headers[HeaderNames.NodeId] = node.NodeId;
                var (passes, trouble) = judge(node);
                // A front door outside a node serves through all nodes. That one of them is sick or drained says nothing of it.
                var handicap = silo is null ? null : node.Handicap;
                if (!passes || (mindsHandicap && handicap is not null && node.HasFitterPeer))
                {
                    refusal = (passes ? handicap : trouble) ?? refusal;
                    continue;
                }

                // Full replicas refuse at every node alike. Failing would only take reads and deletes away too.
                await PassAsync(context, node.IsFull ? "Writes are refused because disks or memory are full." : trouble ?? handicap);
                return;
            }
            catch (Exception exception) when (exception is TimeoutException or ClusterUnavailableException or OrleansException)
            {
                lanes.Suspect(lane);
                if (left == 1) logger.NotReady(exception);
            }
        }
        await problems.WriteAsync(context, ProblemKind.ClusterUnavailable, refusal);
    }

    /// <summary>Null when the cluster answers in time, else why it is not ready. One gateway that fails does not make a front door unready.</summary>
    private async Task<string?> AskClusterAsync(CancellationToken cancellationToken)
    {
        var failure = await AskClusterAsync(lanes.Next(), cancellationToken);
        if (failure is not null && lanes.Count > 1) failure = await AskClusterAsync(lanes.Next(), cancellationToken);
        if (failure is null) return null;
        // Until the first answer this is the usual course of a start.
        if (_started) logger.NotReady(failure);
        return failure is TimeoutException ? "the cluster did not answer in time" : "the call to the cluster failed";
    }

    private async Task<Exception?> AskClusterAsync(int lane, CancellationToken cancellationToken)
    {
        try
        {
            await grains.At<IClusterGrain>(lane).GetClusterAsync().AsTask().WaitAsync(options.HealthTimeout, time, cancellationToken);
            return null;
        }
        catch (AccessRefusedException)
        {
            // The cluster answers; it tells nobody about itself without a key.
            return null;
        }
        catch (Exception exception) when (exception is TimeoutException or ClusterUnavailableException or OrleansException)
        {
            lanes.Suspect(lane);
            return exception;
        }
    }

    private static Task AnswerAsync(HttpContext context, HealthDocument document) => JsonText.WriteAsync(context, document, ApiJson.Default.HealthDocument);
}

/// <summary>What a health check that passes answers.</summary>
/// <param name="Status"><c>ok</c>, or <c>degraded</c>: requests are served, but something that an operator should see to is amiss.</param>
/// <param name="Reason">What is amiss; null when nothing is.</param>
internal sealed record HealthDocument(string Status, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Reason = null);
