using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Redis;

/// <summary>A node's service for its Redis listener, which has checked the client's rights.</summary>
internal interface ICommandGrain
{
    /// <summary>Runs commands on one key of a linearizable bucket, as one atomic step and at most once.</summary>
    ValueTask<CommandResult> RunAsync(ObjectKey key, CommandBatch batch, CancellationToken cancellationToken);
}

/// <summary>Commands for one key. Without commands, it only reads the key's stamp.</summary>
/// <param name="Commands">The arguments of each command, with its name first.</param>
/// <param name="IsResp3">The protocol of the replies.</param>
/// <param name="Watched">The stamp that the key must still have; null for any.</param>
[GenerateSerializer, Immutable, Alias("kv.CommandBatch")]
internal sealed record CommandBatch(
    [property: Id(0)] byte[][][] Commands,
    [property: Id(1)] bool IsResp3 = false,
    [property: Id(2)] long? Watched = null)
{
    public long Bytes()
    {
        var bytes = 0L;
        foreach (var command in Commands)
            foreach (var argument in command) bytes += argument.Length;
        return bytes;
    }
}

/// <summary>What a batch did.</summary>
/// <param name="Error">Why it has no replies. The code is <see cref="KvErrorCode.PreconditionFailed"/> if a watched key changed.</param>
/// <param name="Replies">The encoded reply to each command.</param>
/// <param name="Stamp">Of the key's state afterwards. Each write, delete and expiry changes it.</param>
internal sealed record CommandResult(RequestError? Error, byte[][] Replies, long Stamp = 0);
