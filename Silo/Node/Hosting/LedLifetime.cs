namespace OrleansKv.Silo.Nodes;

/// <summary>The life of a node that somebody else starts and stops: signals such as Ctrl-C, which reach all that run in a terminal, are for that one alone.</summary>
internal sealed class LedLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
