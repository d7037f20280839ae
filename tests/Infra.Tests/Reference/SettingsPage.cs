using System.Text.RegularExpressions;

namespace OrleansKv.Infra.Reference;

/// <summary>Generates settings.md from the options classes.</summary>
internal static class SettingsPage
{
    private const string Introduction = """
        A node (`kv serve`) and a standalone front door read .NET configuration once, at start. An unknown `Kv:` setting, or a value
        out of bounds, stops the start with an error. There are three ways to give a setting:

        | source | example |
        |---|---|
        | command line | `--Kv:Gossip:FanOut=3` |
        | environment | `Kv__Gossip__FanOut=3` |
        | `appsettings.json` | `{ "Kv": { "Gossip": { "FanOut": 3 } } }` |

        Earlier rows override later ones. Write sizes in bytes, and durations as `[days.]hh:mm:ss[.fff]`: 250 ms is `00:00:00.250`.
        Number the entries of a list: `:0`, `:1` and so on. Bounds are inclusive. "Memory" is what the process may use.

        `kv up` takes environment variables for `Kv:Api`, `Kv:Redis` and the tuning sections. It refuses those for the cluster's identity,
        `Node`, `Clustering`, `Tls`, `Store`, `Access`, `Redis:Address` and `Redis:Tls`.
        """;

    private static readonly (string Name, string Use)[] Common =
    [
        ("Kv:Members", "always: the first nodes, as `name/zone,...`. Never change it"),
        ("Kv:Node:Name", "always: this node's name, the same after every restart"),
        ("Kv:ClusterId", "to keep the nodes and clients of different clusters apart"),
        ("Kv:Node:AdvertisedAddress", "to the address at which other machines reach this one"),
        ("Kv:Node:AdvertisedUrl", "if clients reach its HTTP API at [another name or port](../operate/deploy.md#advertised-urls)"),
        ("Kv:Node:BindAddress", "to the address to listen on, or `0.0.0.0`"),
        ("Kv:Clustering:Seeds", "to the addresses of two or three nodes"),
        ("Kv:Node:Zone", "on a node that joins later: its rack or availability zone"),
        ("Kv:Ring:KeyRanges", "[for more than 16 nodes](../operate/capacity.md#key-ranges). It cannot change later"),
        ("Kv:Store:Directory", "to the node's data directory"),
        ("Kv:Store:Fsync", "only to trade [durability](../operate/capacity.md#durability-and-fsync) for speed"),
        ("Kv:Store:IndexMemoryBytes", "for over [50 million keys on a node](resource-limits.md#the-memory-budget)"),
        ("Kv:Access:AdminKeyFile", "to require [access keys](../operate/security.md#in-production)"),
        ("Kv:Tls:Certificate", "for [mTLS](../operate/tls.md): the node's certificate file"),
        ("Kv:Tls:Key", "for mTLS: its private key"),
        ("Kv:Tls:Authority", "for mTLS: the certificate of the cluster's authority"),
        ("Kv:Redis:Port", "to serve [Redis clients](../operate/redis.md)"),
        ("Kv:Redis:Address", "to serve Redis clients on other machines"),
        ("Kv:Redis:Tls", "to encrypt the Redis port"),
        ("Kv:Coordination:MaxValueBytes", "for [larger values](errors.md#larger-values)"),
        ("Kv:Api:MaxValueBytes", "to the same size, for HTTP"),
    ];

    private static readonly string[] Libraries =
    [
        "KvClientOptions", "KvOrleansOptions", "KvCacheOptions", "KvGrainStorageOptions", "KvClusteringOptions", "KvReminderOptions",
        "KvStreamOptions", "KvJournalOptions", "KvTestClusterOptions", "NodeStoreOptions", "LogStoreOptions", "PostgresStoreOptions",
    ];

