using Microsoft.Extensions.Hosting;

namespace OrleansKv.Simulation.Engine;

/// <summary>Starts and stops the silo with its host.</summary>
internal sealed class SiloHostedService(SiloRuntime silo, IEnumerable<ILifecycleParticipant<ISiloLifecycle>> participants) : IHostedService
{
    private readonly LifecycleStages _lifecycle = new();

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        silo.Cluster.Join(silo);
        _lifecycle.Subscribe(
            "Membership",
            ServiceLifecycleStage.BecomeActive,
            _ => silo.Membership.StartAsync(),
            _ => ShutDownAsync());
        _lifecycle.Subscribe("Activations", ServiceLifecycleStage.GrainDeactivation, static _ => Task.CompletedTask, silo.DeactivateAllAsync);
        foreach (var participant in participants) participant.Participate(_lifecycle);
        try
        {
            await _lifecycle.OnStart(cancellationToken);
        }
        catch
        {
            await StopAsync(CancellationToken.None);
            throw;
        }
    }

    /// <summary>A killed silo is not stopped: its hooks must not run.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (!silo.IsRunning) return;
        try
        {
            await _lifecycle.OnStop(cancellationToken);
            silo.Close();
        }
        catch (Exception exception)
        {
            // A part that did not stop must not go on either.
            EngineLog.StopFailed(silo.Log, exception, silo.Name);
            silo.Kill();
        }

        silo.Membership.Stop();
    }

    private Task ShutDownAsync()
    {
        silo.Membership.SetStatus(SiloStatus.ShuttingDown);
        return Task.CompletedTask;
    }
}
