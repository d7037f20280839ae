using OrleansKv.Changes;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Transactions;

namespace OrleansKv.Client.Api.Coordinators;

/// <summary>Has a coordinator of the cluster run a client's request. Refusals are results.</summary>
internal interface ICoordinators
{
    ValueTask<GetResult> GetAsync(GetRequest request, CancellationToken cancellationToken);

    ValueTask<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken);

    ValueTask<BulkResult> PutManyAsync(BulkRequest request, CancellationToken cancellationToken);

    ValueTask<TransactionResult> TransactAsync(TransactionRequest request, CancellationToken cancellationToken);

    ValueTask<PutResult> DeleteAsync(DeleteRequest request, CancellationToken cancellationToken);

    ValueTask<PutResult> TouchAsync(TouchRequest request, CancellationToken cancellationToken);

    /// <summary>
    /// Has an operation carried out, by several coordinators where one does not answer: it must have an <see cref="DataUpdate.Id"/>.
    /// </summary>
    ValueTask<DataResult> UpdateAsync(DataUpdate request, CancellationToken cancellationToken);

    ValueTask<BucketResult> GetBucketAsync(string bucket, CancellationToken cancellationToken);

    ValueTask<ChangedBucket> ChangeBucketAsync(string bucket, BucketChange change, CancellationToken cancellationToken);

    /// <summary>Reads a page of the change feed. It may wait for less time than the request allows.</summary>
    ValueTask<ChangePage> ReadChangesAsync(string bucket, ChangesRequest request, CancellationToken cancellationToken);

    /// <summary>Asks a stateless grain of any node something that changes nothing, and another node's when that one does not answer.</summary>
    ValueTask<TResult> AskAsync<TGrain, TResult>(Func<TGrain, CancellationToken, ValueTask<TResult>> question, CancellationToken cancellationToken) where TGrain : IGrainWithIntegerKey;
}
