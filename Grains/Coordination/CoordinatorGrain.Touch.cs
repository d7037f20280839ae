using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Writes;

namespace OrleansKv.Coordination;

/// <summary>Renews how long a value lives, without its bytes going to the client and back.</summary>
internal sealed partial class CoordinatorGrain
{
    /// <summary>
    /// A touched value gets this part of its time to live on top. Until that has passed, further touches find enough left, and write
    /// nothing.
    /// </summary>
    private const int Spare = 16;

    private const string AmongSiblings =
        "The bucket keeps siblings, among which a value that is touched could come back after its delete: touch works where 'conflict' is 'lww'. "
        + "Here, put the value again with the context of its read.";

    /// <inheritdoc/>
    public ValueTask<PutResult> TouchAsync(TouchRequest request, CancellationToken cancellationToken) => _runner.MeasureAsync(
        KvOperation.Touch, this, request, 0, static (self, request) => self.TouchCoreAsync(request),
        static (self, error) => self.Refused(error), static result => result.Error, cancellationToken);

    private async Task<PutResult> TouchCoreAsync(TouchRequest request)
    {
        if (RequestRules.CheckTtl(request.Ttl, _peers.Options) is { } badTtl) return Refused(badTtl.NotDone());
        var (refusal, target) = await _runner.PrepareAsync(request.Key, r: null, request.W, request.Timeout, request.Sloppy);
        if (refusal is not null) return Refused(refusal);
        if (target!.IsLinearizable) return await _linearizable.TouchAsync(target, request);
        if (target.Bucket.Type is { } type)
            return Refused(RequestRules.Invalid($"The values of the bucket are of the type '{EnumText.Of(type)}', which takes no touch."));
        if (target.Bucket.Conflict != ConflictPolicy.LastWriteWins) return Refused(RequestRules.Invalid(AmongSiblings));

        var id = WriteIds.Of(_peers, request);
        while (true)
        {
            var (error, known) = await _reader.ReadAsync(target);
            if (error is not null) return Refused(error);
            var now = _peers.Time.GetUtcNow();
            if (id is not null && WriteReceipts.Find(known!, id, now) is { } first)
                return first.IsSame ? await RepeatTouchAsync(target, known!, id) : Refused(RequestRules.KeyReused);
            if (known?.Live(now) is not [var value]) return new PutResult(null, null, null) { RingVersion = RingVersion };
            var tag = VersionSetTag.Of(known, now)!;
            if (LivesAsLong(value.Content, request.Ttl, now))
                return new PutResult(null, _tokens.Encode(target.Key, known.Context, known.Siblings), tag) { RingVersion = RingVersion };

            var outcome = await RewriteAsync(target, value.Content, request.Ttl, tag, known, id);
            if (outcome.Error is null) return Written(target.Key, CausalContext.Empty, outcome.Set!, outcome.Dot);
            // Somebody else was faster: what there is now may live long enough, or be gone.
            if (outcome.Error.Code != KvErrorCode.PreconditionFailed) return Refused(outcome.Error);
        }
    }

    /// <summary>Makes the first attempt durable. No entity tag is empty, so nothing is written if the receipt has gone by now.</summary>
    private async Task<PutResult> RepeatTouchAsync(DataTarget target, VersionSet known, WriteId id)
    {
        var never = new Precondition(MustBeAbsent: false, [""]);
        var outcome = await _writer.WriteAsync(target, new(ValueChecksum.CreateTombstone(), CausalContext.Empty, never, known, Id: id));
        return outcome.Error is { } error ? Refused(error) : Written(target.Key, CausalContext.Empty, outcome.Set!, outcome.Dot);
    }

    private async Task<WriteOutcome> RewriteAsync(
        DataTarget target, ValueContent content, TimeSpan ttl, string tag, VersionSet known, WriteId? id)
    {
        var bytes = content.Value.Length;
        if (!_requests.TryHold(bytes)) return new WriteOutcome(_runner.TooManyBytes());
        try
        {
            var renewed = ValueChecksum.Create(content.Value, content.ContentType, ExpiryOf(ttl + (ttl / Spare)));
            return await _writer.WriteAsync(
                target, new(renewed, CausalContext.Empty, new Precondition(MustBeAbsent: false, [tag]), known, IsTouch: true, Id: id));
        }
        finally
        {
            _requests.Release(bytes);
        }
    }

    /// <summary>
    /// Whether a value lives as long as a touch promises: the time to live at least, and at most what a touch makes of it.
    /// </summary>
    private static bool LivesAsLong(ValueContent content, TimeSpan ttl, DateTimeOffset now)
    {
        if (content.ExpiresAt is not { } expiry) return ttl == TimeSpan.Zero;
        var left = DateTimeOffset.FromUnixTimeMilliseconds(expiry) - now;
        return ttl != TimeSpan.Zero && left >= ttl && left <= ttl + (ttl / Spare);
    }
}
