using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using OrleansKv.Admission.Memory;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Writes;
using OrleansKv.Pinning;

namespace OrleansKv.Coordination;

/// <summary>
/// Runs client requests on the silo that took them. Reentrant: requests overlap in one activation, each with its own
/// <see cref="QuorumRead"/> or <see cref="QuorumWrite"/>. A request that is cancelled by its client stops being waited
/// for; what it started ends by itself within its deadline.
/// </summary>
[StatelessWorker(-1, removeIdleWorkers: false), Reentrant, GrainDirectory(PinnedPlacement.Directory), KeepAlive]
internal sealed partial class CoordinatorGrain(IServiceProvider services) : Grain, ICoordinatorGrain, IOpenToClients
{
    private readonly Peers _peers = services.GetRequiredService<Peers>();
    private readonly QuorumReader _reader = services.GetRequiredService<QuorumReader>();
    private readonly QuorumWriter _writer = services.GetRequiredService<QuorumWriter>();
    private readonly ContextTokens _tokens = services.GetRequiredService<ContextTokens>();
    private readonly ReadTokens _readTokens = services.GetRequiredService<ReadTokens>();
    private readonly ValueMerges _merges = services.GetRequiredService<ValueMerges>();
    private readonly SiblingPace _siblingPace = services.GetRequiredService<SiblingPace>();
    private readonly WorkUnderWay _requests = services.GetRequiredService<WorkUnderWay>();
    private readonly BucketLookup _buckets = services.GetRequiredService<BucketLookup>();
    private readonly BucketsInUse _inUse = services.GetRequiredService<BucketsInUse>();
    private readonly RequestRunner _runner = services.GetRequiredService<RequestRunner>();
    private readonly LinearizableRequests _linearizable = services.GetRequiredService<LinearizableRequests>();
    private readonly BucketRequests _changes = services.GetRequiredService<BucketRequests>();
    private readonly DataValues _data = services.GetRequiredService<DataValues>();
    private readonly OwnCoordinators _own = services.GetRequiredService<OwnCoordinators>();

    /// <summary>For callers on the node.</summary>
    internal SharedTurns Turns { get; private set; } = null!;

