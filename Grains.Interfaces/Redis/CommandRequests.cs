using System.Runtime.InteropServices;

namespace OrleansKv.Redis;

/// <summary>The coordinator's Redis commands. Closed to clients: the node's listener calls it, and has checked the rights.</summary>
[Alias("kv.IRedisGrain"), DefaultGrainType("coordinator")]
internal interface IRedisGrain : IGrainWithIntegerKey
{
    /// <summary>Runs commands on one key of a linearizable bucket, as one atomic step and at most once.</summary>
    [Alias("Run")]
    ValueTask<CommandResult> RunAsync(ObjectKey key, CommandBatch batch, CancellationToken cancellationToken);

    /// <summary>Activates the coordinator, for a call that cannot be a message. Only its own node calls this.</summary>
    [Alias("Wake")]
    Task WakeAsync();
}

/// <summary>A node's service that reaches its <see cref="IRedisGrain"/> without a message.</summary>
internal interface ICommandRunner
{
    ValueTask<CommandResult> RunAsync(ObjectKey key, CommandBatch batch, CancellationToken cancellationToken);
}

/// <summary>Commands for one key. Without commands, it only reads the key's stamp.</summary>
/// <param name="Commands">The arguments of each command, with its name first.</param>
/// <param name="IsResp3">The protocol of the replies.</param>
/// <param name="Watched">The stamp that the key must still have; null for any.</param>
[GenerateSerializer, Immutable, Alias("kv.CommandBatch")]
internal sealed record CommandBatch(
    [property: Id(0)] ImmutableArray<ByteStrings> Commands,
    [property: Id(1)] bool IsResp3 = false,
    [property: Id(2)] long? Watched = null)
{
    /// <summary>Room for the replies and the new value. A batch that needs more changes nothing, and gets no replies.</summary>
    [Id(3)]
    public long? MaxBytes { get; init; }

    /// <summary>Whether a command that meets a limit aborts them all. A proposer below feature level 3 may ignore it.</summary>
    [Id(4)]
    public bool IsTransaction { get; init; }

    /// <summary>Set after <see cref="Consensus.AnswerKind.NeedsTime"/>: it may read many pages of a large collection.</summary>
    [Id(5)]
    public bool IsLong { get; init; }

    public static CommandBatch Of(byte[][][] commands, bool isResp3 = false, long? watched = null) =>
        new([.. Array.ConvertAll(commands, ByteStrings.Of)], isResp3, watched);

    public long Bytes() => Commands.Aggregate(0L, static (sum, command) => sum + command.Bytes());

    public byte[][][] ToArrays() => Array.ConvertAll(ImmutableCollectionsMarshal.AsArray(Commands)!, static command => command.Items);
}

/// <summary>What a batch did.</summary>
/// <param name="Error">Why it has no replies. The code is <see cref="KvErrorCode.PreconditionFailed"/> if a watched key changed.</param>
/// <param name="Replies">The encoded reply to each command; unset after an error.</param>
/// <param name="Stamp">Of the key's state afterwards. Each write, delete and expiry changes it.</param>
[GenerateSerializer, Immutable, Alias("kv.CommandResult")]
internal sealed record CommandResult(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] ByteStrings Replies = default,
    [property: Id(2)] long Stamp = 0)
{
    /// <summary>The least that the batch needs, if <see cref="CommandBatch.MaxBytes"/> kept it from running.</summary>
    [Id(3)]
    public long? NeededBytes { get; init; }

    /// <summary>The batch did not run, because a script needs more steps or memory than this attempt allowed.</summary>
    [Id(4)]
    public bool NeedsEffort { get; init; }
}
