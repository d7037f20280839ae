using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Usage;
using OrleansKv.Pinning;

namespace OrleansKv.Coordination;

/// <summary>Runs requests for values that merge by themselves, as <see cref="CoordinatorGrain"/> does all others.</summary>
internal sealed class DataGrain(Peers peers, RequestRunner runner, LinearizableRequests linearizable, DataValues values, PartReads parts)
    : WorkerGrain, IDataGrain, IExtendedDataGrain, IOpenToClients
{
    private const string NoType =
        "The bucket has no type: its values are bytes. One with 'conflict' \"merge\" and a 'type' has counters, registers, sets or maps.";

    private static readonly KindCheck HasType =
        static (_, bucket) => bucket is { Type: null, Consistency: not Consistency.Linearizable } ? NoType : null;

    /// <inheritdoc/>
    public ValueTask<DataResult> UpdateAsync(DataUpdate request, CancellationToken cancellationToken) =>
        RunAsync(
            KvOperation.Update, request, OperationPlan.BytesOf(request.Operation), static (self, request) => self.UpdateCoreAsync(request),
            cancellationToken);

    /// <inheritdoc/>
    public ValueTask<DataResult> DeleteAsync(DataDelete request, CancellationToken cancellationToken) =>
        RunAsync(KvOperation.Delete, request, 0, static (self, request) => self.DeleteCoreAsync(request), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<DataResult> ReadAsync(DataRead request, CancellationToken cancellationToken) =>
        RunAsync(KvOperation.Get, request, 0, static (self, request) => self.ReadCoreAsync(request), cancellationToken);

    ValueTask<DataResult> IExtendedDataGrain.UpdateWithTtlAsync(DataUpdate request, CancellationToken cancellationToken) =>
        UpdateAsync(request, cancellationToken);

    ValueTask<GetResult> IExtendedDataGrain.GetPartAsync(GetRequest request, DataPart part, CancellationToken cancellationToken) =>
        runner.MeasureAsync(
            KvOperation.Get, this, (request, part), 0, static (self, read) => self.GetPartCoreAsync(read.request, read.part),
            static (self, error) => self.RefusalOf(error), static result => result.Error, cancellationToken);

    ValueTask<GetResult> IExtendedDataGrain.GetPageAsync(GetRequest request, DataPart part, CancellationToken cancellationToken) =>
        ((IExtendedDataGrain)this).GetPartAsync(request, part, cancellationToken);

    /// <summary>A key of a value that has cells stands before a NUL in their names.</summary>
    internal static RequestError? CheckKey(ObjectKey key) => RequestRules.Check(key)
        ?? (!key.Key.Contains(CellNames.End) ? null
            : RequestRules.Invalid("The key has the character NUL, which the keys of counters, registers, sets and maps cannot have."));

    private ValueTask<DataResult> RunAsync<TRequest>(
        KvOperation operation, TRequest request, long bytes, Func<DataGrain, TRequest, Task<DataResult>> run,
        CancellationToken cancellationToken) =>
        runner.MeasureAsync(
            operation, this, request, bytes, run, static (self, error) => self.Answer(error), static result => result.Error,
            cancellationToken);

    private async Task<DataResult> UpdateCoreAsync(DataUpdate request)
    {
        if (request.Operation is not { } operation) return Answer(RequestRules.Invalid("There is no operation."));
        if (request.Ttl is { } life && RequestRules.CheckTtl(life, peers.Options) is { } badTtl) return Answer(badTtl.NotDone());
        if (RequestRules.CheckId(request.Id) is { } badId) return Answer(badId.NotDone());
        var (level, plan) = (peers.Level, values.PlanOf(operation, request.Id, request.MayBeRetry));
        long? adds = plan.Adds ? OperationPlan.BytesOf(operation) + (plan.Writes.Count * Quotas.RecordBytes) : null;
        var (refusal, target) = await PrepareAsync(request.Key, null, request.W, request.Timeout, request.Sloppy, adds);
        if (refusal is not null) return Answer(refusal);
        if (target!.IsLinearizable) return await linearizable.IncrementAsync(target, request);
        if (target.Bucket.Type != operation.Type)
        {
            var type = EnumText.Of(target.Bucket.Type!.Value);
            return Answer(RequestRules.Invalid(
                $"The values of the bucket are of the type '{type}', and the operation is for a {EnumText.Of(operation.Type)}."));
        }

        // The operation's id depends on the feature level, which a node with a new store has only just learned.
        if (peers.Level != level) plan = values.PlanOf(operation, request.Id, request.MayBeRetry);
        var ttl = request.Ttl ?? target.Bucket.Ttl;
        // An operation merges with whatever its reads have missed.
        target = target with { NeedsWitnesses = false };
        var (error, value) = await values.UpdateAsync(target, operation, plan, request.WithValue, ttl);
        return Answer(error, value);
    }

    private async Task<DataResult> DeleteCoreAsync(DataDelete request)
    {
        if (RequestRules.CheckId(request.Id) is { } badId) return Answer(badId.NotDone());
        var (refusal, target) = await PrepareAsync(request.Key, null, request.W, request.Timeout, request.Sloppy);
        if (target is { IsLinearizable: true }) return await linearizable.DeleteCounterAsync(target, request.Id);
        return Answer(refusal ?? await values.DeleteAsync(target!, request.Id, mayBeRetry: true));
    }

    private async Task<DataResult> ReadCoreAsync(DataRead request)
    {
        var (refusal, target) = await PrepareAsync(request.Key, request.R, null, request.Timeout, request.Sloppy);
        if (refusal is not null) return Answer(refusal);
        if (target!.IsLinearizable) return await linearizable.ReadCounterAsync(target);
        var (error, value) = await values.ReadAsync(target);
        return Answer(error, value);
    }

    private async Task<GetResult> GetPartCoreAsync(GetRequest request, DataPart part)
    {
        var (refusal, target) = await PrepareAsync(request.Key, request.R, null, request.Timeout, request.Sloppy);
        refusal ??= PartReads.Check(target!.Bucket.Type, part);
        if (part.IsPage && peers.Level < FeatureLevel.PeerProof)
            refusal ??= RequestRules.Invalid($"Pages of a set or a map need feature level {FeatureLevel.PeerProof}. Upgrade all nodes.");
        return values.ResultOf(refusal is null ? await parts.ReadAsync(target!, part) : (refusal, null));
    }

    private ValueTask<(RequestError? Refusal, DataTarget? Target)> PrepareAsync(
        ObjectKey key, QuorumSize? r, QuorumSize? w, TimeSpan? timeout, bool? sloppy, long? adds = null) =>
        CheckKey(key) is { } badKey ? new((badKey, null)) : runner.PrepareAsync(key, r, w, timeout, sloppy, adds: adds, kind: HasType);

    private DataResult Answer(RequestError? error, DataValue? value = null) =>
        new(error, error is null ? value : null) { RingVersion = peers.Replicas.Ring.Version };

    private GetResult RefusalOf(RequestError error) => values.ResultOf((error, null));
}
