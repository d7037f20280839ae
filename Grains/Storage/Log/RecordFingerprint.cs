using System.IO.Hashing;

namespace OrleansKv.Storage.Log;

/// <summary>
/// Names one state of a key, alike on all nodes, so that a replica can replace or confirm its record without reading it. For a
/// linearizable key it is the ballot, which has only one state. For any other it is 63 bits of the XXH3 hash of the record's body, with the
/// top bit set. A <see cref="RecordDigest"/> is too short for this: a collision would drop a version.
/// </summary>
internal static class RecordFingerprint
{
    /// <summary>The key has no sound record, or its store cannot tell without reading that.</summary>
    public const ulong Unknown = 0;

    private const ulong Plain = 1UL << 63;

    /// <param name="body">The set as <see cref="VersionSetCodec"/> writes it.</param>
    /// <param name="set">May be null unless it is a register.</param>
    public static ulong Of(ReadOnlySpan<byte> body, VersionSet? set) =>
        set?.IsRegister() == true ? (ulong)RegisterRecords.BallotOf(set) : XxHash3.HashToUInt64(body) | Plain;

    /// <summary>Null unless it is of a linearizable key.</summary>
    public static long? BallotOf(ulong fingerprint) => fingerprint is > Unknown and < Plain ? (long)fingerprint : null;
}
