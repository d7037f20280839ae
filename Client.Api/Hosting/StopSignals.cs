using System.Runtime.InteropServices;
using Microsoft.Extensions.Hosting.Internal;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>SIGTERM and Ctrl-C, also before a host is there to see to them.</summary>
internal sealed class StopSignals : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly PosixSignalRegistration _terminate;
    private readonly PosixSignalRegistration _interrupt;

    public StopSignals()
    {
        _terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Handle);
        _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Handle);
    }

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken Token => _stop.Token;

    /// <summary>Whether a start ended because it was cancelled. Orleans has an exception of its own for that.</summary>
    public static bool IsCancellation(Exception exception) => exception is OperationCanceledException or OrleansLifecycleCanceledException;

    /// <summary>
    /// Makes the host's signal handler only cancel <see cref="Token"/>. If the handler stopped the host itself, the host could end before
    /// the token shows why. The caller must run the host with the token.
    /// </summary>
    public void AddTo(IServiceCollection services) => services.AddSingleton<IHostLifetime>(provider =>
        ActivatorUtilities.CreateInstance<ConsoleLifetime>(
            provider, new StopByToken(provider.GetRequiredService<IHostApplicationLifetime>(), _stop)));

    public void Dispose()
    {
        // The token's source stays usable, because a handler may still run. It holds nothing that has to be freed.
        _terminate.Dispose();
        _interrupt.Dispose();
    }

    private void Handle(PosixSignalContext context)
    {
        context.Cancel = true;
        _stop.Cancel();
    }

    private sealed class StopByToken(IHostApplicationLifetime host, CancellationTokenSource stop) : IHostApplicationLifetime
    {
        public CancellationToken ApplicationStarted => host.ApplicationStarted;

        public CancellationToken ApplicationStopping => host.ApplicationStopping;

        public CancellationToken ApplicationStopped => host.ApplicationStopped;

        public void StopApplication() => stop.Cancel();
    }
}
