using OrleansKv.Membership;
using OrleansKv.Ring;

namespace OrleansKv.Silo.Nodes;

/// <summary>Tells when a node that was away may get requests again: it takes the place of a load balancer's health check.</summary>
internal static class NodeReadiness
{
    /// <summary>A node that is not ready after so long is let in all the same: its answers then tell what is wrong.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Waits until a node sees a majority of the members, or the patience is at its end.</summary>
    /// <param name="services">The node's.</param>
    /// <param name="cancellationToken">Ends the wait, too.</param>
    public static async Task WaitAsync(IServiceProvider services, CancellationToken cancellationToken)
    {
        var (ring, states) = (services.GetRequiredService<CurrentRing>(), services.GetRequiredService<IMemberStates>());
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(Patience);
        while (!SeesMajority() && !patience.IsCancellationRequested)
            await Task.Delay(CheckInterval, patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        bool SeesMajority()
        {
            var members = ring.Snapshot.Ring.Members;
            return members.Count(member => states.IsReachable(member.Node)) * 2 > members.Length;
        }
    }
}
