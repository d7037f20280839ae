using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Identity;
using OrleansKv.Logging;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Ring;
using OrleansKv.Upgrade;
using static System.FormattableString;

namespace OrleansKv.Hosting;

/// <summary>Compares a node's settings with its store, before the node meets any other.</summary>
internal sealed class StoreCheck(
    FoundingSettings settings, InferredSettings inferred, NodeIdentity identity, RingJournal journal, RangeCompleteness completeness,
    NodeStates states, ILocalSiloDetails silo, ILogger<StoreCheck> logger, NewIdentity? newIdentity = null)
{
    /// <summary>The ring and the catalog are read by then.</summary>
    public const int Stage = ServiceLifecycleStage.RuntimeServices + 8;

    public static void AddTo(ISiloBuilder silo, KvNodeOptions options)
    {
        foreach (var setting in SettingsOf(options)) silo.Services.AddSingleton(setting);
        silo.Services.AddSingleton(static provider =>
            new NodeSetting("Kv:ClusterId", provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId, IsFixed: false));
        silo.Services.AddSingleton<FoundingSettings>().AddTransient<InferredSettings>().LogSparingly<NodeIdentity>();
        silo.Services.AddSingleton(provider => ActivatorUtilities.CreateInstance<NodeIdentity>(provider, options.Access.Key?.Id ?? ""));
        ProtectedStart.AddTo(silo, options.Access);
        silo.AddStartupTask(static (provider, _) => ActivatorUtilities.CreateInstance<StoreCheck>(provider).RunAsync(), Stage);
    }

    private static IEnumerable<NodeSetting> SettingsOf(KvNodeOptions options)
    {
        const string section = "Kv:Coordination:DefaultBucket";
        var (ring, bucket) = (options.Ring, options.Coordination.DefaultBucket);
        return
        [
            .. FoundingSettings.Of(RingStates.Founding(options.Members, ring.KeyRanges)),
            Fixed(FoundingSettings.TokensPerWeight, ring.TokensPerWeight),
            Fixed(FoundingSettings.LoadBound, ring.LoadBound),
            Fixed($"{section}:N", bucket.N),
            Fixed($"{section}:Conflict", bucket.Conflict),
            Fixed($"{section}:Type", bucket.Type),
            Watched($"{section}:Ttl", bucket.Ttl),
            Watched($"{section}:Consistency", bucket.Consistency),
            Watched($"{section}:R", bucket.R),
            Watched($"{section}:W", bucket.W),
            Watched($"{section}:Changes", bucket.Changes),
            Watched($"{section}:QuotaBytes", bucket.QuotaBytes),
            Watched($"{FoundingSettings.OfNode}Zone", options.Joining?.Zone),
            Watched($"{FoundingSettings.OfNode}Weight", options.Joining?.Weight),
        ];

        static NodeSetting Fixed(string name, object? value) => new(name, Invariant($"{value ?? "none"}"), IsFixed: true);

        static NodeSetting Watched(string name, object? value) => Fixed(name, value) with { IsFixed = false };
    }

    /// <exception cref="OrleansConfigurationException">The settings do not fit the store.</exception>
    /// <exception cref="IOException">The store cannot be read or written.</exception>
    private async Task RunAsync()
    {
        var isEmpty = identity.Cluster is null && journal.Record.State is null && !await identity.HasHeldKeysAsync();
        await settings.LoadAsync(isEmpty);
        if (!isEmpty && !settings.AreRecorded) settings.Compare(await inferred.ReadAsync());
        try
        {
            completeness.Directories = (await FillState.KeeperOf(states, silo.Name).ReadAsync()).SomeDirectories();
        }
        catch (IOException exception) when (isEmpty || identity.Cluster is not null)
        {
            // Only data without a catalog depends on them. Anti-entropy reads them again.
            logger.StateNotKept(FillState.Name, exception.Message);
        }

        if (newIdentity is not null) await SaveNewIdentityAsync();
        identity.SetLoaded(isEmpty);
    }

    private async Task SaveNewIdentityAsync()
    {
        var cluster = journal.Record.Catalog?.Cluster ?? throw new OrleansConfigurationException(
            $"Node '{silo.Name}' cannot take a new identity, because its store has none: it is new, damaged, or at feature level 1. "
            + "Start it without --new-identity.");
        if (!await journal.SaveAsync()) throw new IOException("The store did not take the new identity.");
        logger.HasNewIdentity(cluster);
    }
}
