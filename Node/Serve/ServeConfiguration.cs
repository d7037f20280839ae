using System.Net.Sockets;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Hosting;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Stores;
using OrleansKv.Primitives;
using OrleansKv.Ring;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Node.Serve;

/// <summary>Reads and checks the settings of <c>serve</c>.</summary>
internal static class ServeConfiguration
{
    /// <summary>The section of the configuration.</summary>
    public const string Section = "Kv";

    private const int MaxIdLength = 150;
    private static readonly TimeSpan LeastStop = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MostStop = TimeSpan.FromMinutes(10);

    /// <summary>Release 0.3.0 accepted these settings, and ignored them.</summary>
    private static readonly string[] Removed = ["Coordination:MaxCachedBuckets", "Reaping:MaxConfirmed"];

    /// <summary>Reads the section <see cref="Section"/>, and checks every value.</summary>
    /// <exception cref="ArgumentException">A value cannot be used; the message names it, and what it must be. Secrets are in no message.</exception>
    /// <exception cref="InvalidOperationException">A setting is not known, or not of its type; the message names it.</exception>
    public static ServeSettings Read(IConfiguration configuration)
    {
        FrontDoorConfiguration.CheckSeedsAreOneText(configuration);
        var settings = Bind(configuration.GetSection(Section));
        settings = settings with { Api = FrontDoorConfiguration.ReadApi(configuration) };
        if (settings.Clustering is { Kind: SiloClustering.Localhost, Seeds: not null })
            settings = settings with { Clustering = settings.Clustering with { Kind = SiloClustering.Seeds } };
        CheckId(settings.ClusterId, nameof(settings.ClusterId));
        CheckId(settings.ServiceId, nameof(settings.ServiceId));
        Check(settings.Node);
        Check(settings.Clustering);
        Check(settings.Store);
        settings.Api.Validate();
        NodeRedis.Check(settings.Redis);
        if (settings.Tls is not null || DoorHttps.IsConfigured(configuration)) NodeRedis.RequireChoiceOfTls(settings.Redis);
        NodeOptions(settings).Validate();
        return settings;
    }

    /// <summary>Reads the settings of a section without checking their values.</summary>
    /// <exception cref="InvalidOperationException">A setting is not known, or not of its type; the message names it.</exception>
    public static ServeSettings Bind(IConfiguration section)
    {
        if (Array.Find(Removed, name => section[name] is not null) is { } removed)
            throw new InvalidOperationException($"{Section}:{removed} is no longer a setting. It had no effect, so remove it.");
        // The binder throws when it adds to an immutable array, so it must not see the gossip seeds.
        var seeds = section.GetSection("Gossip:Seeds").GetChildren().Select(static seed => seed.Value ?? "").ToList();
        var others = section.AsEnumerable(makePathsRelative: true)
            .Where(static each => each.Value is not null && !each.Key.StartsWith("Gossip:Seeds:", StringComparison.OrdinalIgnoreCase));
        var source = seeds.Count == 0 ? section : new ConfigurationBuilder().AddInMemoryCollection(others).Build();
        var settings = source.Get<ServeSettings>(static binder => binder.ErrorOnUnknownConfiguration = true) ?? new ServeSettings();
        return seeds.Count == 0 ? settings : settings with { Gossip = settings.Gossip with { Seeds = [.. seeds] } };
    }

    /// <summary>The grains' settings.</summary>
    /// <exception cref="ArgumentException">The members, or what this node is said to be beside them, cannot be used.</exception>
    public static KvNodeOptions NodeOptions(ServeSettings settings)
    {
        var members = MembersText.Parse(settings.Members);
        var node = settings.Node;
        var founding = members.FirstOrDefault(member => member.Node == node.Name);
        var zone = ZoneOf(node);
        var hasOtherZone = !node.AutoJoin && zone is not null && zone != founding?.Zone;
        if (founding is not null && (hasOtherZone || (node.Weight ?? founding.Weight) != founding.Weight))
        {
            throw new ArgumentException(
                $"Kv:Node:Zone and Kv:Node:Weight are for nodes that come later; '{node.Name}' is one of Kv:Members, with zone '{founding.Zone}' and weight {founding.Weight}.");
        }

        return settings.ApplyTo(new KvNodeOptions
        {
            Members = members,
            Joining = founding is null ? new RingMember(node.Name, node.Weight ?? 1, zone ?? MembersText.ZoneOf(node.Name)) : null,
            AutoJoin = node.AutoJoin,
            JoinDelay = node.JoinDelay,
            Zone = zone,
            AdvertisedUrl = NodeUrl.Configured(node),
            Access = settings.Access.Read(),
        });
    }

