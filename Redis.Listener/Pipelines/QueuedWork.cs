using OrleansKv.Redis.Listener.Protocol;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>One command, or one transaction, that waits in <see cref="KeyQueues"/>. It has a place in the queue of each key.</summary>
/// <param name="batch">What to run.</param>
/// <param name="done">Gets the result, on any thread. The work is finished when its task ends.</param>
internal sealed class QueuedWork(KeyBatch batch, Func<CommandResult, Task> done)
{
    /// <summary>About the memory of a key's queue.</summary>
    private const int PlaceBytes = 192;

    private readonly long _batchBytes =
        batch.Commands.Sum(static each => RequestParser.SizeOf(each.Words)) + (PlaceBytes * batch.Keys.Length);

    private readonly bool _mayUnlock =
        Array.Exists(batch.Commands, static each => each.Script is not null || each.Needs.HasFlag(CommandNeeds.Delete));

    public QueuedWork(KeyBatch batch, Action<CommandResult> done)
        : this(batch, result =>
        {
            done(result);
            return Task.CompletedTask;
        })
    {
    }

    public KeyBatch Batch { get; } = batch;

    public ScriptKey[] Keys { get; } = batch.KeysAndWatched();

    public bool IsJoint { get; } = batch.IsJoint;

    public bool Writes { get; } = !batch.OnlyReads;

    /// <summary>The size of the PUBLISH commands of a MULTI, which run after its batch.</summary>
    public long MessageBytes { get; init; }

    public long Bytes => _batchBytes + MessageBytes;

    public long ArrivedAt { get; set; }

    /// <summary>How many of its keys have earlier work.</summary>
    public int BusyKeys { get; set; }

    /// <summary>Its place in the <see cref="PipelineOrder"/>.</summary>
    public LinkedListNode<QueuedWork> Place => field ??= new(this);

    /// <summary>Work with the same number may overlap.</summary>
    public long Run { get; set; }

    /// <summary>Whether it waits for earlier work on other keys.</summary>
    public bool IsHeld { get; set; }

    /// <summary>Whether a worker has it.</summary>
    public bool IsTaken { get; set; }

    /// <summary>The WATCH that it is one key of.</summary>
    public object? Whole { get; init; }

    /// <summary>No write overtakes a write on several keys.</summary>
    public bool HoldsUpWrites => Writes && IsJoint;

    /// <summary>Programs release a lock by a delete or a script, so those overtake nothing.</summary>
    public bool WaitsForAll => HoldsUpWrites || (Writes && _mayUnlock);

    /// <summary>Whether it can be part of a larger transaction. A changed watch, or the limits of a MULTI's scripts, are its own.</summary>
    public bool MayJoin => Batch is { Watched.Count: 0, Commands.Length: > 0, FirstScript: not { IsInTransaction: true } };

    /// <summary>False if the reply may be as large as the value.</summary>
    public bool HasSmallReply => Batch.Commands is [{ Script: null } only] && (!only.Needs.HasFlag(CommandNeeds.Read)
        || only.Spec.Name is "incr" or "incrby" or "decr" or "decrby" or "hincrby" or "exists" or "touch");

    private bool IsSingle => Batch is { Commands.Length: 1, IsTransaction: false };

    /// <summary>On several keys, only like commands go together. Others could make a read take locks, or make values travel.</summary>
    public bool GoesWith(QueuedWork other) => IsSingle && other.IsSingle && IsJoint == other.IsJoint && Batch.IsResp3 == other.Batch.IsResp3
        && (!IsJoint || (Batch.Commands[0].Spec == other.Batch.Commands[0].Spec && Batch.OnlyReads == other.Batch.OnlyReads));

    public bool IsPartWith(QueuedWork other) => Whole is not null && Whole == other.Whole;

    /// <summary>Whether both are the same command or script, each on one key.</summary>
    public bool Repeats(QueuedWork other) => IsSingle && other.IsSingle && !HoldsUpWrites && !other.HoldsUpWrites
        && Batch.Commands[0] is var own && other.Batch.Commands[0] is var theirs && own.Spec == theirs.Spec
        && (own.Script is null || own.Script.Source.AsSpan().SequenceEqual(theirs.Script!.Source));

    public Task FinishAsync(CommandResult result) => done(result.Error is { } error && Batch.OnlyReads ? new(error.NotDone()) : result);
}
