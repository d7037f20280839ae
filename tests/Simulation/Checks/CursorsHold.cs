using OrleansKv.Services.Changes;
using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

internal sealed class CursorsHold : ICheck
{
    public string Name => "cursors-hold";

    public string Promise => "A cursor of a change feed expires only after as many nodes as a key has replicas have left or lost data.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var left = history.Rings.SelectMany(static each => each.Ring.State.Former).DistinctBy(static each => (each.Node, each.Version));
        var losses = left.Count() + history.LostNodes;
        return from mirror in history.Mirrors
               from refusal in mirror.Refusals
               where !history.LostProperties(mirror.Bucket)
               where refusal.Error.Code != KvErrorCode.CursorExpired || losses < JournalsOf(history, mirror.Bucket, refusal.Since)
               select (refusal.At, $"a reader of {mirror.Bucket} got {refusal.Error.Code} after {losses} losses");
    }

    /// <summary>
    /// How many journals have each change that a cursor has not passed. The replicas that a raise adds lack the earlier changes, so they
    /// count once the reader has been at the end of the feed after the last raise.
    /// </summary>
    private static int JournalsOf(History history, string bucket, string? since)
    {
        var last = history.Rings.FindLastIndex(each => each.Ring.State.Raise?.Buckets.ContainsKey(bucket) == true);
        var hasCaughtUp = last >= 0 && last + 1 < history.Rings.Count && since is not null
            && FeedCursor.Read(since, bucket, history.Plan.Ring.KeyRanges) is { Gone: 0, Rewind: null } cursor
            && cursor.RingVersion >= history.Rings[last + 1].Ring.Version;
        return hasCaughtUp ? history.Rings[last].Ring.State.Raise!.Buckets[bucket].To : history.Plan.FirstN ?? 3;
    }
}