    public static StoreSettings Store(ServeStoreSettings store) => new(store.Kind)
    {
        Fsync = FsyncText.Parse(store.Fsync)!,
        IndexMemoryBytes = store.IndexMemoryBytes,
        ConnectionString = store.ConnectionString,
    };

    /// <summary>The first address of a host name, IPv4 before IPv6; an address as it is.</summary>
    /// <exception cref="ArgumentException">It cannot be resolved, or nobody could connect to it.</exception>
    public static IPAddress Resolve(string host)
    {
        try
        {
            // What listens everywhere is no host name either.
            var addresses = IPAddress.TryParse(host, out var given) ? [given] : Dns.GetHostAddresses(host);
            var address = addresses.OrderBy(static address => address.AddressFamily == AddressFamily.InterNetwork ? 0 : 1).FirstOrDefault()
                ?? throw new ArgumentException($"Kv:Node:AdvertisedAddress '{host}' has no address.");
            return IsAny(address) ? throw new ArgumentException($"Kv:Node:AdvertisedAddress is '{host}', to which nobody can connect: it must be an address of this machine.") : address;
        }
        catch (SocketException exception)
        {
            throw new ArgumentException($"Kv:Node:AdvertisedAddress '{host}' cannot be resolved: {exception.Message}", exception);
        }
    }

    private static string? ZoneOf(NodeSettings node)
    {
        if (string.IsNullOrEmpty(node.ZoneFile)) return node.Zone;
        try
        {
            return LimitedInput.ReadText(node.ZoneFile).Trim() is { Length: > 0 } zone ? zone : node.Zone;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException($"Kv:Node:ZoneFile cannot be read: {exception.Message}", exception);
        }
    }

    private static void Check(NodeSettings node)
    {
        if (string.IsNullOrWhiteSpace(node.Name))
            throw new ArgumentException("Kv:Node:Name must be set: the node's name, the same after every restart (--name).");
        if (node.Weight is < 1 or > RingMember.MaxWeight) throw new ArgumentException($"Kv:Node:Weight is {node.Weight}; it must be 1 to {RingMember.MaxWeight}.");
        if (!IPAddress.TryParse(node.BindAddress, out _)) throw new ArgumentException($"Kv:Node:BindAddress is '{node.BindAddress}'; it must be an IP address, such as 127.0.0.1 or 0.0.0.0.");
        if (string.IsNullOrWhiteSpace(node.AdvertisedAddress)) throw new ArgumentException("Kv:Node:AdvertisedAddress must be an address or a host name.");
        CheckPort(node.SiloPort, "Kv:Node:SiloPort");
        CheckPort(node.GatewayPort, "Kv:Node:GatewayPort");
        if (node.SiloPort == node.GatewayPort) throw new ArgumentException($"Kv:Node:SiloPort and Kv:Node:GatewayPort are both {node.SiloPort}; they must differ.");
        if (node.StopTimeout < LeastStop || node.StopTimeout > MostStop) throw new ArgumentException($"Kv:Node:StopTimeout is {node.StopTimeout}; it must be {LeastStop} to {MostStop}.");
    }

