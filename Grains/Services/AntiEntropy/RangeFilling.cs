using OrleansKv.Coordination.Quorums;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>
/// Finds out whether the node has lost what it acknowledged, and sees to it that the exchanges bring it back. A store that is new says nothing by itself: so the nodes remember each other, by what tells their data directories
/// from others. If one remembers this node with another directory, its disk was lost; if most do not, the node is new. Used from the turns of the anti-entropy grain.
/// </summary>
internal sealed class RangeFilling(
    string node, INodeStore store, StateKeeper<FillState> keeper, RingJournal journal, RangeCompleteness completeness,
    Peers peers, TimeSpan callTimeout, ILogger logger)
{
    private readonly RememberedNodes _remembered = new(node);
    private readonly HashSet<string> _noting = new(StringComparer.Ordinal);

    /// <summary>
    /// What the store was known to have lost when this life of the node began. What it finds damaged later is in no range's name, and may lie there unread, so that nothing is filled for it: then the next life fills all.
    /// </summary>
    private readonly string[] _losses = [.. store.Losses];
    private bool _hasRead;
    private bool _hasEnded;
    private bool _hasAsked;
    private bool _isFilled;

    /// <summary>Since when ranges are being filled; null when none is, or it is not known yet whether the node lacks something.</summary>
    private TimeSpan? _since;

    /// <summary>By which what is being filled was judged; null when it is to be judged anew.</summary>
    private RingSnapshot? _ring;

    private NodeMeetings Meetings => field ??= new NodeMeetings(node, _remembered, peers, callTimeout, MetWithAnother, logger);

    /// <summary>True when the others were asked what they know, and most of them have kept that the node is there.</summary>
    public bool IsRemembered => _hasAsked && completeness.IsRemembered;

    /// <summary>True while ranges are being filled.</summary>
    public bool IsFilling => _since is not null;

    /// <summary>True when the node is known to lack nothing, and counts in strict reads.</summary>
    public bool IsComplete => _isFilled && completeness is { IsRemembered: true, IsDoubted: false, IsOld: false };

    /// <summary>Has what is still under way change nothing any more: another activation of the grain goes by the same replicas, and by its own exchanges.</summary>
    public void End() => _hasEnded = true;

    /// <summary>
    /// Goes on with meeting the others, and judges by what they have said so far. The node counts once most of the ring's others have kept
    /// that it is there: at least half of them are asked, should it lose its disk, and so one that remembers it. All are met in the end:
    /// the ring will have other members than now.
    /// </summary>
    public async Task ContinueAsync()
    {
        if (!_hasRead) await KeepAsync();
        if (!_hasRead || _hasEnded) return;
        if (completeness.TakeOld()) (_isFilled, _since, _ring) = (false, Now, null);
        // It is not known for a moment while what was kept of the ring is repaired.
        if (journal.DurableIdentity is { } identity) Meetings.Begin(identity);
        _hasAsked |= Meetings.HaveEnoughAnswered;
        if (_hasAsked) completeness.LostDisk ??= false;
        if (_hasAsked && !_isFilled && (!IsFilling || HasAll()))
        {
            if (IsFilling) logger.FillingEnded(node);
            SetFilled();
        }

        if (_isFilled || IsFilling)
        {
            completeness.IsRemembered |= Meetings.HaveMostKept;
            if (completeness.TakeDoubted() is { IsEmpty: false } doubted)
            {
                // All that is being filled begins anew: what was exchanged before does not count.
                (_isFilled, _since, _ring) = (false, Now, null);
                logger.RangesDoubted(node, doubted.Count);
            }
        }

        await KeepAsync();
    }

    /// <summary>
    /// Judges anew what is being filled when there is more of it, or the ring has changed, by which the node may be home of more. True if
    /// so: all exchanges are due then. Ranges without others to be filled from lack nothing that anybody could bring back. All nodes that
    /// may be a home replica of anything count, since a node that lost its disk does not know which buckets there are.
    /// </summary>
    public bool Follow(RingSnapshot ring, IEnumerable<ExchangePair> pairs)
    {
        if (_hasEnded || !IsFilling || ReferenceEquals(ring, _ring)) return false;
        _ring = ring;
        var pairsOf = pairs.ToLookup(static pair => pair.Range);
        completeness.Set((completeness.Filling ?? Enumerable.Range(0, ring.KeyRanges))
            .ToImmutableDictionary(static range => range, range => (CompleteUpTo(pairsOf[range]), ring.VersionOf(range))));
        return true;
    }

    /// <summary>True for an exchange that is still to come, for what is being filled.</summary>
    public bool Lacks(ExchangePair pair) => IsFilling && !(pair.LastBegun >= _since && pair.LastVersion == pair.Version);

    /// <summary>Takes note of an exchange of a range that came to its end.</summary>
    /// <param name="range">The range.</param>
    /// <param name="pairs">All exchanges of the range.</param>
    public void Exchanged(int range, IEnumerable<ExchangePair> pairs)
    {
        if (_hasEnded || !IsFilling || _ring is not { } ring) return;
        var (upTo, version) = (CompleteUpTo(pairs), ring.VersionOf(range));
        if (upTo > completeness.CompleteUpTo(range, version, RecordKinds.All)) completeness.Completed(range, upTo, version);
    }

    /// <summary>Keeps that another node is there, and says whom this one knows.</summary>
    /// <exception cref="IOException">What was kept cannot be read, the store is new and takes nothing, or it has not taken what the other node was here for before.</exception>
    public async Task<NodeNotes> NoteAsync(string other, string identity, long ringVersion)
    {
        ArgumentOutOfRangeException.ThrowIfEqual(other, node);
        if (!_hasRead) throw new IOException($"Node {node} does not know which nodes it remembers: it could not read it, or write it.");
        _remembered.Note(other, identity, isMet: true);
        // One that gave up waiting comes back: a store that hangs is waited for once for each.
        if (!_noting.Add(other)) throw new IOException($"The store of node {node} has not kept it yet.");
        ImmutableArray<NodeNote> notes = [.. _remembered.All.Select(static known => new NodeNote(known.Key, [.. known.Value]))];
        var isKept = await KeepAsync();
        _noting.Remove(other);
        return new NodeNotes(notes, ringVersion, isKept);
    }

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    /// <summary>Keeps what has become known; true when the store has it.</summary>
    private async Task<bool> KeepAsync() => await keeper.SaveAsync(Join) && !_hasEnded;

    /// <summary>
    /// True when nothing is lacking any more: by a ring as new as any that was heard of, and not by one of which the node is no part, which
    /// may be older than the one that it has lost. But a node that has left, as all members confirm, had nothing to lose. If it joined as
    /// one that is being filled, it would lack its votes after each phase of a move.
    /// </summary>
    private bool HasAll() => completeness.Lacking == 0 && _ring is { } ring && ring.Version >= Meetings.NewestRing
        && (ring.Contains(node) || (ring.State.FindFormer(node) is { WasRemoved: false } && Meetings.HaveAllAnswered));

    /// <summary>
    /// A bucket's home replicas are those that share a range by its N, or by less. An exchange counts by the version of the range at which it was: by another one fewer keys may have been its own.
    /// </summary>
    private int CompleteUpTo(IEnumerable<ExchangePair> pairs) =>
        pairs.Where(Lacks).Select(static pair => pair.SharedBy - 1).DefaultIfEmpty(int.MaxValue).Min();

    private void SetFilled()
    {
        (_isFilled, _since) = (true, null);
        completeness.Set(ImmutableDictionary<int, (int, long)>.Empty);
        completeness.EndRefill();
    }

    /// <summary>Has all ranges filled. Until that is done, nobody may rely on the suspect records.</summary>
    private void FillAll(RecordKinds suspect = RecordKinds.All)
    {
        (_isFilled, _since, _ring) = (false, Now, null);
        completeness.Set(null);
        completeness.Suspect = suspect;
        if (completeness.MayHaveLostVotes || suspect.HasFlag(RecordKinds.Votes)) completeness.NoteLapse();
        if (suspect == RecordKinds.Votes) logger.StoreIsCopy(node);
        else logger.FillingBegan(node);
    }

    /// <summary>Also while it is filled: that may be for damage to a few ranges.</summary>
    private void MetWithAnother(string other)
    {
        logger.MetWithAnother(node, other);
        if (_hasEnded) return;
        completeness.LostDisk = true;
        FillAll();
    }

    /// <summary>Judges by what earlier lives of the node have kept.</summary>
    private void Take(FillState state, string identity)
    {
        _hasRead = true;
        // Whatever an earlier activation of the grain knew: this one has none of the exchanges that it went by.
        completeness.Set(null);
        if (completeness.IsOld) completeness.FoundOld();
        foreach (var (other, identities) in state.Nodes ?? [])
            foreach (var each in identities) _remembered.Note(other, each);
        _remembered.Note(node, identity, isMet: true);
        completeness.IsRemembered |= state.IsRemembered;
        var hadAnother = _remembered.All[node].Length > 1;
        var isOwn = state.Nodes is null || state.Nodes.GetValueOrDefault(node, []).Contains(identity);
        // What this life of the node has learnt may not have been kept.
        var isNews = completeness.LostDisk == true && !hadAnother;
        var isIntact = isOwn && !isNews && _losses.All(state.Losses.Contains);
        var isWhole = isIntact && !store.MayHaveForgotten;
        var hasVotes = isIntact && !store.MayHaveLostVotes && state.Origin == store.Origin;
        if (state.IsFilled && isWhole)
        {
            completeness.LostDisk ??= false;
            if (hasVotes) SetFilled();
            else FillAll(RecordKinds.Votes);
            return;
        }

        if (hadAnother) completeness.LostDisk = true;
        if (hadAnother || state.HasForgotten || keeper.WasDamaged || !isWhole || (state.Nodes is not null && !hasVotes))
            FillAll(hasVotes ? RecordKinds.Plain : RecordKinds.All);
    }

    /// <summary>Learns what earlier lives of the node have kept, and returns what is to be kept now.</summary>
    private FillState Join(FillState stored)
    {
        // What is kept before the identity would be another directory's after a crash. And another activation has kept more since.
        if (_hasEnded || journal.DurableIdentity is not { } identity) return stored;
        if (!_hasRead) Take(stored, identity);
        var suspect = completeness.IsDoubted ? RecordKinds.All : IsFilling ? completeness.Suspect : default;
        var isFilled = (_isFilled || IsFilling) && !suspect.HasFlag(RecordKinds.Plain);
        var state = new FillState
        {
            IsFilled = isFilled,
            HasForgotten = suspect.HasFlag(RecordKinds.Plain),
            Origin = suspect.HasFlag(RecordKinds.Votes) ? null : store.Origin,
            IsRemembered = completeness.IsRemembered,
            Losses = isFilled ? _losses : stored.Losses,
            Nodes = _remembered.All,
        };
        completeness.Directories = state.SomeDirectories();
        return state;
    }
}

