using OrleansKv.Changes;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Transactions;

namespace OrleansKv.Client.Api.Coordinators;

/// <summary>The coordinator of the node that the front door is part of: it answers, or the process is gone.</summary>
/// <param name="grains">The grains of the node.</param>
/// <param name="own">The way to the coordinators that takes no message, where the node offers one.</param>
internal sealed class OwnCoordinator(ClusterGrains grains, ICoordinatorGrain? own = null) : ICoordinators
{
    private ICoordinatorGrain Coordinator => own ?? grains.Coordinator(0);

    public ValueTask<GetResult> GetAsync(GetRequest request, CancellationToken cancellationToken) => Coordinator.GetAsync(request, cancellationToken);

    public ValueTask<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken) => Coordinator.PutAsync(request, cancellationToken);

    public ValueTask<BulkResult> PutManyAsync(BulkRequest request, CancellationToken cancellationToken) =>
        grains.At<IBulkGrain>(0).PutManyAsync(request, cancellationToken);

    public ValueTask<TransactionResult> TransactAsync(TransactionRequest request, CancellationToken cancellationToken) =>
        (own as ITransactionGrain ?? grains.At<ITransactionGrain>(0)).TransactAsync(request, cancellationToken);

    public ValueTask<PutResult> DeleteAsync(DeleteRequest request, CancellationToken cancellationToken) => Coordinator.DeleteAsync(request, cancellationToken);

    public ValueTask<PutResult> TouchAsync(TouchRequest request, CancellationToken cancellationToken) => Coordinator.TouchAsync(request, cancellationToken);

    public ValueTask<DataResult> UpdateAsync(DataUpdate request, CancellationToken cancellationToken) =>
        grains.At<IDataGrain>(0).SendAsync(request, cancellationToken);

    public ValueTask<BucketResult> GetBucketAsync(string bucket, CancellationToken cancellationToken) => Coordinator.GetBucketAsync(bucket, cancellationToken);

    public ValueTask<ChangedBucket> ChangeBucketAsync(string bucket, BucketChange change, CancellationToken cancellationToken) =>
        grains.At<IBucketGrain>(0).ChangeAsync(bucket, BucketChangeRequest.Of(change), cancellationToken);

    public ValueTask<ChangePage> ReadChangesAsync(string bucket, ChangesRequest request, CancellationToken cancellationToken) =>
        grains.At<IChangesGrain>(0).ReadAsync(bucket, request, cancellationToken);

    public ValueTask<TResult> AskAsync<TGrain, TResult>(Func<TGrain, CancellationToken, ValueTask<TResult>> question, CancellationToken cancellationToken) where TGrain : IGrainWithIntegerKey =>
        question(grains.At<TGrain>(0), cancellationToken);
}
