using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Access;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>
/// Ends a front door without a node that listens beyond loopback, if its cluster has no access keys. It asks before the web server starts.
/// A cluster that cannot tell yet is asked again while the door runs, and the <see cref="AccessGate"/> keeps other machines out.
/// </summary>
internal sealed class ProtectedDoor(string refusal, AccessAnswers answers, IHostApplicationLifetime lifetime, TimeProvider time)
    : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private bool _isKnown;

    /// <summary>Why it has stopped the application; null if it has not.</summary>
    public string? Refusal { get; private set; }

    /// <summary>Call it after the Orleans client was added, which must start first.</summary>
    public static void AddTo(IServiceCollection services, string refusal) =>
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<ProtectedDoor>(provider, refusal))
            .AddHostedService(static provider => provider.GetRequiredService<ProtectedDoor>());

    /// <exception cref="OrleansConfigurationException">The door must not start.</exception>
    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        await AskAsync(cancellationToken);
        if (Refusal is not null) throw new OrleansConfigurationException(Refusal);
        await base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!_isKnown)
        {
            await Task.Delay(Interval, time, stoppingToken);
            await AskAsync(stoppingToken);
        }

        if (Refusal is not null) lifetime.StopApplication();
    }

    private async Task AskAsync(CancellationToken cancellationToken)
    {
        try
        {
            var answer = await answers.FindAsync(null, cancellationToken);
            _isKnown = answer.State != AccessState.Unknown;
            if (answer is { State: AccessState.Off, IsOpenToAnyone: false }) Refusal = refusal;
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            // The cluster does not answer. Requests and health checks fail alike, and say so.
        }
    }
}
