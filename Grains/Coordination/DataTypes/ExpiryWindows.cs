using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>
/// Decides when the changes of an operation expire. They take the expiry that the value has, so steady writes do not prolong it. A quorum
/// is asked, because one replica may have missed the start of the window, or a delete.
/// </summary>
internal static class ExpiryWindows
{
    /// <summary>The cells of a value share their expiry, so a few of them tell it.</summary>
    private const int PageSize = 16;

    /// <summary>The expiry in Unix milliseconds, or <see cref="CellExpiry.Never"/>. A ttl of zero is for ever.</summary>
    public static async Task<(RequestError? Error, long ExpiresAt)> FindAsync(QuorumReader reader, DataTarget target, TimeSpan? ttl)
    {
        if (ttl == TimeSpan.Zero) return (null, CellExpiry.Never);
        // A sloppy write must stay possible: without an answer in half of its time, it starts a window.
        var (peers, mayGuess) = (reader.Peers, target.IsSloppy && ttl is not null);
        if (mayGuess) target = target.Within(Waits.Half(peers, target.Deadline), peers.Time);
        // It waits for no more replicas than the write does.
        target = target with { Bucket = target.Bucket with { R = target.Bucket.W } };
        var (pages, found) = (new CellPages(peers, target, "", withContent: true, PageSize), Lifetime.OfNothing);
        while (!pages.IsLast && found == Lifetime.OfNothing)
        {
            var read = new CellRead(reader, target, int.MaxValue, pages);
            var (error, _) = await read.RunAsync(isOnePage: true);
            if (error is null) found = read.Lifetime;
            else if (mayGuess) break;
            else return (error, 0);
        }

        if (ttl is not { } life) return (null, found.ExpiresAt ?? CellExpiry.Never);
        return (null, found.Window > 0 ? found.Window : (peers.Time.GetUtcNow() + life).ToUnixTimeMilliseconds());
    }
}
