using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Coordination.Bulk;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Usage;
using OrleansKv.Coordination.Writes;

namespace OrleansKv.Coordination;

/// <summary>Bulk writes. Keys that a <see cref="BulkWrite"/> does not take go the usual way.</summary>
internal sealed partial class CoordinatorGrain : IBulkGrain
{
    private const int SinglePutsAtOnce = 32;

    private static readonly PutResult Minimal = new(null, null, null);

    private static readonly RequestError NotBegun =
        new RequestError(KvErrorCode.Overloaded, "The request had too little time left for this key. Nothing was written.").NotDone();

    private readonly ILogger _bulkLogger = services.GetRequiredService<ILogger<BulkWrite>>();

    ValueTask<BulkResult> IBulkGrain.PutManyAsync(BulkRequest request, CancellationToken cancellationToken) =>
        _runner.MeasureAsync(
            KvOperation.PutMany, this, request, request.Puts.Sum(static put => (long)put.Value.Length),
            static (self, request) => self.PutManyCoreAsync(request), static (_, error) => new BulkResult(error, []),
            static result => result.Error ?? result.Results.Select(static each => each.Error).MaxBy(static error => error?.Code),
            cancellationToken);

    private async Task<BulkResult> PutManyCoreAsync(BulkRequest request)
    {
        if (request.Puts.Length > BulkLimits.MaxPuts)
            return new(RequestRules.Invalid($"There are more than {BulkLimits.MaxPuts} puts.").NotDone(), []);
        var anyKey = new ObjectKey(request.Bucket, "*");
        var (refusal, target) = await _runner.PrepareAsync(
            anyKey, r: null, request.W, request.Timeout, request.Sloppy, request.NotAfter, adds: request.Puts.Sum(SizeOf));
        if (refusal is { IsOverQuota: true }) return new(null, [.. Enumerable.Repeat(Refused(refusal), request.Puts.Length)]);
        if (target is null) return new(refusal, []);
        using var room = target.Room;

        // A put that began later could run into the deadline, and its outcome would be unknown.
        var lastStart = target.Deadline - ((target.Deadline - _peers.Time.GetUtcNow()) / 2);
        var (results, items) = (new PutResult[request.Puts.Length], new BulkWrite.Item?[request.Puts.Length]);
        var write = new BulkWrite(_writer, target, _bulkLogger);
        if (BulkWrite.Suits(target))
        {
            for (var i = 0; i < items.Length; i++)
                if (IntentOf(request.Single(i, target.Deadline), target) is { } intent)
                    items[i] = write.TryAdd(request.Puts[i].Key, intent);
        }

        var rounds = write.RunAsync(withSets: !request.IsMinimal);
        // Usually the rounds write all puts. One wait here then saves each worker a turn.
        if (items.All(static item => item is not null)) await rounds;
        // Puts whose keys the rounds do not write come first, so that they begin while the rounds run.
        var (order, next) = (Enumerable.Range(0, results.Length).OrderBy(FollowsRounds).ToArray(), 0);
        await Task.WhenAll(Enumerable.Range(0, SinglePutsAtOnce).Select(async _ =>
        {
            while (next < order.Length)
            {
                var i = order[next++];
                if (FollowsRounds(i)) await rounds;
                var result = await FinishAsync(i);
                results[i] = request.IsMinimal && result.Error is null ? Minimal : result;
            }
        }).Append(rounds));
        return new(null, [.. results]);

        static long SizeOf(BulkPut put) => Quotas.RecordBytes + (put.Key?.Length ?? 0) + put.Value.Length;

        bool FollowsRounds(int i) => items[i] is not null || write.Has(request.Puts[i].Key);

        async ValueTask<PutResult> FinishAsync(int i)
        {
            if (items[i] is not { Outcome: { } outcome } item)
            {
                if (_peers.Time.GetUtcNow() > lastStart) return Refused(NotBegun);
                return await PutCoreAsync(request.Single(i, target.Deadline), checksQuota: false);
            }

            if (outcome.Error is { } error) return Refused(error);
            if (request.IsMinimal) return Minimal;
            var key = new ObjectKey(request.Bucket, item.Key.Key);
            var set = outcome.LacksDelete ? await ReadBackAsync(target with { Key = key }, outcome) : outcome.Set!;
            return Written(key, item.Intent.Context, set, outcome.Dot);
        }
    }

    /// <summary>Null for an invalid put, or one that may be a retry. The usual way says what is wrong, or looks for the first.</summary>
    private WriteIntent? IntentOf(PutRequest put, DataTarget target)
    {
        var context = CausalContext.Empty;
        if ((RequestRules.Check(put.Key) ?? RequestRules.CheckContent(put, _peers.Options)) is not null) return null;
        if (put.Ttl == KeptTtl.Value) return null;
        if (put.Context is { } token && !_tokens.TryDecode(put.Key, token, out context, out _)) return null;
        var id = WriteIds.Of(_peers, put, isDelete: false);
        if (id is not null && put.MayBeRetry) return null;
        var content = ValueChecksum.Create(put.Value, put.ContentType, ExpiryOf(put.Ttl ?? target.Bucket.Ttl));
        return new(content, context, put.Precondition, Id: id);
    }
}
