using OrleansKv.AntiEntropy;
using OrleansKv.Client.Api;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Handoff;
using OrleansKv.Hosting;
using OrleansKv.Membership;
using OrleansKv.Reaping;
using OrleansKv.Ring;
using OrleansKv.Security;
using OrleansKv.Versioning;

namespace OrleansKv.Silo.Serve;

/// <summary>The cluster's identity, the same on all nodes.</summary>
internal sealed record ServeSettings
{
    /// <summary>Orleans' cluster id. Front doors need the same. 1 to 150 characters; default <c>orleanskv</c>.</summary>
    public string ClusterId { get; init; } = "orleanskv";

    /// <summary>Orleans' service id. Never change it. 1 to 150 characters; default <c>orleanskv</c>.</summary>
    public string ServiceId { get; init; } = "orleanskv";

    /// <summary>The nodes that the cluster begins with: <c>name[/zone[/weight]],...</c>. Never change it. Required.</summary>
    public string Members { get; init; } = "";

    /// <summary>This node.</summary>
    public NodeSettings Node { get; init; } = new();

    /// <summary>How the silos find each other.</summary>
    public ServeClusteringSettings Clustering { get; init; } = new();

    /// <summary>TLS with other nodes and Orleans clients; null: none.</summary>
    public KvTlsOptions? Tls { get; init; }

    /// <summary>Where the node keeps its data.</summary>
    public ServeStoreSettings Store { get; init; } = new();

    /// <summary>The node's own front door.</summary>
    public ApiOptions Api { get; init; } = new();

    /// <summary>How the ring is cut and balanced; the same on all nodes for good.</summary>
    public RingParameters Ring { get; init; } = new();

    /// <summary>How versions are kept.</summary>
    public VersioningOptions Versioning { get; init; } = new();

    /// <summary>How requests are coordinated.</summary>
    public CoordinationOptions Coordination { get; init; } = new();

    /// <summary>How replicas are compared and repaired in the background.</summary>
    public AntiEntropyOptions AntiEntropy { get; init; } = new();

    /// <summary>How nodes gossip about members.</summary>
    public GossipOptions Gossip { get; init; } = new();

    /// <summary>How writes are kept for nodes that cannot be reached.</summary>
    public HandoffOptions Handoff { get; init; } = new();

    /// <summary>Who may use the cluster.</summary>
    public AccessSettings Access { get; init; } = new();

    /// <summary>When keys that were deleted or have expired are forgotten.</summary>
    public ReapingOptions Reaping { get; init; } = new();

    /// <summary>Limits and settings of counters, registers, sets and maps.</summary>
    public DataTypeOptions DataTypes { get; init; } = new();

    /// <summary>Gives a node's options the sections that tune the grains.</summary>
    public KvNodeOptions ApplyTo(KvNodeOptions options) => options with
    {
        Ring = Ring,
        Versioning = Versioning,
        Coordination = Coordination,
        AntiEntropy = AntiEntropy,
        Gossip = Gossip,
        Handoff = Handoff,
        Reaping = Reaping,
        DataTypes = DataTypes,
    };
}
