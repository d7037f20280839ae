namespace OrleansKv.Node.Serve;

/// <summary>The store of one node that <c>serve</c> runs with <c>Kv:AllowSingleNode</c>, if no setting speaks of a cluster.</summary>
internal static partial class SingleNode
{
    private const string Name = "node-1";

    /// <summary>A node that has only some of these is part of a cluster, and must be told what it lacks.</summary>
    private static readonly string[] ClusterSettings =
        ["Kv:Members", "Kv:Node:Name", "Kv:Clustering:Seeds", "Kv:Clustering:Kind", "Kv:Clustering:ConnectionString"];

    /// <summary>Adds the settings of a single node; false if it is not to be one.</summary>
    public static bool TryApplyTo(ConfigurationManager configuration)
    {
        if (!configuration.GetValue<bool>("Kv:AllowSingleNode")) return false;
        if (ClusterSettings.Any(name => configuration.GetSection(name).Exists())) return false;
        configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Kv:Members"] = Name,
            ["Kv:Node:Name"] = Name,
            // The node does not know at which port its container is published.
            ["Kv:Node:AdvertisedUrl"] = configuration["Kv:Node:AdvertisedUrl"] ?? NodeUrl.None,
        });
        return true;
    }

    /// <summary>Gives the node a key of its own, unless the settings have one or want none.</summary>
    /// <exception cref="IOException">The key cannot be read or kept.</exception>
    public static ServeSettings Protect(ServeSettings settings)
    {
        if (!NeedsKey(settings)) return settings;
        var path = AdminKeyFile.In(settings.Store.Directory);
        try
        {
            AdminKeyFile.ReadOrCreate(settings.Store.Directory);
            return settings with { Access = settings.Access with { AdminKeyFile = path } };
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"The administrator's key cannot be read or kept in {path}: {exception.Message} "
                + "The directory must belong to the user that runs the node. In the image, that is 1654 unless --user names another.",
                exception);
        }
    }

    /// <summary>The log has the way to the key and not the key, because logs are collected and widely read.</summary>
    public static void Announce(WebApplication app, ServeSettings settings) => app.Lifetime.ApplicationStarted.Register(() =>
    {
        var logger = app.Services.GetRequiredService<ILogger<ServeSettings>>();
        var directory = Path.GetFullPath(settings.Store.Directory);
        LogAlone(logger);
        if (settings.Access.AdminKeyFile == AdminKeyFile.In(directory)) LogKey(logger, settings.Access.AdminKeyFile, directory);
    });

    private static bool NeedsKey(ServeSettings settings) => settings.Access is { AdminKey: null, AdminKeyFile: null, OpenToAnyone: false };

    [LoggerMessage(5104, LogLevel.Information, "This node runs alone, with one copy of each key. For a cluster, set Kv:Members")]
    private static partial void LogAlone(ILogger logger);

    [LoggerMessage(
        5105, LogLevel.Information,
        "Clients need the administrator's key, which is in {File}. To get it from a container: "
        + "docker exec CONTAINER dotnet OrleansKv.Silo.dll store key {Directory}")]
    private static partial void LogKey(ILogger logger, string file, string directory);
}
