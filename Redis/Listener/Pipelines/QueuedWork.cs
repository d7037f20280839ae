namespace OrleansKv.Redis;

/// <summary>One command, or one transaction, that waits in <see cref="KeyQueues"/>. It has a place in the queue of each key.</summary>
/// <param name="batch">What to run.</param>
/// <param name="done">Gets the result, on any thread.</param>
internal sealed class QueuedWork(KeyBatch batch, Action<CommandResult> done)
{
    /// <summary>About the memory of a key's queue.</summary>
    private const int PlaceBytes = 192;

    public KeyBatch Batch { get; } = batch;

    public ScriptKey[] Keys { get; } = batch.KeysAndWatched();

    public bool IsJoint { get; } = batch.IsJoint;

    public long Bytes { get; } = batch.Commands.Sum(static each => RequestParser.SizeOf(each.Words)) + (PlaceBytes * batch.Keys.Length);

    public long ArrivedAt { get; set; }

    /// <summary>How many of its keys have earlier work.</summary>
    public int BusyKeys { get; set; }

    /// <summary>Runs in its place if the store refuses it as a transaction.</summary>
    public KeyByKey? Fallback { get; init; }

    /// <summary>False if the reply may be as large as the value.</summary>
    public bool HasSmallReply => Batch.Commands is [{ Script: null } only] && (!only.Needs.HasFlag(CommandNeeds.Read)
        || only.Spec.Name is "incr" or "incrby" or "decr" or "decrby" or "hincrby" or "exists" or "touch");

    private bool IsSingle => Batch is { Commands: [{ Script: null or { IsInTransaction: false } }], Watched.Count: 0 };

    /// <summary>On several keys, only like commands go together. Others could make a read take locks, or make values travel.</summary>
    public bool GoesWith(QueuedWork other) => IsSingle && other.IsSingle && IsJoint == other.IsJoint && Batch.IsResp3 == other.Batch.IsResp3
        && (!IsJoint || (Batch.Commands[0].Spec == other.Batch.Commands[0].Spec && Batch.OnlyReads == other.Batch.OnlyReads));

    public void Finish(CommandResult result) => done(result.Error is { } error && Batch.OnlyReads ? new(error.NotDone()) : result);
}
