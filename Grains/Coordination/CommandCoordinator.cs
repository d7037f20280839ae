using OrleansKv.Consensus;
using OrleansKv.Redis;
using OrleansKv.Replicas;
using OrleansKv.Telemetry;

namespace OrleansKv.Coordination;

/// <summary>Admits Redis commands like any other request. It only forwards them to a proposer, so it needs no grain's turn.</summary>
internal sealed class CommandCoordinator(RequestRunner runner, LinearizableRequests linearizable, CoordinationOptions options)
    : ICommandGrain
{
    public ValueTask<CommandResult> RunAsync(ObjectKey key, CommandBatch batch, CancellationToken cancellationToken) => runner.MeasureAsync(
        KvOperation.Redis, this, (key, batch), Math.Min(batch.Bytes(), options.MaxValueBytes),
        static (self, request) => self.RunCoreAsync(request.key, request.batch),
        static (_, error) => new CommandResult(error, []), static result => result.Error, cancellationToken);

    private async Task<CommandResult> RunCoreAsync(ObjectKey key, CommandBatch batch)
    {
        var (refusal, target) = await runner.PrepareAsync(key, r: null, w: null, timeout: null, sloppy: null);
        if (target is { IsLinearizable: true }) return await linearizable.RunCommandsAsync(target, batch);
        return new CommandResult(refusal ?? RequestRules.Invalid($"The bucket {key.Bucket} is not linearizable.").NotDone(), []);
    }
}
