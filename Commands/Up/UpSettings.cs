using OrleansKv.Access;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Hosting;
using OrleansKv.Node;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Serve;
using OrleansKv.Node.Stores;
using OrleansKv.Redis.Listener;

namespace OrleansKv.Commands.Up;

/// <summary>What <c>kv up</c> was asked for.</summary>
/// <remarks><paramref name="Port"/>: the front door's port on loopback; 0 takes any free one.</remarks>
internal sealed record UpSettings(int Nodes, int Port, StoreSettings Store)
{
    /// <summary>Whether running nodes can be paused and cut off, and disks of stopped ones be wiped.</summary>
    public bool HasFaults { get; init; }

    /// <summary>Whether everybody needs an access key.</summary>
    public bool HasKeys { get; init; }

    /// <summary>Whether Kestrel's own settings may take the front door beyond loopback without keys.</summary>
    public bool IsOpenToAnyone { get; init; }

    /// <summary>Whether the front door takes HTTPS, and nothing else.</summary>
    public bool IsHttps { get; init; }

    /// <summary>A second address for the front door, to compare the two; null: none.</summary>
    public string? OtherUrl { get; init; }

    /// <summary>Whether the end of the standard input stops it, so that it does not outlive the process that started it.</summary>
    public bool StopsWithInput { get; init; }

    /// <summary>The front door's settings; null: the defaults.</summary>
    public ApiOptions? Api { get; init; }

    /// <summary>The Redis listeners, with the first node's port.</summary>
    public RedisOptions Redis { get; init; } = new();

    /// <summary>Changes the nodes' settings.</summary>
    public Func<KvNodeOptions, KvNodeOptions>? Configure { get; init; }

    /// <summary>The most nodes that one process is asked to hold.</summary>
    public const int MaxNodes = 50;
}

/// <summary>The <c>Kv__...</c> variables of <c>kv up</c>. Each one takes effect or is refused.</summary>
internal static class UpVariables
{
    private static readonly string[] NodeSections =
    [
        "Ring", "Versioning", "Coordination", "AntiEntropy", "Gossip", "Health", "Handoff", "Reaping", "DataTypes", "Changes",
        "Replication",
    ];

    /// <summary>Whether a variable applies to all nodes.</summary>
    public static bool IsForNodes(string variable) => NodeSections.Any(section => IsIn(section, variable));

    /// <summary>Reads the environment, and checks it for slips.</summary>
    /// <exception cref="ArgumentException">A variable is nearly a setting.</exception>
    public static IConfiguration Read(TextWriter warnings)
    {
        var variables = new ConfigurationBuilder().AddEnvironmentVariables().Build();
        SettingSlips.Check<ServeSettings>(variables, warnings);
        return variables;
    }

    /// <summary>Adds what the variables say to the settings.</summary>
    /// <exception cref="ArgumentException">One does not apply to <c>kv up</c>, or is out of its bounds.</exception>
    /// <exception cref="InvalidOperationException">One is unknown, or not of its type.</exception>
    public static UpSettings Apply(UpSettings settings, IConfiguration variables)
    {
        var section = variables.GetSection(ServeConfiguration.Section);
        var refused = section.AsEnumerable(makePathsRelative: true).Where(static setting => setting.Value is not null)
            .Select(static setting => $"Kv__{setting.Key.Replace(":", "__", StringComparison.Ordinal)}")
            .Where(static name => !IsForNodes(name) && !IsIn("Api", name) && !IsOfRedis(name))
            .Except(["Kv__Access__OpenToAnyone"], StringComparer.OrdinalIgnoreCase).Order(StringComparer.Ordinal).ToList();
        if (refused.Count > 0)
        {
            throw new ArgumentException(
                $"'{TypedCommand.Name} up' cannot use {string.Join(", ", refused)}. It takes variables of the sections Api, "
                + $"{string.Join(", ", NodeSections)}, and Redis without Address and Tls. "
                + "Unset the others, and use options such as --nodes, --data, --store and --keys, "
                + $"or '{TypedCommand.Name} serve'.");
        }

        if (!section.GetChildren().Any()) return settings;
        var read = ServeConfiguration.Bind(section);
        var api = FrontDoorConfiguration.ReadApi(variables);
        if (section["Api:MaxValueBytes"] is null) api = api with { MaxValueBytes = read.Coordination.MaxValueBytes };
        read.ApplyTo(new KvNodeOptions { Members = UpCluster.Members(settings.Nodes) }).Validate();
        api.Validate();
        var redis = settings.Redis.Port > 0 ? read.Redis with { Port = settings.Redis.Port } : read.Redis;
        NodeRedis.Check(redis);
        return settings with { Api = api, Redis = redis, Configure = read.ApplyTo, IsOpenToAnyone = read.Access.OpenToAnyone };
    }

    /// <summary>The listeners stay on loopback, and <c>--https</c> gives them TLS.</summary>
    private static bool IsOfRedis(string variable) =>
        IsIn("Redis", variable) && variable.ToUpperInvariant() is not ("KV__REDIS__ADDRESS" or "KV__REDIS__TLS");

    private static bool IsIn(string section, string variable) =>
        variable.StartsWith($"Kv__{section}__", StringComparison.OrdinalIgnoreCase);
}

/// <summary>The administrator's key of <c>kv up --keys</c>.</summary>
internal static class UpKey
{
    /// <summary>The file; null where the nodes have no directory, and the key is new each time.</summary>
    public static string? FileOf(StoreSettings store) => store.Kind == StoreKind.Log ? AdminKeyFile.In(store.Data.FullName) : null;

    /// <summary>Reads the key, or makes it.</summary>
    /// <exception cref="IOException">It cannot be read or kept.</exception>
    public static string Read(StoreSettings store) =>
        store.Kind == StoreKind.Log ? AdminKeyFile.ReadOrCreate(store.Data.FullName) : AccessKeyText.Create();
}
