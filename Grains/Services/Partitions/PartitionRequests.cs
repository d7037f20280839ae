using OrleansKv.Admission.Memory;
using OrleansKv.Changes;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Usage;
using OrleansKv.Services.Listing;

namespace OrleansKv.Services.Partitions;

/// <summary>Checks appends and trims, and gives them to the proposer of their partition. For the turns of a grain.</summary>
internal sealed class PartitionRequests(
    Peers peers, RequestRunner runner, Registers registers, PartitionListing listing, CoordinationOptions options, ChangesOptions changes)
{
    private static readonly KindCheck HasPartitions = static (_, bucket) => bucket.PartitionBy is null ? RequestRules.NoPartitions : null;

    private static readonly KindCheck TakesAppends = static (name, bucket) => HasPartitions(name, bucket)
        ?? (bucket.Consistency == Consistency.Linearizable ? null : $"An append needs a linearizable bucket, and '{name}' is not one.");

    private static readonly TrimResult NeedsDeletion =
        new(RequestRules.Invalid("The bucket is not linearizable, so a trim is a deletion of keys.").NotDone()) { NeedsDeletion = true };

    /// <summary>The readers that wait at this node. They hold no room among the running requests.</summary>
    private readonly WorkUnderWay _waiting = new(changes.MaxWatchers, long.MaxValue);

    public ValueTask<AppendResult> AppendAsync(AppendRequest request, CancellationToken cancellationToken) => runner.MeasureAsync(
        KvOperation.Append, this, request, Math.Min(request.Bytes(), options.MaxValueBytes), static (self, each) => self.RunAsync(each),
        static (_, error) => new AppendResult(error, []), static result => result.Error, cancellationToken);

    public ValueTask<TrimResult> TrimAsync(TrimRequest request, CancellationToken cancellationToken) => runner.MeasureAsync(
        KvOperation.Trim, this, request, 0, static (self, each) => self.RunAsync(each), static (_, error) => new TrimResult(error),
        static result => result.NeedsDeletion ? null : result.Error, cancellationToken);

    public async ValueTask<WaitResult> WaitAsync(WaitRequest request, CancellationToken cancellationToken)
    {
        if (request.Listing is null) return new(RequestRules.Invalid("There is no listing."));
        if (!_waiting.TryBegin())
            return new(new RequestError(KvErrorCode.Overloaded, "The node has as many waiting readers as it may."));
        var waiting = listing.WaitAsync(request);
        _waiting.EndAfter(waiting, 0);
        return await waiting.WaitAsync(cancellationToken);
    }

    private static RegisterOperation OperationOf(RegisterAction action, string? id, PartitionPart part) =>
        new(action) { Id = id is null ? 0 : LinearizableRequests.HashOf(id), Partition = part };

    private Task<RegisterResult> ProposeAsync(DataTarget target, string partition, RegisterOperation operation)
    {
        var head = target.Key with { Key = PartitionNames.HeadOf(partition, target.Bucket.PartitionBy!) };
        peers.NoteRequest(head, target.Bucket);
        return registers.RunAsync(target with { Key = head }, operation);
    }

    private async Task<AppendResult> RunAsync(AppendRequest request)
    {
        if (Check(request) is { } invalid) return new(invalid.NotDone(), []);
        var adds = request.Bytes() + (request.Values.Length * Quotas.RecordBytes);
        var (refusal, target) = await runner.PrepareAsync(
            new(request.Bucket, RequestRunner.AnyKey), r: null, w: null, request.Timeout, sloppy: null, adds: adds, kind: TakesAppends);
        if (target is null) return new(refusal, []);
        using var room = target.Room;
        var separator = target.Bucket.PartitionBy!;
        if (RequestRules.CheckPartition(request.Partition, separator) is { } badName) return new(badName.NotDone(), []);
        var values = request.Values.Select(static each => ValueChecksum.Create(each.Value, each.ContentType));
        var append = OperationOf(
            RegisterAction.Append, request.IdempotencyKey, new(separator) { Values = [.. values], Expect = request.Expect });
        var (error, answer, _) = await ProposeAsync(
            target, request.Partition, append with { Ttl = LinearizableRequests.MillisecondsOf(request.Ttl ?? target.Bucket.Ttl) });
        if (answer?.Kind == AnswerKind.ConditionFailed)
            return new(error! with { Detail = $"The last number is {answer.Number}, not {request.Expect}." }, [], answer.Number);
        if (error is not null) return new(error, []);
        var (prefix, before) = (request.Partition + separator, answer!.Number - request.Values.Length);
        return new(null, [.. request.Values.Select((_, i) => PartitionNames.EntryOf(prefix, before + 1 + i))], answer.Number);
    }

    private RequestError? Check(AppendRequest request)
    {
        if (request.Values is { IsDefaultOrEmpty: true } or { Length: > AppendLimits.MaxValues })
            return RequestRules.Invalid($"An append must have 1 to {AppendLimits.MaxValues} values.");
        if (request.Expect < 0) return RequestRules.Invalid("expect must be a number that the partition has given, or 0.");
        if (request.Ttl is { } ttl && RequestRules.CheckTtl(ttl, options) is { } badTtl) return badTtl;
        foreach (var each in request.Values)
            if (RequestRules.CheckContent(each?.Value ?? default, each?.ContentType, options) is { } badValue) return badValue;

        return request.Bytes() > options.MaxValueBytes
            ? new(KvErrorCode.ValueTooLarge, $"The values have {request.Bytes()} bytes together; {options.MaxValueBytes} is the limit.")
            : RequestRules.CheckId(request.IdempotencyKey);
    }

    private async Task<TrimResult> RunAsync(TrimRequest request)
    {
        var (refusal, target) = await runner.PrepareAsync(
            new(request.Bucket, RequestRunner.AnyKey), r: null, w: null, request.Timeout, sloppy: null, kind: HasPartitions);
        if (target is null) return new(refusal);
        var separator = target.Bucket.PartitionBy!;
        refusal = RequestRules.CheckPartition(request.Partition, separator, request.To) ?? RequestRules.CheckId(request.IdempotencyKey);
        if (refusal is not null) return new(refusal.NotDone());
        if (!target.IsLinearizable) return NeedsDeletion;
        var keys = new KeyInterval(request.Partition, request.To ?? Utf8Order.EndOf(request.Partition + separator));
        var trim = OperationOf(RegisterAction.Trim, request.IdempotencyKey, new(separator) { Keys = keys });
        return new((await ProposeAsync(target, request.Partition, trim)).Error);
    }
}