    /// <inheritdoc/>
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        Turns = new SharedTurns();
        _own.Add(this.GetPrimaryKeyLong(), this);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        _own.Remove(this.GetPrimaryKeyLong(), this);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask<GetResult> GetAsync(GetRequest request, CancellationToken cancellationToken) =>
        _runner.MeasureAsync(
            KvOperation.Get, this, request, 0, static (self, request) => self.GetCoreAsync(request),
            static (self, error) => self.Failed(error), static result => result.Error, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken) =>
        _runner.MeasureAsync(
            KvOperation.Put, this, request, BytesOf(request), static (self, request) => self.PutCoreAsync(request),
            static (self, error) => self.Refused(error), static result => result.Error, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<PutResult> DeleteAsync(DeleteRequest request, CancellationToken cancellationToken) =>
        _runner.MeasureAsync(
            KvOperation.Delete, this, request, 0, static (self, request) => self.DeleteCoreAsync(request),
            static (self, error) => self.Refused(error), static result => result.Error, cancellationToken);

    private async Task<GetResult> GetCoreAsync(GetRequest request, DateTimeOffset? notAfter = null)
    {
        var (refusal, target) = await _runner.PrepareAsync(request.Key, request.R, w: null, request.Timeout, request.Sloppy, notAfter);
        if (refusal is not null) return Failed(refusal);
        var bucket = target!.Bucket;
        if (target.IsLinearizable) return await _linearizable.GetAsync(target);
        if (bucket.Type is not null) return await GetDataAsync(request, target);

        var started = _peers.Time.GetTimestamp();
        var (error, read) = await _reader.ReadAsync(target);
        if (error is not null) return target.IsOutdated(_peers.Catalog) ? await GetCoreAsync(request, target.Deadline) : Failed(error);
        await _siblingPace.WaitAsync(read!, started, target.Deadline);
        var (set, now) = (read!, _peers.Time.GetUtcNow());
        var live = set.Live(now);
        if (bucket.Conflict == ConflictPolicy.Merge && request.Sibling is null) live = _merges.Show(live);
        CoordinationMetrics.ReadFound(live.Length);
        var (token, tag) = request.Sibling is { } shown
            ? _readTokens.OfSibling(request.Key, set, shown, now)
            : _readTokens.Of(request.Key, set, now);
        // What is left of a value's life is told from when it was read, whatever the client's clock says.
        DateTimeOffset? readAt = live.Any(static version => version.Content.ExpiresAt is not null) ? now : null;
        return new GetResult(null, live, token, tag) { RingVersion = RingVersion, ReadAt = readAt };
    }

    private Task<PutResult> PutCoreAsync(PutRequest request, bool checksQuota = true) =>
        RequestRules.CheckContent(request, _peers.Options) is { } badContent
            ? Task.FromResult(Refused(badContent.NotDone()))
            : WriteAsync(request, isDelete: false, checksQuota);

    private Task<PutResult> DeleteCoreAsync(DeleteRequest request)
    {
        var (key, context, precondition, w, timeout, sloppy, notAfter) = request;
        var put = new PutRequest(key, [], null, context, precondition, w, timeout, sloppy, Ttl: null, notAfter);
        put = put with { IdempotencyKey = request.IdempotencyKey, IsKeyNew = request.IsKeyNew, GeneratedKey = request.GeneratedKey };
        return WriteAsync(put with { IsRepeat = request.IsRepeat }, isDelete: true);
    }

    private async Task<PutResult> WriteAsync(PutRequest request, bool isDelete, bool checksQuota = false)
    {
        var (key, token, precondition) = (request.Key, request.Context, request.Precondition);
        var (refusal, target) = await _runner.PrepareAsync(
            key, r: null, request.W, request.Timeout, request.Sloppy, request.NotAfter, adds: checksQuota ? request.Value.Length : null);
        if (refusal is not null) return Refused(refusal);
        using var room = target!.Room;
        var bucket = target.Bucket;
        if (target.IsLinearizable) return await _linearizable.WriteAsync(target, request, isDelete);
        if (bucket.Type is not null) return await WriteDataAsync(target, request, isDelete);
        var keepsExpiry = request.Ttl == KeptTtl.Value;
        if (keepsExpiry && precondition?.ETags is null or { IsDefaultOrEmpty: true } or ["*"]) return Refused(RequestRules.TtlNotKept);
        var context = CausalContext.Empty;
        if (token is not null && !_tokens.TryDecode(key, token, out context, out var problem))
            return Refused(RequestRules.Invalid($"The context is not usable: {problem}"));

        if (precondition is null) target = target.WithReadsOfWrite();
        if (precondition is { MustBeAbsent: true }) target = target with { IsCreate = true };
        VersionSet? known = null;
        var (id, seen) = (WriteIds.Of(_peers, request, isDelete), context);
        var mayBeRetry = id is not null && request.MayBeRetry;
        var started = _peers.Time.GetTimestamp();
        var content = isDelete
            ? ValueChecksum.CreateTombstone()
            : ValueChecksum.Create(request.Value, request.ContentType, keepsExpiry ? null : ExpiryOf(request.Ttl ?? bucket.Ttl));
        if (precondition is not null || (isDelete && token is null))
        {
            (var error, known) = await _reader.ReadAsync(target, isForCondition: precondition is not null);
            // Nobody knows the versions of a lost key, and the tombstone takes the place of its damaged records.
            var deletesLost = error is { IsLost: true } && precondition is null;
            if (error is not null && !deletesLost) return await RetryIfOutdatedAsync(request, isDelete, target, error);
            if (keepsExpiry && !id.IsIn(known, _peers))
            {
                // The replica checks the condition again. This check makes sure that the expiry is that of the replaced versions.
                var now = _peers.Time.GetUtcNow();
                if (!PreconditionCheck.Holds(precondition!, known!, now))
                    return Refused(new(KvErrorCode.PreconditionFailed, "The condition does not hold for the key's present version."));
                var longest = known!.Live(now).MaxBy(static version => version.Content.ExpiresAt ?? long.MaxValue)!;
                content = ValueChecksum.Create(request.Value, request.ContentType, longest.Content.ExpiresAt);
            }
            if (isDelete && token is null && !deletesLost)
            {
                // A delete that may be sent again needs its receipt, or the retry would take a value that is written meanwhile.
                if (known!.Siblings.IsEmpty && precondition is null && !mayBeRetry)
                    return new PutResult(null, null, null) { RingVersion = RingVersion };
                context = known.Context;
            }
        }
        else if (mayBeRetry) known = await WriteIds.ReadBeforeAsync(_reader, target);

        if (precondition is null && !id.IsIn(known, _peers)) known = null;
        var outcome = await _writer.WriteAsync(target, new(content, context, precondition, known, Id: id));
        if (outcome.IsStoredNowhere) return await RetryIfOutdatedAsync(request, isDelete, target, outcome.Error!);
        if (outcome.Error is not null) return Refused(outcome.Error);
        if (target.W.Count > 1) _inUse.NoteWritten(key.Bucket);
        await _siblingPace.WaitAsync(outcome.Set!, started, target.Deadline);
        var set = outcome.LacksDelete && !isDelete ? await ReadBackAsync(target, outcome) : outcome.Set!;
        // The read of a retried delete may have seen newer values, which the delete has left.
        return Written(key, id is null ? context : seen, set, outcome.Dot, isDelete);
    }

    /// <summary>The replicas have told this node of the bucket's new kind. Not for a stored write: that is set aside.</summary>
    private Task<PutResult> RetryIfOutdatedAsync(PutRequest request, bool isDelete, DataTarget target, RequestError error) =>
        target.IsFenced(_peers.Catalog)
            ? WriteAsync(request with { NotAfter = target.Deadline }, isDelete)
            : Task.FromResult(Refused(error));

    /// <summary>
    /// The version set of a write, joined with what a read quorum knows. The replica that made the version had not got an earlier delete
    /// yet, so the entity tag of its set would never match. If the read fails, the write has succeeded all the same.
    /// </summary>
    private async Task<VersionSet> ReadBackAsync(DataTarget target, WriteOutcome written)
    {
        // Half of the time is left for the answer: a client that gives up at the deadline would take the write for failed.
        var deadline = _peers.Time.GetUtcNow() + Waits.Half(_peers, target.Deadline);
        var (error, known) = await _reader.ReadAsync(target with { Deadline = deadline });
        var set = error is null ? VersionSets.Sync(written.Set!, known!) : written.Set!;
        // Another write may have replaced the version already.
        return set.Find(written.Dot) is not null ? set : written.Set!;
    }

    /// <summary>
    /// From when on a value reads as deleted, in Unix milliseconds; null for never. It is settled here, once, so that it is the same on every replica.
    /// </summary>
    private long? ExpiryOf(TimeSpan? life) =>
        life is { } ttl && ttl != TimeSpan.Zero ? (_peers.Time.GetUtcNow() + ttl).ToUnixTimeMilliseconds() : null;

    /// <summary>
    /// The writer's next context covers what it had read and what it has now written, never a sibling that it has not
    /// seen. Where its version is the only one left it has, in effect, seen all.
    /// </summary>
    private PutResult Written(ObjectKey key, CausalContext context, VersionSet set, Dot dot, bool isDelete = false)
    {
        if (set.Find(dot) is not { } version) return Replaced(key, context, dot, isDelete);
        var next = set.Siblings.Length == 1 && set.Siblings[0].Dot == dot
            ? ContextPruning.LimitDots(set.Context, dot, _writer.Versioning.MaxSingleDots)
            : context.ReplyContext(dot, version.Written, _writer.Versioning);
        var tag = VersionSetTag.Of(set, dot, _peers.Time.GetUtcNow());
        // A retry may find its value expired.
        if (tag is null && !isDelete) tag = VersionSetTag.OfSole(dot);
        return new PutResult(null, _tokens.Encode(key, next, set.Siblings), tag) { RingVersion = RingVersion };
    }

    /// <summary>The answer to a retry whose version has been replaced. Neither token covers what has replaced it.</summary>
    private PutResult Replaced(ObjectKey key, CausalContext context, Dot dot, bool isDelete)
    {
        var next = context.ReplyContext(dot, context.LatestWrite, _writer.Versioning);
        var tag = isDelete ? null : VersionSetTag.OfSole(dot);
        return new PutResult(null, _tokens.Encode(key, next, []), tag) { RingVersion = RingVersion };
    }

    /// <summary>A value over the limit is refused for that.</summary>
    private long BytesOf(PutRequest request) => request.Value.IsDefault ? 0 : Math.Min(request.Value.Length, _peers.Options.MaxValueBytes);

    private long RingVersion => _peers.Replicas.Ring.Version;

    private GetResult Failed(RequestError error) => new(error, [], null, null) { RingVersion = RingVersion };

    private PutResult Refused(RequestError error) => new(error, null, null) { RingVersion = RingVersion };
}