    private static void Check(ServeClusteringSettings clustering)
    {
        CheckPort(clustering.PrimaryPort, "Kv:Clustering:PrimaryPort");
        if (!Enum.IsDefined(clustering.Kind)) throw new ArgumentException($"Kv:Clustering:Kind is {clustering.Kind}; it must be {string.Join(" or ", Enum.GetNames<SiloClustering>())}.");
        if (clustering.Kind == SiloClustering.Seeds) clustering.ReadSeeds();
        else if (!string.IsNullOrEmpty(clustering.Seeds)) throw new ArgumentException(FrontDoorConfiguration.SeedsOrDatabase);
        if (clustering.Kind == SiloClustering.AdoNet) ClusteringDatabase.CheckForOrleans(clustering.ConnectionString);
    }

    private static void Check(ServeStoreSettings store)
    {
        if (!Enum.IsDefined(store.Kind)) throw new ArgumentException($"Kv:Store:Kind is {store.Kind}; it must be {string.Join(", ", Enum.GetNames<StoreKind>())}.");
        if (store.Kind == StoreKind.Postgres) ClusteringDatabase.CheckConnectionString(store.ConnectionString, "Kv:Store:ConnectionString");
        if (store.Kind == StoreKind.Log && string.IsNullOrWhiteSpace(store.Directory)) throw new ArgumentException("Kv:Store:Directory must name a directory.");
        OptionRange.Check(store.IndexMemoryBytes, IndexMemory.LeastBytes, IndexMemory.MostBytes, "Kv:Store:IndexMemoryBytes");
        if (FsyncText.Parse(store.Fsync) is null) throw new ArgumentException($"Kv:Store:Fsync is '{store.Fsync}'; it must be {FsyncText.Forms}.");
    }

    private static void CheckId(string id, string name)
    {
        if (string.IsNullOrWhiteSpace(id) || id.Length > MaxIdLength) throw new ArgumentException($"Kv:{name} must have 1 to {MaxIdLength} characters.");
    }

    private static void CheckPort(int port, string name)
    {
        if (port is < 1 or > 65_535) throw new ArgumentException($"{name} is {port}; it must be 1 to 65535.");
    }

    private static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
}

/// <summary>The members of a cluster as one setting: <c>name[/zone[/weight]]</c> each, with commas between them.</summary>
internal static class MembersText
{
    /// <summary>What may be written, for messages.</summary>
    public const string Form = "name[/zone[/weight]],... such as node-1/rack-1,node-2/rack-2,node-3/rack-3/2";

    /// <summary>Reads it. A zone that is left out is <see cref="ZoneOf"/>.</summary>
    /// <exception cref="ArgumentException">It is not of that form; the message says why.</exception>
    public static ImmutableArray<RingMember> Parse(string text)
    {
        var members = text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (members.Length == 0) throw new ArgumentException($"Kv:Members must name the nodes that the cluster begins with: {Form}.");
        return [.. members.Select(ParseMember)];
    }

    public static string Write(IEnumerable<RingMember> members) =>
        string.Join(',', members.Select(static member => string.Create(CultureInfo.InvariantCulture, $"{member.Node}/{member.Zone}/{member.Weight}")));

    /// <summary>The default zone of a node: by the number at the end of its name, or else the name itself.</summary>
    public static string ZoneOf(string node) =>
        node[(node.AsSpan().LastIndexOfAnyExceptInRange('0', '9') + 1)..] is { Length: > 0 } number ? $"zone-{number}" : node;

    private static RingMember ParseMember(string text)
    {
        var parts = text.Split('/');
        if (parts.Length > 3 || parts.Any(string.IsNullOrWhiteSpace)) throw new ArgumentException($"Kv:Members must be {Form}; '{text}' is not.");
        var weight = 1;
        if (parts.Length == 3 && (!int.TryParse(parts[2], NumberStyles.None, CultureInfo.InvariantCulture, out weight) || weight is < 1 or > RingMember.MaxWeight))
            throw new ArgumentException($"Kv:Members has the weight '{parts[2]}'; a weight must be 1 to {RingMember.MaxWeight}.");
        return new RingMember(parts[0], weight, parts.Length > 1 ? parts[1] : ZoneOf(parts[0]));
    }
}
