using System.Diagnostics;
using OrleansKv.Access;

namespace OrleansKv.Coordination;

/// <summary>
/// The node's coordinators for callers in its process, such as its front door: reads, writes and deletes go to them without a message.
/// Calls take them in turn. Calls with an access key, and all others, are messages, which are checked.
/// </summary>
internal sealed class OwnCoordinators(IGrainFactory grains) : ICoordinatorGrain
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
        CallNextAsync(request, static (coordinator, request, cancellation) => coordinator.GetAsync(request, cancellation), cancellationToken);

    public ValueTask<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken) =>
        CallNextAsync(request, static (coordinator, request, cancellation) => coordinator.PutAsync(request, cancellation), cancellationToken);

    public ValueTask<PutResult> DeleteAsync(DeleteRequest request, CancellationToken cancellationToken) =>
        CallNextAsync(request, static (coordinator, request, cancellation) => coordinator.DeleteAsync(request, cancellation), cancellationToken);

    public ValueTask<PutResult> TouchAsync(TouchRequest request, CancellationToken cancellationToken) =>
        At(0).TouchAsync(request, cancellationToken);

    public ValueTask<BucketResult> GetBucketAsync(string bucket, CancellationToken cancellationToken) =>
        At(0).GetBucketAsync(bucket, cancellationToken);

    public ValueTask<BucketResult> PutBucketAsync(string bucket, BucketProperties properties, CancellationToken cancellationToken) =>
        At(0).PutBucketAsync(bucket, properties, cancellationToken);

    /// <summary>Calls the next one in a turn of its own; by a message where it is not active yet, which that changes, and where a key is to be checked.</summary>
    private ValueTask<TResult> CallNextAsync<TRequest, TResult>(
        TRequest request, Func<ICoordinatorGrain, TRequest, CancellationToken, ValueTask<TResult>> call, CancellationToken cancellationToken)
    {
        var key = (int)(Interlocked.Increment(ref _turn) % (uint)_active.Length);
        if (RequestContext.Get(PresentedKey.ContextName) is not null || Volatile.Read(ref _active[key]) is not { } own)
            return call(At(key), request, cancellationToken);
        // Each await costs more with the caller's async locals. The coordinator needs only the request context, which mostly is empty.
        using var flow = RequestContext.Keys.Any() ? default : ExecutionContext.SuppressFlow();
        return new(own.Turns.RunAsync(() =>
        {
            // What a caller's trace has to say comes in the request context, as with a message.
            if (Activity.Current is not null) Activity.Current = null;
            return call(own, request, cancellationToken).AsTask();
        }));
    }

    private ICoordinatorGrain At(int key) => grains.GetGrain<ICoordinatorGrain>(key);
}
