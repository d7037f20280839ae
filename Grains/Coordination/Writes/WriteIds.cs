using System.Numerics;
using System.Runtime.InteropServices;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;

namespace OrleansKv.Coordination.Writes;

/// <summary>
/// The coordinator's part in honoring idempotency keys outside linearizable buckets. The replica that mints a write looks for its id among
/// the key's <see cref="WriteReceipts"/>. That replica may have missed the first attempt, so the coordinator reads before, and passes on
/// what it finds. It saves that read where the sender says that the key is new.
/// </summary>
internal static class WriteIds
{
    /// <summary>Whether all nodes understand receipts and fingerprints.</summary>
    public static bool AreHonored(Peers peers) => peers.Level >= FeatureLevel.PeerProof;

    /// <summary>The id of a put or a delete; null if it has none, or the cluster ignores it.</summary>
    public static WriteId? Of(Peers peers, PutRequest request, bool isDelete)
    {
        if (request.KeyOfRetries is not { } key || !AreHonored(peers)) return null;
        // A put may be repeated with the context of a new read. A delete with another context asks for other versions to go.
        var crc = isDelete ? Append(0, request.Context) : ValueChecksum.Compute(request.Value.AsSpan(), request.ContentType, false);
        crc = BitOperations.Crc32C(crc, (ulong)(request.Ttl?.Ticks ?? long.MinValue));
        if (request.Precondition is { } condition)
            crc = Append(crc, $"{condition.MustBeAbsent} {string.Join(' ', condition.ETags.IsDefault ? [] : condition.ETags)}");
        return new(KeyHash.Of("", key), crc);
    }

    /// <summary>The same for a touch.</summary>
    public static WriteId? Of(Peers peers, TouchRequest request) => request.IdempotencyKey is { Length: > 0 } key && AreHonored(peers)
        ? new(KeyHash.Of("", key), BitOperations.Crc32C(Append(0, "touch"), (ulong)request.Ttl.Ticks))
        : null;

    /// <summary>Whether a set has a receipt for the id's key, be it of this request or of another.</summary>
    public static bool IsIn(this WriteId? id, VersionSet? set, Peers peers) =>
        id is not null && set is not null && WriteReceipts.Find(set, id, peers.Time.GetUtcNow()) is not null;

    /// <summary>
    /// What as many replicas know of a key as its write needs; null if they do not answer in time. The write goes on all the same: it must
    /// stay as available as one without an id.
    /// </summary>
    public static async Task<VersionSet?> ReadBeforeAsync(QuorumReader reader, DataTarget target)
    {
        var deadline = reader.Peers.Time.GetUtcNow() + Waits.Half(reader.Peers, target.Deadline);
        var read = target with { Bucket = target.Bucket with { R = target.Bucket.W }, Deadline = deadline, NeedsWitnesses = false };
        return (await reader.ReadAsync(read)).Set;
    }

    private static uint Append(uint crc, string? text) => Crc32C.Append(crc, MemoryMarshal.AsBytes(text.AsSpan()));
}
