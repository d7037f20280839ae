namespace OrleansKv.Topology.Membership;

/// <summary>
/// Calls that a starting node makes to its own grains. Orleans gives each call a fixed time, which a process that is starved of processor
/// time can exceed. A new start would be no faster, so the call is repeated.
/// </summary>
internal sealed class StartupCalls(IGrainFactory grains, ILocalSiloDetails silo, ILogger<StartupCalls> logger)
{
    /// <summary>Calls the node's grain until it answers, or the start is cancelled. The call must be safe to repeat.</summary>
    public async Task RunAsync<TGrain>(Func<TGrain, Task> call, CancellationToken starting) where TGrain : IGrainWithStringKey
    {
        while (true)
        {
            try
            {
                await call(grains.GetGrain<TGrain>(silo.Name));
                return;
            }
            catch (TimeoutException)
            {
                starting.ThrowIfCancellationRequested();
                logger.StartIsSlow();
            }
        }
    }
}
