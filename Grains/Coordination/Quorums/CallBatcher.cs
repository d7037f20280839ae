using System.Buffers;
using System.Runtime.InteropServices;
using OrleansKv.Configuration;
using OrleansKv.Pacing;
using OrleansKv.Replicas;

namespace OrleansKv.Coordination.Batches;

/// <summary>
/// Sends calls of one kind to one node. A message costs more than the call in it, so calls that are ready together share one. No call
/// waits for a timer, or for the answer to an earlier message. Shared by all coordinators of a node.
/// </summary>
internal sealed class CallBatcher<TAnswer>
{
    /// <summary>A batch stays below the size from which .NET keeps an array on its heap for large objects.</summary>
    internal const int MaxBytes = 64 * 1024;

    /// <summary>For so long after a batch has failed, calls go alone: a node of an earlier release fails every batch.</summary>
    internal static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private List<BatchedCall<TAnswer>>? _open;
    private long _openBytes;
    private long? _failedAt;

    /// <summary>True while a batch waits to be sent, and takes more calls.</summary>
    public bool IsGathering => Volatile.Read(ref _open) is not null;

    /// <summary>Makes a call. It goes alone, and at once, if it is large or no other request runs.</summary>
    public Task<TAnswer> SendAsync(BatchedCall<TAnswer> call, BatchPace pace)
    {
        if (pace.RunningRequests <= 1 || call.MaxLength > MaxBytes / 2 || !TryAdd(call, pace.Time, out var begun))
            return call.SendAloneAsync().AsTask();
        if (begun is not null) _ = SendBatchAsync(begun, pace);
        return call.Task;
    }

    private bool TryAdd(BatchedCall<TAnswer> call, TimeProvider time, out List<BatchedCall<TAnswer>>? begun)
    {
        begun = null;
        lock (_lock)
        {
            if (_failedAt is { } at && time.GetElapsedTime(at) < Pause) return false;
            if (_open is null || _openBytes + call.MaxLength > MaxBytes) (_open, _openBytes) = (begun = [], 0);
            _openBytes += call.MaxLength;
            _open.Add(call);
            return true;
        }
    }

    private async Task SendBatchAsync(List<BatchedCall<TAnswer>> calls, BatchPace pace)
    {
        var started = pace.Time.GetTimestamp();
        await pace.Work.YieldAsync();
        lock (_lock)
        {
            if (_open == calls) _open = null;
        }

        try
        {
            var answers = (await calls[0].SendBatchAsync(Write(calls))).Value;
            for (var i = 0; i < calls.Count; i++)
            {
                if (answers[i] == IKeyRangeGrain.SendAlone) _ = SendAgainAsync(calls[i]);
                else calls[i].SetResult(calls[i].AnswerOf(answers[i]));
            }
        }
        catch (Exception exception)
        {
            lock (_lock) _failedAt = pace.Time.GetTimestamp();
            // To merge or read twice does no harm. But once the replica has had its time, no request waits for it any more.
            if (pace.Time.GetElapsedTime(started) < pace.Options.ReplicaTimeout) calls.ForEach(call => _ = SendAgainAsync(call));
            else calls.ForEach(call => call.TrySetException(exception));
        }
    }

    internal static CallBatch Write(List<BatchedCall<TAnswer>> calls)
    {
        var (buffer, length) = (ArrayPool<byte>.Shared.Rent(MaxBytes), 0);
        foreach (var call in calls) length += call.Write(buffer.AsSpan(length));
        // Not cleared first: the copy fills all of it.
        var bytes = GC.AllocateUninitializedArray<byte>(length);
        buffer.AsSpan(0, length).CopyTo(bytes);
        ArrayPool<byte>.Shared.Return(buffer);
        return new CallBatch(ImmutableCollectionsMarshal.AsImmutableArray(bytes));
    }

    private static async Task SendAgainAsync(BatchedCall<TAnswer> call)
    {
        try
        {
            call.TrySetResult(await call.SendAloneAsync());
        }
        catch (Exception exception)
        {
            call.TrySetException(exception);
        }
    }
}

/// <summary>What decides whether calls are batched, and when a batch leaves.</summary>
internal sealed record BatchPace(
    WorkUnderWay Requests, ReadyWork Work, CoordinationOptions Options, TimeProvider Time, ProcessLoad? Process = null)
{
    /// <summary>How many client requests run on this node; in its whole process where that has several nodes.</summary>
    public int RunningRequests => Math.Max(Requests.Pieces, Process?.Requests ?? 0);
}

/// <summary>The work of the process that waits for a processor.</summary>
/// <param name="scheduler">Runs a task after that work: the <see cref="Pacing.IdleQueue"/>, unless the simulator gives its own.</param>
internal sealed class ReadyWork(TaskScheduler scheduler)
{
    /// <summary>Lets all work that is ready go first. <see cref="Task.Yield"/> would do that for the turns of one grain only.</summary>
    public Task YieldAsync() =>
        Task.Factory.StartNew(static () => { }, CancellationToken.None, TaskCreationOptions.None, scheduler);
}
