using OrleansKv.Storage.States;

namespace OrleansKv.Topology.Ring;

/// <summary>The rings that a node has gone by, kept as the state of its ring grain. Used from that grain's turns.</summary>
internal sealed class RingHistory(StateKeeper<RingHistoryState> keeper, Func<bool> areFoundersAgreed, TimeProvider clock)
{
    /// <summary>So many versions are kept.</summary>
    public const int MaxVersions = 32;

    private RingSnapshot? _last;
    private ImmutableArray<RingVersionView> _noted = [];

    public static StateKeeper<RingHistoryState> KeeperOf(NodeStates states, string node) =>
        states.KeeperOf<RingHistoryState>("ring", GrainId.Create("ring", node));

    /// <summary>Takes note of the ring that the node goes by.</summary>
    public void Note(RingSnapshot snapshot)
    {
        if (ReferenceEquals(snapshot, _last)) return;
        _last = snapshot;
        var members = snapshot.Ring.Members.Select(static member => new RingVersionMember(member.Node, member.Weight, member.Zone));
        _noted = Append(_noted, [new(snapshot.Version, clock.GetUtcNow(), [.. members])]);
    }

    /// <summary>Keeps what was noted and is not kept yet.</summary>
    public Task KeepAsync() => keeper.SaveAsync(stored =>
    {
        // A later start infers the founders from the history. They may still be a slip, which that start must be able to correct.
        if (!areFoundersAgreed() && _last?.Version <= 1) return stored;
        var versions = Append(stored.Versions, _noted);
        return versions == stored.Versions ? stored : new RingHistoryState { Versions = versions };
    });

    /// <summary>The versions up to the present one, which may not be durable yet.</summary>
    /// <exception cref="IOException">What is stored could not be read.</exception>
    public async ValueTask<RingHistoryView> ReadAsync()
    {
        await KeepAsync();
        return new RingHistoryView(Append(
            keeper.Stored?.Versions ?? throw new IOException("The node's store cannot be read, so the earlier versions of the ring are not known. Try again later."), _noted));
    }

    /// <summary>The same array when none is newer.</summary>
    private static ImmutableArray<RingVersionView> Append(ImmutableArray<RingVersionView> versions, ImmutableArray<RingVersionView> noted)
    {
        foreach (var version in noted)
            if (versions is not [.., var last] || IsNewer(version, last)) versions = versions.Add(version);
        return versions.Length > MaxVersions ? versions[^MaxVersions..] : versions;
    }

    /// <summary>
    /// A new node whose members were corrected before it joined its cluster has other members under the same version.
    /// </summary>
    private static bool IsNewer(RingVersionView version, RingVersionView last) =>
        version.Version > last.Version || (version.Version == last.Version && !version.Members.SequenceEqual(last.Members));
}

/// <summary>What a node keeps of the rings that it has gone by.</summary>
internal sealed class RingHistoryState
{
    /// <summary>From the oldest to the newest, each newer than the one before it.</summary>
    public ImmutableArray<RingVersionView> Versions { get; init; } = [];
}
