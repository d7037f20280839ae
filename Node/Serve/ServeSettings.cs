using OrleansKv.AntiEntropy;
using OrleansKv.Changes;
using OrleansKv.Client.Api;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Handoff;
using OrleansKv.Hosting;
using OrleansKv.Membership;
using OrleansKv.Node.Stores;
using OrleansKv.Reaping;
using OrleansKv.Redis.Listener;
using OrleansKv.Replication;
using OrleansKv.Ring;
using OrleansKv.Security;
using OrleansKv.Seeds;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Versioning;

namespace OrleansKv.Node.Serve;

/// <summary>The cluster's identity, the same on all nodes.</summary>
internal sealed record ServeSettings
{
    /// <summary>Orleans' cluster id. Front doors need the same. 1 to 150 characters; default <c>orleanskv</c>.</summary>
    public string ClusterId { get; init; } = "orleanskv";

    /// <summary>Orleans' service id. Never change it. 1 to 150 characters; default <c>orleanskv</c>.</summary>
    public string ServiceId { get; init; } = "orleanskv";

    /// <summary>The nodes that the cluster begins with: <c>name[/zone[/weight]],...</c>. Never change it. Required.</summary>
    public string Members { get; init; } = "";

    /// <summary>
    /// Runs a store of one node, with a key of its own, if no name, members or clustering are set. The image sets it. Default false.
    /// </summary>
    public bool AllowSingleNode { get; init; }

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

    /// <summary>The node's Redis listener.</summary>
    public RedisOptions Redis { get; init; } = new();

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

    /// <summary>How buckets are sent to other clusters.</summary>
    public ReplicationOptions Replication { get; init; } = new();

    /// <summary>When a node counts as sick.</summary>
    public HealthOptions Health { get; init; } = new();

    /// <summary>When keys that were deleted or have expired are forgotten.</summary>
    public ReapingOptions Reaping { get; init; } = new();

    /// <summary>How far back change feeds reach, and how many may watch them.</summary>
    public ChangesOptions Changes { get; init; } = new();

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
        Health = Health,
        Replication = Replication,
        Handoff = Handoff,
        Reaping = Reaping,
        Changes = Changes,
        DataTypes = DataTypes,
    };
}

/// <summary>A node's name and addresses.</summary>
internal sealed record NodeSettings
{
    /// <summary>The node's name, the same after every restart. 1 to 128 characters; required.</summary>
    public string Name { get; init; } = "";

    /// <summary>
    /// The zone of a node that is not in <c>Kv:Members</c>, or that has <see cref="AutoJoin"/>. 1 to 128 characters; default from the
    /// number in its name.
    /// </summary>
    public string? Zone { get; init; }

    /// <summary>A file that holds the zone. If it is empty, <see cref="Zone"/> applies.</summary>
    public string? ZoneFile { get; init; }

    /// <summary>Makes a node that is no member join the ring by itself, and has the ring follow its zone. Default false.</summary>
    public bool AutoJoin { get; init; }

    /// <summary>How long the first member waits for more such nodes, to make one plan. 1 s to 1 hour; default 15 s.</summary>
    public TimeSpan JoinDelay { get; init; } = KvNodeOptions.DefaultJoinDelay;

    /// <summary>The relative share of data for a node that is not in <c>Kv:Members</c>. 1 to 128; default 1.</summary>
    public int? Weight { get; init; }

    /// <summary>The address, or the host name, at which other nodes and clients reach this one. Default 127.0.0.1.</summary>
    public string AdvertisedAddress { get; init; } = "127.0.0.1";

    /// <summary>
    /// The base URL of this node's HTTP API for clients that discover nodes, or <c>none</c>. Default the URL that it listens at, with
    /// <see cref="AdvertisedAddress"/> for a wildcard.
    /// </summary>
    public string? AdvertisedUrl { get; init; }

    /// <summary>The address to listen at; <c>0.0.0.0</c> or <c>::</c>: all of the machine. Default 127.0.0.1.</summary>
    public string BindAddress { get; init; } = "127.0.0.1";

