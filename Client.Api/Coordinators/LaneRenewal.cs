namespace OrleansKv.Client.Api.Coordinators;

/// <summary>Spreads the lanes anew after a node has started, so that it gets its share of the requests.</summary>
internal sealed class LaneRenewal(Lanes lanes, IClusterManifestProvider manifests, TimeProvider time) : BackgroundService
{
    /// <summary>Twice the time in which the client refreshes its list of gateways.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        await using var stop = stoppingToken.Register(timer.Dispose);
        // At the start all nodes count as new: the first list of gateways may lack some of them.
        HashSet<SiloAddress> known = [];
        while (true)
        {
            // The manifest names each process, also a restarted one behind a static list of gateways.
            var silos = manifests.Current.Silos.Keys.ToHashSet();
            // The list of gateways may lag behind the manifest.
            if (!await timer.WaitForNextTickAsync(CancellationToken.None)) return;
            if (!silos.IsSubsetOf(known)) lanes.Spread();
            known = silos;
        }
    }
}
