using System.Security.Cryptography;
using OrleansKv.Services.Backup;

namespace OrleansKv.Commands.Backup;

/// <summary>
/// What tells a rerun from a new merge. Before its first write, a restore leaves marks in the cluster's catalog: hashes of the backup's
/// origin, of each of its editions, and of the selection. A later restore is a rerun if a mark covers it.
/// </summary>
internal sealed class RestoreMarks(string origin, IEnumerable<string> editions, RestoreSelection selection, bool withAccessKeys)
{
    private const int MarkBytes = 16, MostEditions = 16;

    /// <summary>The body of the request that leaves them.</summary>
    public byte[] Write() => Encoding.ASCII.GetBytes(string.Join('\n', MarksOf(selection).Take(MostEditions)));

    /// <summary>Whether an earlier restore took the same keys of the same backup, or more.</summary>
    public bool AreAmong(ImmutableArray<string> known)
    {
        RestoreSelection[] covering = selection.NewName is null ? [selection, new(selection.Bucket), new()] : [selection];
        return covering.SelectMany(MarksOf).Any(known.Contains);
    }

    /// <summary>Whether an earlier restore took this bucket of the same backup.</summary>
    public bool HaveBucket(ImmutableArray<string> known, string bucket) => MarksOf(new(bucket)).Any(known.Contains);

    /// <summary>A copy under an unused name needs no consent, so its mark must not let access keys in.</summary>
    private IEnumerable<string> MarksOf(RestoreSelection keys) =>
        from edition in editions
        let text = $"{origin}/{edition}/{keys.Bucket}/{keys.NewName}/{keys.NewName is not null && withAccessKeys}/{keys.Prefix}"
        select Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, MarkBytes);
}