    // Most are read by .NET or OpenTelemetry, so the product has no member to describe them on.
    private static readonly (string Name, string Default, string Meaning)[] Variables =
    [
        ("KV_URL", "`http://127.0.0.1:8080`", "The cluster for commands without `--url` or `--port`."),
        ("KV_KEY", "none", "The access key itself, for commands without `--key-file`."),
        ("KV_TO_KEY", "none", "The access key of the other cluster, for `kv replicate add`."),
        ("KV_CA", "the machine's trust store", "The certificate authority's file, for commands without `--ca`."),
        ("KV_PROXY", "none", "The proxy for commands without `--proxy`. `http_proxy` and the like are ignored."),
        ("KV_FENCING_TOKEN", "none", "Set by `kv lock` for the command that it runs."),
        ("KV_POSTGRES", "none", "The connection string for `kv up --store postgres`."),
        ("KV_SILO", "the tool's own", "The node program that `kv cluster up` starts."),
        ("KV_CLIENT_API", "the tool's own", "The front door program that `kv cluster up` starts."),
        ("KV_READY_SECONDS", "60", "How long `kv cluster` waits until a process is ready, 1 to 3,600."),
        ("KV_COMMAND", "`kv`", "The tool's name in its messages, for wrapper scripts."),
        ("NO_COLOR", "none", "Any value turns colours off."),
        ("ASPNETCORE_URLS", "`http://127.0.0.1:8080`", "Where API, health checks and metrics listen. `https://` needs a certificate."),
        ("Kestrel__Certificates__Default__Path", "none", "The HTTPS certificate with all intermediates, in PEM, DER or PFX."),
        ("Kestrel__Certificates__Default__KeyPath", "none", "Its private key in PEM, if not in the same file."),
        ("Kestrel__Certificates__Default__Password", "none", "The password of the key or the PFX file."),
        ("Kestrel__Certificates__Default__Subject", "none",
            "Instead of `Path`, a certificate in the machine's store. Goes with `Store`, `Location` and `AllowInvalid`."),
        ("OTEL_EXPORTER_OTLP_ENDPOINT", "none", "The OpenTelemetry collector. A signal without an address is not sent."),
        ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "none", "The address for traces, over HTTP with its path. Likewise `METRICS` and `LOGS`."),
        ("OTEL_TRACES_EXPORTER", "`otlp`", "`none` sends no traces. Likewise `METRICS` and `LOGS`."),
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "`grpc`", "Or `http/protobuf`, usually on port 4318."),
        ("OTEL_SERVICE_NAME", "`orleanskv`", "The service's name."),
        ("OTEL_RESOURCE_ATTRIBUTES", "none", "More attributes. `service.instance.id` is the node's name unless set."),
        ("OTEL_TRACES_SAMPLER", "all requests", "`traceidratio` with `OTEL_TRACES_SAMPLER_ARG=0.01` traces one in a hundred."),
        ("OTEL_SDK_DISABLED", "false", "`true` sends nothing."),
    ];

    /// <summary>Every setting on the page.</summary>
    public static IEnumerable<Setting> All => Node.Union(FrontDoor).Concat(InCode).SelectMany(SettingsOf);

    private static IEnumerable<Section> Node => SectionsOf("Kv", Product.TypeNamed("ServeSettings"));

    private static IEnumerable<Section> FrontDoor => SectionsOf("Kv", Product.TypeNamed("FrontDoorSettings"));

    private static IEnumerable<Section> InCode => Libraries.Select(static name => new Section(name, Product.TypeNamed(name)));

    public static Page Generate()
    {
        var page = new Page("Settings");
        AddCommon(page);
        page.Add("## How to set them", Introduction, "## Node");
        AddSections(page, Node);
        var shared = Page.Code(FrontDoor.Intersect(Node).Select(static section => section.Name));
        page.Add("## Standalone front door", $"It also takes these sections of a node: {shared}.");
        AddSections(page, FrontDoor.Except(Node));
        AddVariables(page);
        page.Add("## Libraries", """
            Set these options in C#, or [bind them to configuration](../develop/configuration.md).
            The store options are for a node that you host yourself. Its `KvNodeOptions` has the tuning sections
            above as properties, and also `Members`, `Joining` for a node that joins later, and `Merges` for your own merge functions.
            `AutoJoin`, `JoinDelay` and `Zone` are those of `Kv:Node`.
            """);
        AddSections(page, InCode);
        return page;
    }

    private static void AddCommon(Page page)
    {
        var defaults = Node.SelectMany(SettingsOf, static (section, row) => ($"{section.Name}:{row.Property.Name}", row.Default))
            .ToDictionary();
        page.Add("## Common settings", """
            Most clusters need only some of these twenty, and [`ASPNETCORE_URLS`](#environment-variables) for the HTTP address.
            [Deployment](../operate/deploy.md) has a complete example.
            """);
        page.AddTable(
            ["setting", "default", "set it"],
            Common.Select(row => new[] { $"`{row.Name}`", defaults[row.Name].Replace("required", "none"), row.Use }));
    }

    private static void AddSections(Page page, IEnumerable<Section> sections)
    {
        foreach (var section in sections)
        {
            page.Add($"### {section.Name}", Product.SummaryOf(section.Type));
            page.AddTable(
                ["setting", "default", "bounds", "meaning"],
                SettingsOf(section).Select(row => new[] { NameOf(section, row), row.Default, row.Bounds, row.Meaning }));
        }
    }

    private static void AddVariables(Page page)
    {
        var constants = Product.Types.SelectMany(static type => type.GetFields(Product.Declared)).Where(static field => field.IsLiteral)
            .Select(static field => field.GetRawConstantValue()).OfType<string>();
        var missing = constants.Where(static text => Regex.IsMatch(text, "^(KV|OTEL)_[A-Z_]+$"))
            .Except(Variables.Select(static variable => variable.Name)).ToList();
        Assert.True(missing.Count == 0, $"Add {Page.Code(missing)} to {nameof(SettingsPage)}.{nameof(Variables)}.");
        page.Add("## Environment variables");
        page.AddTable(
            ["variable", "default", "meaning"], Variables.Select(static row => new[] { $"`{row.Name}`", row.Default, row.Meaning }));
    }

    private static string NameOf(Section section, Setting setting) =>
        $"`{(Libraries.Contains(section.Name) ? "" : $"{section.Name}:")}{setting.Property.Name}`"
        + (setting.Property.PropertyType.IsAssignableTo(typeof(IEnumerable<string>)) ? " (list)" : "");

    private static IEnumerable<Section> SectionsOf(string name, Type type) => Setting.AllOf(type).Where(IsSection)
        .SelectMany(setting => SectionsOf($"{name}:{setting.Property.Name}", setting.Property.PropertyType)).Prepend(new(name, type));

    private static IEnumerable<Setting> SettingsOf(Section section) =>
        Setting.AllOf(section.Type).Where(setting => Libraries.Contains(section.Name) || !IsSection(setting));

    private static bool IsSection(Setting setting) =>
        Product.Types.Contains(setting.Property.PropertyType) && setting.Property.PropertyType.GetConstructor([]) is not null;

    private sealed record Section(string Name, Type Type);
}
