using System.Diagnostics;
using OrleansKv.Access;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Redis;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination;

/// <summary>
/// The node's coordinators for callers in its process, such as its front door: reads, writes and deletes go to them without a message.
/// Calls take them in turn. All other calls are messages. Access keys are checked alike on both ways.
/// </summary>
internal sealed class OwnCoordinators(IGrainFactory grains, IAccessCheck access, LockQueue queue)
    : ICoordinatorGrain, ITransactionGrain, ICommandRunner, ITransactionRunner
{
    /// <summary>
    /// One for every two processors: coordinators do less than half of a node's work. With fewer of them, more of the answers to a
    /// batch are for the coordinator that has sent it, and need no turn of their own.
    /// </summary>
    private readonly CoordinatorGrain?[] _active = new CoordinatorGrain?[(Environment.ProcessorCount + 1) / 2];
    private uint _turn;

    /// <summary>Notes an activation.</summary>
    internal void Add(long key, CoordinatorGrain coordinator)
    {
        if (key >= 0 && key < _active.Length) Volatile.Write(ref _active[key], coordinator);
    }

    /// <summary>Forgets one that ends.</summary>
    internal void Remove(long key, CoordinatorGrain coordinator)
    {
        if (key >= 0 && key < _active.Length) Interlocked.CompareExchange(ref _active[key], null, coordinator);
    }

    public ValueTask<GetResult> GetAsync(GetRequest request, CancellationToken cancellationToken) =>
        CallNextAsync(AccessNeed.Read, request, static (grain, request, token) => grain.GetAsync(request, token), cancellationToken);

    public ValueTask<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken) =>
        CallNextAsync(AccessNeed.Write, request, static (grain, request, token) => grain.PutAsync(request, token), cancellationToken);

    public ValueTask<PutResult> DeleteAsync(DeleteRequest request, CancellationToken cancellationToken) =>
        CallNextAsync(AccessNeed.Delete, request, static (grain, request, token) => grain.DeleteAsync(request, token), cancellationToken);

    public ValueTask<TransactionResult> TransactAsync(TransactionRequest request, CancellationToken cancellationToken) => CallNextAsync(
        AccessNeed.Key, request,
        static (grain, request, token) =>
            (grain as ITransactionGrain ?? grain.AsReference<ITransactionGrain>()).TransactAsync(request, token),
        cancellationToken);

    public ValueTask<PutResult> TouchAsync(TouchRequest request, CancellationToken cancellationToken) =>
        At(0).TouchAsync(request, cancellationToken);

    public ValueTask<BucketResult> GetBucketAsync(string bucket, CancellationToken cancellationToken) =>
        At(0).GetBucketAsync(bucket, cancellationToken);

    public ValueTask<BucketResult> PutBucketAsync(string bucket, BucketProperties properties, CancellationToken cancellationToken) =>
        At(0).PutBucketAsync(bucket, properties, cancellationToken);

    public ValueTask<CommandResult> RunAsync(ObjectKey key, CommandBatch batch, CancellationToken cancellationToken)
    {
        var next = Next();
        if (Volatile.Read(ref _active[next]) is not { } own)
            return grains.GetGrain<IRedisGrain>(next).RunAsync(key, batch, cancellationToken);
        using var flow = ExecutionContext.SuppressFlow();
        return new(own.Turns.RunAsync(() => ((IRedisGrain)own).RunAsync(key, batch, cancellationToken).AsTask()));
    }

    public ValueTask<IDisposable> QueueAsync(ObjectKey[] keys, CancellationToken aborted) =>
        queue.EnterAsync(keys, Timeout.InfiniteTimeSpan, aborted);

    public async ValueTask<PlanResult> RunAsync(TransactionPlan plan, CancellationToken cancellationToken)
    {
        var next = Next();
        if (Volatile.Read(ref _active[next]) is null) await WakeAsync(next);
        if (Volatile.Read(ref _active[next]) is not { } own)
            return new(new RequestError(KvErrorCode.Overloaded, "The node is stopping.").NotDone(), []);
        Task<PlanResult> running;
        using (ExecutionContext.SuppressFlow()) running = own.Turns.RunAsync(() => own.RunAsync(plan, cancellationToken).AsTask());
        return await running;
    }

    /// <summary>Runs a request that another grain would take, in a coordinator's turn.</summary>
    public async ValueTask<TResult> RunInTurnAsync<TResult>(AccessNeed need, object request, Func<Task<TResult>> call)
    {
        var next = Next();
        if (Volatile.Read(ref _active[next]) is null) await WakeAsync(next);
        var own = Volatile.Read(ref _active[next]) ?? throw new SiloUnavailableException("The node is stopping.");
        return await RunInTurnAsync(own, need, request, call);
    }

    /// <summary>Calls the next one in a shared turn; by a message where it is not active yet, which that changes.</summary>
    private ValueTask<TResult> CallNextAsync<TRequest, TResult>(
        AccessNeed need, TRequest request, Func<ICoordinatorGrain, TRequest, CancellationToken, ValueTask<TResult>> call,
        CancellationToken cancellationToken)
    {
        var key = Next();
        return Volatile.Read(ref _active[key]) is { } own
            ? new(RunInTurnAsync(own, need, request, () => call(own, request, cancellationToken).AsTask()))
            : call(At(key), request, cancellationToken);
    }

    private Task<TResult> RunInTurnAsync<TResult>(CoordinatorGrain own, AccessNeed need, object? request, Func<Task<TResult>> call)
    {
        // Each await costs more with the caller's async locals. The coordinator needs only the request context, which mostly is empty.
        using var flow = RequestContext.Keys.Any() ? default : ExecutionContext.SuppressFlow();
        return own.Turns.RunAsync(() =>
        {
            // What a caller's trace has to say comes in the request context, as with a message.
            if (Activity.Current is not null) Activity.Current = null;
            return access.RunAsync(need, request, call);
        });
    }

    /// <summary>The call is the node's own, so it goes without the caller's access key.</summary>
    private async Task WakeAsync(int key)
    {
        RequestContext.Clear();
        await grains.GetGrain<IRedisGrain>(key).WakeAsync();
    }

    private int Next() => (int)(Interlocked.Increment(ref _turn) % (uint)_active.Length);

    private ICoordinatorGrain At(int key) => grains.GetGrain<ICoordinatorGrain>(key);
}
