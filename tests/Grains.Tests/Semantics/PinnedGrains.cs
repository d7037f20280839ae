using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Hosting;
using OrleansKv.Pinning;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Semantics;

/// <summary>The product's own placement, which these tests are about, without the rest of the product.</summary>
internal static class PinnedGrains
{
    public static void Add(ISiloBuilder silo)
    {
        silo.Services.AddSingleton<ActiveNodes>();
        silo.AddPlacementDirector<PinnedPlacement, PinnedPlacementDirector>();
        silo.AddGrainDirectory(PinnedPlacement.Directory, static (_, _) => new PinnedGrainDirectory());
    }
}
