using System.Collections.Concurrent;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.Testing.FrontDoors;

namespace OrleansKv.Client.Trips;

/// <summary>A front door of a real cluster, at which reads and puts of keys that begin with "slow" wait until they are let go.</summary>
internal sealed class HoldingDoor(IGrainFactory grains) : ICoordinatorGrain, IAsyncDisposable
{
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ICoordinatorGrain _real = grains.GetGrain<ICoordinatorGrain>(0);
    private FrontDoor _door = null!;

    public Uri Url => _door.Url;

    /// <summary>The keys of the reads and puts that have arrived, and what ends each.</summary>
    public ConcurrentQueue<(string Key, CancellationToken Aborted)> Arrived { get; } = new();

    public async Task StartAsync() => _door = await FrontDoor.StartAsync(
        FakeGrainFactory.For((type, key) => type == typeof(ICoordinatorGrain) ? this : grains.GetGrain(type, key)));

    public void Release() => _released.TrySetResult();

    public Task UntilArrivedAsync(int count) =>
        Eventually.TrueAsync(() => Task.FromResult(Arrived.Count >= count), () => $"{count} calls have arrived, not {Arrived.Count}");

    public async ValueTask<GetResult> GetAsync(GetRequest request, CancellationToken cancellationToken)
    {
        await HoldAsync(request.Key.Key, cancellationToken);
        return await _real.GetAsync(request, cancellationToken);
    }

    public async ValueTask<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken)
    {
        await HoldAsync(request.Key.Key, cancellationToken);
        return await _real.PutAsync(request, cancellationToken);
    }

    public ValueTask<PutResult> DeleteAsync(DeleteRequest request, CancellationToken cancellationToken) =>
        _real.DeleteAsync(request, cancellationToken);

    public ValueTask<PutResult> TouchAsync(TouchRequest request, CancellationToken cancellationToken) =>
        _real.TouchAsync(request, cancellationToken);

    public ValueTask<BucketResult> GetBucketAsync(string bucket, CancellationToken cancellationToken) =>
        _real.GetBucketAsync(bucket, cancellationToken);

    public ValueTask<BucketResult> PutBucketAsync(string bucket, BucketProperties properties, CancellationToken cancellationToken) =>
        _real.PutBucketAsync(bucket, properties, cancellationToken);

    public ValueTask DisposeAsync() => _door.DisposeAsync();

    private Task HoldAsync(string key, CancellationToken aborted)
    {
        Arrived.Enqueue((key, aborted));
        return key.StartsWith("slow", StringComparison.Ordinal) ? _released.Task.WaitAsync(aborted) : Task.CompletedTask;
    }
}