    /// <summary>The port for other nodes. 1 to 65535; default 11111.</summary>
    public int SiloPort { get; init; } = 11_111;

    /// <summary>The port for front doors and Orleans clients. 1 to 65535; default 30000.</summary>
    public int GatewayPort { get; init; } = 30_000;

    /// <summary>Time for a graceful shutdown. Keep it below the orchestrator's grace period. 1 s to 10 min; default 25 s.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(25);

    /// <summary>Uses SCHED_BATCH on Linux: fewer context switches, but slower single writes on a busy host. Default false.</summary>
    public bool BatchScheduling { get; init; }
}

/// <summary>
/// How nodes discover each other: on one machine (<c>Localhost</c>), through seed nodes, or in PostgreSQL (<c>AdoNet</c>).
/// </summary>
internal sealed record ServeClusteringSettings
{
    /// <summary>The discovery method. Default <c>Seeds</c> if seeds are set, else <c>Localhost</c>.</summary>
    public SiloClustering Kind { get; init; } = SiloClustering.Localhost;

    /// <summary>Seed nodes with their silo ports, as one text: <c>host[:port],...</c>. 1 to 64 seeds; default none.</summary>
    public string? Seeds { get; init; }

    /// <summary>Tells <c>Localhost</c> clusters apart. The same on all nodes of one. 1 to 65535; default 11111.</summary>
    public int PrimaryPort { get; init; } = 11_111;

    /// <summary>Where <c>Localhost</c> nodes list their addresses. Default chosen by user, cluster id and primary port.</summary>
    public string? Directory { get; init; }

    /// <summary>The Npgsql connection string that <c>AdoNet</c> requires. A secret.</summary>
    public string? ConnectionString { get; init; }

    /// <exception cref="ArgumentException"><see cref="Seeds"/> is not of its form.</exception>
    public IReadOnlyList<Seed> ReadSeeds() => Seed.ParseAll(Seeds, EndpointOptions.DEFAULT_SILO_PORT, "Kv:Clustering:Seeds");

    /// <summary>The settings without the connection string.</summary>
    public override string ToString() => $"{nameof(ServeClusteringSettings)} {{ {nameof(Kind)} = {Kind}, {nameof(PrimaryPort)} = {PrimaryPort}, {nameof(Directory)} = {Directory} }}";
}

/// <summary>How silos find each other.</summary>
internal enum SiloClustering
{
    /// <summary>On one machine: the seeds are the nodes that have listed themselves in a directory.</summary>
    Localhost,

    /// <summary>Through tables in PostgreSQL.</summary>
    AdoNet,

    /// <summary>Through seed nodes.</summary>
    Seeds,
}

/// <summary>Where a node keeps its data.</summary>
internal sealed record ServeStoreSettings
{
    /// <summary>The storage engine. Default <c>Log</c>.</summary>
    public StoreKind Kind { get; init; } = StoreKind.Log;

    /// <summary>The log store's directory, of which the node has sole use. Default <c>data</c>.</summary>
    public string Directory { get; init; } = "data";

    /// <summary>When the log store syncs: <c>always</c>, <c>never</c>, or <c>interval:250ms</c> (up to 1 hour). Default always.</summary>
    public string Fsync { get; init; } = "always";

    /// <summary>
    /// Native memory for the index. The nodes of a process share it. 4 MiB to 1/4 of memory; default 160 MiB, at most 1/8 of memory.
    /// </summary>
    public long IndexMemoryBytes { get; init; } = IndexMemory.DefaultBytes;

    /// <summary>The Npgsql connection string that <c>Postgres</c> requires. A secret.</summary>
    public string? ConnectionString { get; init; }

    /// <summary>The settings without the connection string.</summary>
    public override string ToString() => $"{nameof(ServeStoreSettings)} {{ {nameof(Kind)} = {Kind}, {nameof(Directory)} = {Directory}, {nameof(Fsync)} = {Fsync} }}";
}
