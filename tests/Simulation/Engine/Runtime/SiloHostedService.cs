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
            await InTurnsAsync(() => _lifecycle.OnStart(cancellationToken));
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

    /// <summary>
    /// Orleans starts a silo's parts on a scheduler too. The host must go on outside of it, or .NET would send it to the thread pool.
    /// </summary>
    private Task InTurnsAsync(Func<Task> work)
    {
        var ended = new TaskCompletionSource();
        _ = Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.None, silo.Scheduler).Unwrap().ContinueWith(
            task => silo.Executor.Execute(new ActionWorkItem(() => ended.SetFromTask(task))), silo.Scheduler);
        return ended.Task;
    }

    private Task ShutDownAsync()
    {
        silo.Membership.SetStatus(SiloStatus.ShuttingDown);
        return Task.CompletedTask;
    }
}