/// <summary>What a node keeps of who holds all that it acknowledged.</summary>
internal sealed class FillState
{
    public const string Name = "filled";

    /// <summary>True when this node does.</summary>
    public bool IsFilled { get; init; }

    /// <summary>True when it lacks something for sure, whatever the others say. One that does not, and is not filled, is new.</summary>
    public bool HasForgotten { get; init; }

    /// <summary>The <see cref="INodeStore.Origin"/> of the store that has all of the node's votes; null while they are rebuilt.</summary>
    public string? Origin { get; init; }

    /// <summary>True when most of the others have kept that this node is there: see <see cref="RangeCompleteness.IsRemembered"/>.</summary>
    public bool IsRemembered { get; init; }

    /// <summary>What the store was known to have lost when it did: see <see cref="INodeStore.Losses"/>.</summary>
    public string[] Losses { get; init; } = [];

    /// <summary>The identities of the data directories of all nodes that were met, and of this one; null in a new state.</summary>
    public SortedDictionary<string, string[]>? Nodes { get; init; }

    public static StateKeeper<FillState> KeeperOf(NodeStates states, string node) =>
        states.KeeperOf<FillState>(Name, GrainId.Create("antientropy", node));

    public KnownDirectories SomeDirectories() => new(
        Nodes?.Count > (IsRemembered ? 0 : 1) ? [.. Nodes.Values.Take(16).SelectMany(static each => each.TakeLast(2))] : [], IsRemembered);
}
