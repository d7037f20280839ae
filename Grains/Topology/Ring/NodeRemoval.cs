using Microsoft.Extensions.Hosting;

namespace OrleansKv.Topology.Ring;

/// <summary>Stops this node once it learns that its cluster has removed it, from the ring or from a peer's refusal.</summary>
internal sealed class NodeRemoval(ILocalSiloDetails silo, ILogger<NodeRemoval> logger, IHostApplicationLifetime? lifetime = null)
{
    private bool _isStopping;

    public void Stop(long ringVersion)
    {
        if (Interlocked.Exchange(ref _isStopping, true)) return;
        logger.Removed(silo.Name, ringVersion);
        lifetime?.StopApplication();
    }
}
