using System.Threading.RateLimiting;
using OrleansKv.Redis.Listener.Pipelines;

namespace OrleansKv.Redis.Listener.Scripts;

/// <summary>Where longer scripts wait for their turn. Here they hold no key, and none of the room that other commands need.</summary>
internal sealed class ScriptLanes(NodeLimits limits, TimeProvider time) : IDisposable
{
    public const string Busy = "Too many long scripts are waiting.";

    // A medium run spends much of its turn on the network and the disk.
    private readonly ConcurrencyLimiter _medium = Lane(8 * ScriptThreads.Width), _large = Lane(ScriptThreads.Width);

    /// <summary>Null if no turn came in time, or the caller is gone. A connection has one place in the queue of large runs.</summary>
    public async ValueTask<IDisposable?> EnterAsync(ScriptEffort effort, StoreCaller? caller)
    {
        if (effort == ScriptEffort.Medium) return await AcquireAsync(_medium, caller?.Aborted ?? default);
        if (caller is not null) await caller.ScriptTurn.WaitAsync();
        try
        {
            using var patience = new CancellationTokenSource(limits.RequestTimeout, time);
            return caller is { Aborted.IsCancellationRequested: true } ? null : await AcquireAsync(_large, patience.Token);
        }
        finally
        {
            caller?.ScriptTurn.Release();
        }
    }

    public void Dispose()
    {
        _medium.Dispose();
        _large.Dispose();
    }

    private static ConcurrencyLimiter Lane(int width) => new(new() { PermitLimit = width, QueueLimit = int.MaxValue });

    private static async ValueTask<IDisposable?> AcquireAsync(ConcurrencyLimiter lane, CancellationToken cancellationToken)
    {
        try
        {
            return await lane.AcquireAsync(1, cancellationToken) is { IsAcquired: true } lease ? lease : null;
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            return null;
        }
    }
}
