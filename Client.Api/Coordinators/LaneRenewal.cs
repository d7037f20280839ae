namespace OrleansKv.Client.Api.Coordinators;

/// <summary>Renews the lanes after a node has started, so that it gets its share of the requests.</summary>
internal sealed class LaneRenewal(Lanes lanes, IClusterManifestProvider manifests, TimeProvider time) : BackgroundService
{
    /// <summary>Twice the time in which the client refreshes its list of gateways.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        HashSet<SiloAddress> known = [];
        while (true)
        {
            // The manifest names each process, also a restarted one behind a static list of gateways.
            var silos = manifests.Current.Silos.Keys.ToHashSet();
            // The list of gateways may lag behind the manifest.
            await timer.WaitForNextTickAsync(stoppingToken);
            if (!silos.IsSubsetOf(known)) lanes.Renew(lanes.Start);
            known = silos;
        }
    }
}
