using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>What it takes to say that a key has no value.</summary>
internal sealed partial class QuorumRead
{
    /// <summary>
    /// True when enough home replicas have answered: of a key that nobody knows, only they can say that there is nothing.
    /// </summary>
    private bool IsKnownToBeNothing =>
        Answered >= Quorum.Needed;

    /// <summary>
    /// True when the answer rests on home replicas whose nodes have lately come back: fallbacks may keep for them what was written
    /// meanwhile.
    /// </summary>
    private bool MayLackWhatOthersKeep =>
        Enumerable.Range(0, _homes.Length).Count(i => Quorum.HasSucceeded(i) && Quorum.Counts(i) && !_peers.MayLag(_homes[i]))
            < Quorum.Needed;

    /// <summary>What the next fallbacks have of the key.</summary>
    private async Task<VersionSet> AskKeepersAsync()
    {
        var wait = Waits.Replica(_peers, _target.Deadline);
        var asked = _fallbacks!.Keepers().Select(keeper => keeper.ReadBesideAsync(_target.Key, _ringVersion, wait, _peers.Time));
        return (await Task.WhenAll(asked)).Select(set => _peers.Deletions.Apply(_target.Key, set))
            .Aggregate(VersionSet.Empty, (kept, set) => VersionSets.Sync(kept, set, _target.Bucket.Conflict));
    }

    /// <summary>The home replicas whose answers count.</summary>
    private int Answered => Enumerable.Range(0, _homes.Length).Count(home => Quorum.HasSucceeded(home) && Quorum.Counts(home));
}
