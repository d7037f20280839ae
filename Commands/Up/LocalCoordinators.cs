using System.Reflection;
using OrleansKv.Changes;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Transactions;

namespace OrleansKv.Commands.Up;

/// <summary>
/// The coordinators of the nodes in this process. A request goes to the node of its key's first home replica. When that is killed, another
/// one runs the request at once, where it may be carried out twice. A write that the dead node had begun may stand beside that.
/// </summary>
internal sealed class LocalCoordinators(UpCluster cluster) : ICoordinators
{
    private uint _turn;

    public ValueTask<GetResult> GetAsync(GetRequest request, CancellationToken cancellationToken) =>
        RunAsync(cluster.PlaceOf(request.Key), mayRepeat: true, request, static (node, request, cancellation) => node.Coordinator.GetAsync(request, cancellation), cancellationToken);

    public ValueTask<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken) =>
        RunAsync(cluster.PlaceOf(request.Key), request.Precondition is null, request, static (node, request, cancellation) => node.Coordinator.PutAsync(request, cancellation), cancellationToken);

    public ValueTask<BulkResult> PutManyAsync(BulkRequest request, CancellationToken cancellationToken) => RunAsync(
        NextPlace(), !request.HasCondition, request,
        static (node, request, cancellation) => node.Grains.GetGrain<IBulkGrain>(0).PutManyAsync(request, cancellation), cancellationToken);

    public ValueTask<TransactionResult> TransactAsync(TransactionRequest request, CancellationToken cancellationToken) => RunAsync(
        NextPlace(), request.MayRepeat(), request,
        static (node, request, cancellation) => ((ITransactionGrain)node.Coordinator).TransactAsync(request, cancellation),
        cancellationToken);

    public ValueTask<PutResult> DeleteAsync(DeleteRequest request, CancellationToken cancellationToken) =>
        RunAsync(cluster.PlaceOf(request.Key), request.Precondition is null, request, static (node, request, cancellation) => node.Coordinator.DeleteAsync(request, cancellation), cancellationToken);

    public ValueTask<PutResult> TouchAsync(TouchRequest request, CancellationToken cancellationToken) =>
        RunAsync(cluster.PlaceOf(request.Key), mayRepeat: true, request, static (node, request, cancellation) => node.Coordinator.TouchAsync(request, cancellation), cancellationToken);

    public ValueTask<DataResult> UpdateAsync(DataUpdate request, CancellationToken cancellationToken) =>
        RunAsync(
            cluster.PlaceOf(request.Key), mayRepeat: true, request,
            static (node, request, cancellation) => node.Data.SendAsync(request, cancellation), cancellationToken);

    public ValueTask<BucketResult> GetBucketAsync(string bucket, CancellationToken cancellationToken) =>
        RunAsync(NextPlace(), mayRepeat: true, bucket, static (node, bucket, cancellation) => node.Coordinator.GetBucketAsync(bucket, cancellation), cancellationToken);

    public ValueTask<ChangedBucket> ChangeBucketAsync(string bucket, BucketChange change, CancellationToken cancellationToken) =>
        RunAsync(
            NextPlace(), mayRepeat: false, BucketChangeRequest.Of(change),
            (node, request, cancellation) => node.Grains.GetGrain<IBucketGrain>(0).ChangeAsync(bucket, request, cancellation),
            cancellationToken);

    public ValueTask<ChangePage> ReadChangesAsync(string bucket, ChangesRequest request, CancellationToken cancellationToken) => RunAsync(
        0, mayRepeat: true, request,
        (node, request, cancellation) => node.Grains.GetGrain<IChangesGrain>(0).ReadAsync(bucket, request, cancellation),
        cancellationToken);

    public ValueTask<TResult> AskAsync<TGrain, TResult>(Func<TGrain, CancellationToken, ValueTask<TResult>> question, CancellationToken cancellationToken) where TGrain : IGrainWithIntegerKey =>
        // Always the same one while it runs: what it was told last, others may not have heard of yet.
        RunAsync(0, mayRepeat: true, question, static (node, question, cancellation) => question(node.Grains.GetGrain<TGrain>(0), cancellation), cancellationToken);

    private uint NextPlace() => Interlocked.Increment(ref _turn);

    private async ValueTask<TResult> RunAsync<TRequest, TResult>(
        uint place, bool mayRepeat, TRequest request, Func<LocalNode, TRequest, CancellationToken, ValueTask<TResult>> send, CancellationToken cancellationToken)
    {
        for (var isRepeat = false; ; place++, isRepeat = true)
        {
            var node = cluster.EntryFrom(place) ?? throw new ClusterUnavailableException("No node is running.", null);
            Task<TResult>? answer = null;
            try
            {
                answer = send(node, isRepeat ? Repeats.Of(request) : request, cancellationToken).AsTask();
                var result = await answer.WaitAsync(node.Killed);
                return isRepeat ? Repeats.AnswerOf(result) : result;
            }
            catch (Exception) when (node.Killed.IsCancellationRequested)
            {
                // The node was killed. Nobody else would look at the failure of its call.
                _ = answer?.ContinueWith(
                    static call => call.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
                cancellationToken.ThrowIfCancellationRequested();
            }

            if (!mayRepeat) throw new ClusterUnavailableException("The node that ran the request was killed.", null);
        }
    }
}

/// <summary>Makes references to grains as a node of this process does, always the same one while it runs: what it was told last, others may not have heard of yet.</summary>
internal class LocalGrains : DispatchProxy
{
    private Func<IGrainFactory> _node = null!;

    /// <param name="node">Gives what makes them now.</param>
    public static IGrainFactory Of(Func<IGrainFactory> node)
    {
        var grains = Create<IGrainFactory, LocalGrains>();
        ((LocalGrains)(object)grains)._node = node;
        return grains;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.Invoke(_node(), BindingFlags.DoNotWrapExceptions, null, args, null);
}
