using OrleansKv.Redis;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Table;

namespace OrleansKv.Coordination;

internal sealed partial class CoordinatorGrain : IRedisGrain
{
    ValueTask<CommandResult> IRedisGrain.RunAsync(ObjectKey key, CommandBatch batch, CancellationToken cancellationToken) =>
        _runner.MeasureAsync(
            KvOperation.Redis, this, (key, batch), Math.Min(batch.Bytes(), _peers.Options.MaxValueBytes),
            static (self, request) => self.RunCommandsAsync(request.key, request.batch),
            static (_, error) => new CommandResult(error), static result => result.Error, cancellationToken);

    Task IRedisGrain.WakeAsync()
    {
        _own.Add(this.GetPrimaryKeyLong(), this);
        return Task.CompletedTask;
    }

    private async Task<CommandResult> RunCommandsAsync(ObjectKey key, CommandBatch batch)
    {
        var effect = KeyCommands.EffectOf(batch.ToArrays());
        var (refusal, target) = await _runner.PrepareAsync(
            key, r: null, w: null, timeout: null, sloppy: null, adds: effect == CommandEffect.Grows ? batch.Bytes() : null,
            kind: static (name, bucket) =>
                bucket.Consistency == Consistency.Linearizable ? null : $"The bucket {name} is not linearizable.");
        if (target is null) return new CommandResult(refusal);
        using var room = target.Room;
        var (error, answer, _) = await _linearizable.RunCommandsAsync(target, batch, effect);
        return answer switch
        {
            { Replies: { } replies } => new(null, replies, answer.Number),
            { Kind: AnswerKind.NeedsRoom } => new(Error: null) { NeededBytes = answer.Number },
            { Kind: AnswerKind.NeedsEffort } => new(Error: null) { NeedsEffort = true },
            // A proposer that does not know the action takes it for a read.
            _ => new(error ?? RequestRules.Invalid("A node does not know Redis commands. Upgrade all nodes.").NotDone()),
        };
    }
}
