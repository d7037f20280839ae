using OrleansKv.Node.Serve;
using OrleansKv.Services.Backup;

namespace OrleansKv.Node.Stores;

/// <summary>A node with the wrong store begins empty, as on a new disk. It warns if its settings point at data that it ignores.</summary>
internal static partial class UnusedStore
{
    public static void AddTo(ISiloBuilder silo, ServeStoreSettings store, string node)
    {
        if (Find(store, node) is not { } finding) return;
        silo.AddStartupTask(
            (services, _) =>
            {
                LogUnused(services.GetRequiredService<ILogger<StoreSettings>>(), finding);
                return Task.CompletedTask;
            },
            ServiceLifecycleStage.First);
    }

    internal static string? Find(ServeStoreSettings store, string node)
    {
        var below = Path.Combine(store.Directory, node);
        if (IsStore(store.Directory))
            return store.Kind == StoreKind.Log ? null : $"{store.Directory} holds a log store, but Kv:Store:Kind is {store.Kind}";
        if (store.Kind != StoreKind.Postgres && !string.IsNullOrEmpty(store.ConnectionString))
            return $"Kv:Store:ConnectionString is set, but Kv:Store:Kind is {store.Kind}";
        return store.Kind == StoreKind.Log && IsStore(below) ? $"{below} holds a log store, but Kv:Store:Directory is its parent" : null;
    }

    private static bool IsStore(string directory)
    {
        try
        {
            return Directory.Exists(directory) && StoreCopy.IsStore(directory);
        }
        catch (UnauthorizedAccessException)
        {
            // The store says so itself if it needs the directory.
            return false;
        }
    }

    [LoggerMessage(5103, LogLevel.Warning, "This node may ignore its data: {Finding}. If that is a slip, stop it and put the setting back")]
    private static partial void LogUnused(ILogger logger, string finding);
}
