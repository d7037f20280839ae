using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Reads;

/// <summary>What it takes to say that a key has no value.</summary>
internal sealed partial class QuorumRead
{
    private const string TooFewWitnesses =
        "No value was found, but a replica has a new, damaged or copied store and may have forgotten one. Too few of the others answered.";

    /// <summary>The replicas that have answered, but may have forgotten the key; null for none.</summary>
    private List<int>? _unsure;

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

    /// <summary>If all home replicas have answered, nobody knows more.</summary>
    private bool LacksWitnesses => _unsure is not null && Witnesses < Quorum.Needed
        && !Enumerable.Range(0, _homes.Length).All(Quorum.HasSucceeded) && Join().Live(_peers.Time.GetUtcNow()).IsEmpty;

    private int Witnesses => Enumerable.Range(0, _homes.Length).Except(_unsure!).Count(Quorum.HasSucceeded);

    /// <summary>After the quorum is met: null once a value is found, or enough replicas that would know have none.</summary>
    private ValueTask<RequestError?> AwaitWitnessesAsync(TimeSpan pause) => LacksWitnesses ? AwaitOthersAsync(pause) : default;

    private async ValueTask<RequestError?> AwaitOthersAsync(TimeSpan pause)
    {
        await Waits.EndsWithinAsync(Quorum.Settled, Waits.Replica(_peers, _target.Deadline), _peers.Time);
        if (await WaitAsync() is { } error) return error;
        if (!LacksWitnesses) return null;
        // The nodes of a new cluster soon know that they lack nothing. An absent replica is not worth the whole deadline.
        MetIncomplete = pause == Retry.First || _peers.Catalog.State.Version == 0;
        return Quorum.Failure(TooFewWitnesses) with { Got = Witnesses };
    }

    /// <summary>True if all home replicas have answered, and none has a sound copy. A lone damaged copy among them is given up.</summary>
    private async Task<bool> IsLostAsync()
    {
        // The quorum may have been missed before the last one answered.
        await Waits.EndsWithinAsync(Quorum.Settled, Waits.Replica(_peers, _target.Deadline), _peers.Time);
        return _damagedHomes >= Math.Min(2, _homes.Length) && _answers.Join().IsNothing
            && _damagedHomes + Enumerable.Range(0, _homes.Length).Count(Quorum.HasSucceeded) == _homes.Length;
    }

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
