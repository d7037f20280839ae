using System.Threading.RateLimiting;
using OrleansKv.Client.Api.Access.Hot;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Redis;

/// <summary>Runs commands on a key. Every failure is a result.</summary>
internal interface IKeyStore
{
    int MaxValueBytes { get; }

    ValueTask<CommandResult> RunAsync(DatabaseKey key, CommandBatch batch);
}

/// <summary>The node's limits of client requests, and whether its store has a disk.</summary>
internal sealed record NodeLimits(int MaxValueBytes, int MaxRequests, long MaxBytesInFlight, TimeSpan RequestTimeout, bool IsDurable);

/// <summary>The way of all connections to the node's coordinator. Redis clients expect to wait under load, not to be refused.</summary>
internal sealed class KeyStore(
    ICommandRunner commands, Databases databases, HotKeys hot, NodeLimits limits, TimeProvider time, ILogger<KeyStore> logger)
    : IKeyStore, IDisposable
{
    /// <summary>The rest of the node's room is for HTTP, and for what other nodes forward.</summary>
    private const int Share = 8;

    private static readonly CommandResult Stopped = new(new RequestError(KvErrorCode.Overloaded, "The node has stopped.").NotDone());

    private static readonly CommandResult Failed = new(
        new(KvErrorCode.QuorumNotMet, "The call to the store failed; the node's log says why.") { Outcome = FailureOutcome.Unknown });

    private readonly ConcurrencyLimiter _room = new(new() { PermitLimit = PermitsOf(limits), QueueLimit = int.MaxValue });
    private readonly CancellationTokenSource _stopped = new();

    public int MaxValueBytes => limits.MaxValueBytes;

    public async ValueTask<CommandResult> RunAsync(DatabaseKey key, CommandBatch batch)
    {
        try
        {
            if (await databases.EnsureAsync(key.Database, _stopped.Token) is { } missing) return new(missing.NotDone());
            var stored = new ObjectKey(databases.BucketOf(key.Database), key.Key);
            for (var i = 0; hot.IsCounting && i < batch.Commands.Length; i++) hot.Note(stored);
            var weight = 1 + (batch.Bytes() * limits.MaxRequests / limits.MaxBytesInFlight);
            using var lease = await _room.AcquireAsync((int)Math.Min(weight, PermitsOf(limits)));
            for (var pause = TimeSpan.FromMilliseconds(5); !_stopped.IsCancellationRequested; pause *= 2)
            {
                var result = await commands.RunAsync(stored, batch, CancellationToken.None).AsTask().WaitAsync(_stopped.Token);
                var isRefused = result.Error is { Code: KvErrorCode.Overloaded, Outcome: FailureOutcome.NotDone };
                if (!isRefused || 2 * pause > limits.RequestTimeout) return result;
                await Task.Delay(pause, time);
            }

            return Stopped;
        }
        catch (Exception exception)
        {
            if (!_stopped.IsCancellationRequested) logger.CommandFailed(exception);
            return Failed;
        }
    }

    /// <summary>Ends all waiting.</summary>
    public void Dispose()
    {
        _stopped.Cancel();
        _room.Dispose();
    }

    private static int PermitsOf(NodeLimits limits) => Math.Max(1, limits.MaxRequests / Share);
}
