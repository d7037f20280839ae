using Orleans.Configuration;

namespace OrleansKv.Testing;

/// <summary>How the silos of a test differ from those of a real cluster.</summary>
internal static class TestSilo
{
    public static void Configure(ISiloBuilder silo)
    {
        // A silo that was killed refuses connections: a few probes are enough, and they need not be far apart.
        silo.Configure<ClusterMembershipOptions>(static membership =>
        {
            membership.ProbeTimeout = TimeSpan.FromSeconds(2);
            membership.MinProbeTimeout = TimeSpan.FromMilliseconds(250);
            membership.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(2);
        });
        // By default a silo takes 19 MB for the addresses of a million grains. Orleans forces a full garbage collection whenever a silo
        // starts, and that goes through these tables of all silos in the process.
        silo.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 10_000);
    }
}
