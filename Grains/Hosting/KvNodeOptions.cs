using OrleansKv.Access;
using OrleansKv.Changes;
using OrleansKv.Handoff;
using OrleansKv.Reaping;
using OrleansKv.Replication;

namespace OrleansKv.Hosting;

/// <summary>The settings of a node. Those of the ring must be the same on every node of a cluster.</summary>
public sealed record KvNodeOptions
{
    /// <summary>
    /// The nodes that the cluster begins with, the same on all of them for good. At least one; names are unique and have no <c>@</c>, which
    /// grain keys put before a node's name. Nodes that come later are no part of it: what has changed since, the nodes keep themselves.
    /// </summary>
    public required ImmutableArray<RingMember> Members { get; init; }

    /// <summary>
    /// A node that comes later: its name, and the weight and zone that it is taken in with when nothing else is said. Null for one of <see
    /// cref="Members"/>.
    /// </summary>
    public RingMember? Joining { get; init; }

    /// <summary>Whether a node that is no member joins the ring by itself.</summary>
    public bool AutoJoin { get; init; }

    /// <summary>How long the first member waits for more nodes that join by themselves, to make one plan. 1 s to 1 hour.</summary>
    public TimeSpan JoinDelay { get; init; } = DefaultJoinDelay;

    /// <summary>This node's real zone. With <see cref="AutoJoin"/> the ring follows it, also for a founder. Null: not known.</summary>
    public string? Zone { get; init; }

    internal static TimeSpan DefaultJoinDelay => TimeSpan.FromSeconds(15);

    /// <summary>The base URL of this node's HTTP API, for clients that discover nodes. Null: it advertises none.</summary>
    public Uri? AdvertisedUrl { get; init; }

    /// <summary>How the ring is cut and balanced.</summary>
    public RingParameters Ring { get; init; } = new();

    /// <summary>How versions are kept.</summary>
    public VersioningOptions Versioning { get; init; } = new();

    /// <summary>How requests are coordinated.</summary>
    public CoordinationOptions Coordination { get; init; } = new();

    /// <summary>How replicas are compared and repaired in the background.</summary>
    public AntiEntropyOptions AntiEntropy { get; init; } = new();

    /// <summary>How nodes gossip about members.</summary>
    public GossipOptions Gossip { get; init; } = new();

    /// <summary>When a node counts as sick.</summary>
    public HealthOptions Health { get; init; } = new();

    /// <summary>How writes are kept for nodes that cannot be reached.</summary>
    public HandoffOptions Handoff { get; init; } = new();

    /// <summary>When keys that were deleted or have expired are forgotten.</summary>
    public ReapingOptions Reaping { get; init; } = new();

    /// <summary>How far back change feeds reach, and how many may watch them.</summary>
    public ChangesOptions Changes { get; init; } = new();

    /// <summary>Limits and settings of counters, registers, sets and maps.</summary>
    public DataTypeOptions DataTypes { get; init; } = new();

    /// <summary>
    /// Merges of one's own, for the values of buckets whose conflict policy is "merge" and which have no type. All nodes must have the
    /// same.
    /// </summary>
    public ImmutableArray<IValueMerge> Merges { get; init; } = [];

    /// <summary>Who may use the cluster.</summary>
    public AccessOptions Access { get; init; } = new();

    /// <summary>How buckets are sent to other clusters.</summary>
    public ReplicationOptions Replication { get; init; } = new();

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentException">A value cannot be used; the message names it.</exception>
    public void Validate()
    {
        if (AdvertisedUrl is not null) Topology.Membership.AdvertisedUrl.Check(AdvertisedUrl, nameof(AdvertisedUrl));
        OptionRange.Check(JoinDelay, TimeSpan.FromSeconds(1), TimeSpan.FromHours(1));
        if (Zone is not null) RingMember.CheckName(Zone, nameof(Zone));
        Versioning.Validate();
        Coordination.Validate();
        AntiEntropy.Validate();
        Gossip.Validate();
        Health.Validate();
        Handoff.Validate();
        Reaping.Validate();
        Changes.Validate();
        DataTypes.Validate();
        var types = Merges.GroupBy(static merge => merge.MediaType, StringComparer.OrdinalIgnoreCase);
        if (types.FirstOrDefault(static group => group.Skip(1).Any()) is { } doubled)
            throw new ArgumentException($"Two merges are for the media type '{doubled.Key}'.", nameof(Merges));
        Access.Validate();
        Replication.Validate();
        if (Handoff.MaxAge >= Reaping.Grace)
        {
            throw new ArgumentException(
                $"{nameof(Handoff)}.{nameof(Handoff.MaxAge)} must be less than {nameof(Reaping)}.{nameof(Reaping.Grace)}, so that no hint outlives the deletion of its key: they are {Handoff.MaxAge} and {Reaping.Grace}.",
                nameof(Handoff));
        }

        if (Members.IsDefaultOrEmpty) throw new ArgumentException("A ring needs at least one member.", nameof(Members));
        if (Members.FirstOrDefault(member => member.Node.Contains('@')) is { } odd)
            throw new ArgumentException($"A node's name cannot have an @: '{odd.Node}'.", nameof(Members));
        if (Members.GroupBy(member => member.Node, StringComparer.Ordinal).FirstOrDefault(group => group.Skip(1).Any()) is { } twice)
            throw new ArgumentException($"Two members have the name '{twice.Key}'.", nameof(Members));
        if (Joining is { } joining && (joining.Node.Contains('@') || Members.Any(member => member.Node == joining.Node)))
            throw new ArgumentException($"A node that comes later has a name without an @, and none that a cluster begins with: '{joining.Node}'.", nameof(Joining));
        if (Gossip.Seeds.FirstOrDefault(seed => Members.All(member => member.Node != seed)) is { } stranger)
            throw new ArgumentException($"The seed '{stranger}' is not a member.", nameof(Gossip));
        if (BucketRules.Check(Coordination.DefaultBucketAmong(Members.Length), Members.Length, Coordination.MaxTtl) is { } reason)
            throw new ArgumentException($"The default bucket properties do not suit a cluster of {Members.Length} nodes: {reason}", nameof(Coordination));
    }

    /// <summary>A node as these options describe it.</summary>
    internal RingMember MemberOf(string node) =>
        Joining?.Node == node ? Joining : Members.FirstOrDefault(member => member.Node == node) ?? new RingMember(node);
}
