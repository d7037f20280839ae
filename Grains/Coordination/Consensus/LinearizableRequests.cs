using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Redis;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Turns client requests for linearizable buckets into operations on registers, and their answers into results.</summary>
internal sealed class LinearizableRequests(Registers registers, LearnerReads reads, CollectionPages pages, CurrentRing ring)
{
    private long RingVersion => ring.Snapshot.Version;

    public static RegisterOperation WriteOf(PutRequest request, BucketProperties bucket, bool isDelete) =>
        new(isDelete ? RegisterAction.Delete : RegisterAction.Put)
        {
            Content = isDelete ? null : ValueChecksum.Create(request.Value, request.ContentType),
            Condition = request.Precondition,
            Ttl = MillisecondsOf(request.Ttl is { } ttl && ttl != KeptTtl.Value ? ttl : bucket.Ttl),
            KeepsExpiry = request.Ttl == KeptTtl.Value,
        };

    public static RegisterOperation IncrementOf(long amount, TimeSpan? ttl, BucketProperties bucket) =>
        new(RegisterAction.Increment) { Amount = amount, Ttl = MillisecondsOf(ttl ?? bucket.Ttl), KeepsExpiry = ttl is null };

    public async Task<GetResult> GetAsync(DataTarget target)
    {
        var (error, answer, at) = await reads.RunAsync(target, RegisterOperation.Read);
        if (error is null) CoordinationMetrics.ReadFound(answer!.Content is null ? 0 : 1);
        if (answer?.Content is not { } content) return new GetResult(error, [], null, null) { RingVersion = RingVersion };
        if (!ValueChecksum.Verify(content)) throw new InvalidDataException("A value did not match its checksum on arrival.");
        if (PageNames.IsHead(content))
        {
            (error, content) = await pages.ShowAsync(target.Key, content);
            if (error is null && PageNames.IsHead(content)) error = CollectionPages.TooLarge;
            if (error is not null) return new GetResult(error, [], null, null) { RingVersion = RingVersion };
            answer = answer with { Content = content };
        }

        return new GetResult(null, [RegisterRecords.VersionOf(answer)], null, Register.TagOf(answer.Revision))
        {
            RingVersion = RingVersion,
            ReadAt = content.ExpiresAt is null ? null : at,
            Revision = answer.Revision,
        };
    }

    public async Task<PutResult> WriteAsync(DataTarget target, PutRequest request, bool isDelete)
    {
        if (request.Context is not null)
            return ResultOf(Invalid("A linearizable bucket has no causal contexts. Use If-Match with the entity tag of a read."));
        if (target.Bucket.Evicts && request.ContentType == KeptBuckets.LockType)
            return ResultOf(Invalid($"The bucket '{target.Key.Bucket}' evicts, so a lock could end early. Use another bucket."));
        var operation = WriteOf(request, target.Bucket, isDelete);
        return ResultOf(await RunAsync(target, operation, request.IdempotencyKey, request.IsRepeat), hasTag: !isDelete);
    }

    public async Task<PutResult> TouchAsync(DataTarget target, TouchRequest request) => ResultOf(
        await RunAsync(target, new(RegisterAction.Touch) { Ttl = MillisecondsOf(request.Ttl) }, request.IdempotencyKey, request.IsRepeat));

    public async Task<DataResult> IncrementAsync(DataTarget target, DataUpdate request)
    {
        var operation = IncrementOf(request.Operation.Amount, request.Ttl, target.Bucket);
        var result = request.Operation.Type == DataType.Counter
            ? await RunAsync(target, operation, request.IsIdGenerated ? null : request.Id, request.IsRepeat)
            : Invalid("The only operation in a linearizable bucket is 'increment'.");
        return CounterOf(result, result.Answer?.Number);
    }

    public async Task<DataResult> ReadCounterAsync(DataTarget target)
    {
        var result = await reads.RunAsync(target, RegisterOperation.Read);
        if (result.Answer?.Content is not { } content) return CounterOf(result, null);
        var number = Register.NumberOf(content);
        return CounterOf(number is null ? Invalid("The value is not a whole number.") : result, number);
    }

    public async Task<DataResult> DeleteCounterAsync(DataTarget target, string? id) =>
        CounterOf(await RunAsync(target, new(RegisterAction.Delete), id, isRepeat: false), null);

    public Task<RegisterResult> RunCommandsAsync(DataTarget target, CommandBatch batch, CommandEffect effect) =>
        effect == CommandEffect.Reads
            ? reads.RunAsync(target, new(RegisterAction.Read) { Commands = batch })
            : registers.RunAsync(target, new(RegisterAction.Commands) { Commands = batch });

    public static long MillisecondsOf(TimeSpan? ttl) => (long)(ttl?.TotalMilliseconds ?? 0);

    private static RegisterResult Invalid(string reason) => new(RequestRules.Invalid(reason).NotDone());

    private static long? RevisionOf(RegisterResult result) => result.Answer is { Kind: AnswerKind.Done } done ? done.Revision : null;

    private Task<RegisterResult> RunAsync(DataTarget target, RegisterOperation operation, string? id, bool isRepeat)
    {
        if (RequestRules.CheckId(id) is { } badId) return Task.FromResult(new RegisterResult(badId.NotDone()));
        if (id is null && isRepeat)
        {
            ConsensusMetrics.Unknown.Add(1);
            const string Reason = "A coordinator did not answer, and the write has no idempotency key. The outcome is unknown.";
            return Task.FromResult(new RegisterResult(new(KvErrorCode.QuorumNotMet, Reason) { Outcome = FailureOutcome.Unknown }));
        }
        return registers.RunAsync(target, id is null ? operation : operation with { Id = HashOf(id) });
    }

    public static ulong HashOf(string id) =>
        Math.Max(1, BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(MemoryMarshal.AsBytes(id.AsSpan()))));

    private PutResult ResultOf(RegisterResult result, bool hasTag = true) =>
        new(result.Error, null, hasTag && RevisionOf(result) is { } revision ? Register.TagOf(revision) : null)
        {
            RingVersion = RingVersion,
            Revision = RevisionOf(result),
        };

    private DataResult CounterOf(RegisterResult result, long? number) =>
        new(result.Error, result.Error is null && number is { } value ? DataValue.Counter(value) : null)
        {
            RingVersion = RingVersion,
            Revision = RevisionOf(result),
        };
}
