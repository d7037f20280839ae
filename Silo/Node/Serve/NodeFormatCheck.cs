using OrleansKv.Membership;
using OrleansKv.Ring;

namespace OrleansKv.Silo.Serve;

/// <summary>
/// Ends the start of a node whose release cannot work together with that of the others, before they count on it. All nodes of a cluster
/// have the same <see cref="NodeFormat"/>, so the first that answers speaks for the others.
/// </summary>
internal sealed partial class NodeFormatCheck(
    ILocalSiloDetails silo, ActiveNodes nodes, IGrainFactory grains, ILogger<NodeFormatCheck> logger, int own = NodeFormat.Version)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>A node that does not answer is not to hold up the start for long.</summary>
    private static readonly TimeSpan AskTime = TimeSpan.FromSeconds(1);

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(NodeFormatCheck), ServiceLifecycleStage.BecomeActive - 1, CheckAsync);

    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        foreach (var other in nodes.Names.Where(name => name != silo.Name))
        {
            if (await AskAsync(other, cancellationToken) is not { } format) continue;
            if (format == own) return;
            throw new OrleansConfigurationException(
                $"Node '{silo.Name}' stores and sends data in format {own}, and node '{other}' in format {format}. "
                + $"Run a release with format {format}.");
        }
    }

    /// <summary>The format of another node; null when it does not say.</summary>
    private async Task<int?> AskAsync(string other, CancellationToken cancellationToken)
    {
        try
        {
            var answer = grains.GetGrain<IRingAgreementGrain>(other).IntroduceAsync().AsTask();
            return (await answer.WaitAsync(AskTime, cancellationToken)).StoreFormat;
        }
        catch (Exception exception) when (!cancellationToken.IsCancellationRequested)
        {
            LogUnknown(logger, exception, other);
            return null;
        }
    }

    [LoggerMessage(5102, LogLevel.Debug, "Node {Other} did not say which format it has")]
    private static partial void LogUnknown(ILogger logger, Exception exception, string other);
}
