using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using OrleansKv.Client;
using OrleansKv.Providers;
using OrleansKv.Providers.Clustering;
using OrleansKv.Providers.Journals;
using OrleansKv.Providers.Reminders;
using OrleansKv.Providers.Streams;

namespace Orleans.Hosting;

/// <summary>Makes OrleansKv the database of a silo.</summary>
public static class KvProviderSiloExtensions
{
    /// <summary>Uses OrleansKv for clustering, reminders and the default grain storage.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="connectionString">The store's URLs or connection string; null uses the application's <see cref="IKvClient"/>.</param>
    public static ISiloBuilder UseOrleansKv(this ISiloBuilder builder, string? connectionString = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var client = TableServices.AddClient(builder.Services, connectionString);
        return builder
            .UseOrleansKvClustering(options => options.Client = client ?? options.Client)
            .UseOrleansKvReminders(options => options.Client = client ?? options.Client)
            .AddOrleansKvGrainStorageAsDefault(options => options.Client = client ?? options.Client);
    }

    /// <summary>Keeps the cluster's membership table in OrleansKv.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configureOptions">Changes the settings.</param>
    public static ISiloBuilder UseOrleansKvClustering(this ISiloBuilder builder, Action<KvClusteringOptions>? configureOptions = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        TableServices.Add<IMembershipTable, KvMembershipTable>(builder.Services, TableServices.MembershipBucket);
        if (configureOptions is not null) builder.Services.Configure(configureOptions);
        return builder;
    }

    /// <summary>Turns reminders on, and keeps them in OrleansKv.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configureOptions">Changes the settings.</param>
    public static ISiloBuilder UseOrleansKvReminders(this ISiloBuilder builder, Action<KvReminderOptions>? configureOptions = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        TableServices.Add<IReminderTable, KvReminderTable>(builder.Services, TableServices.ReminderBucket);
        if (configureOptions is not null) builder.Services.Configure(configureOptions);
        return builder.AddReminders();
    }

    /// <summary>Adds a persistent stream provider, which keeps its events, checkpoints and subscriptions in OrleansKv.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The provider's name, as in <c>GetStreamProvider</c>.</param>
    /// <param name="configureOptions">Changes the settings.</param>
    public static ISiloBuilder AddOrleansKvStreams(this ISiloBuilder builder, string name, Action<KvStreamOptions>? configureOptions = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        StreamServices.AddTo(builder, name, configureOptions);
        return builder;
    }

    /// <summary>Keeps the events of journaled grains that name no log-consistency provider in OrleansKv.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configureOptions">Changes the settings.</param>
    public static ISiloBuilder AddOrleansKvJournalAsDefault(this ISiloBuilder builder, Action<KvJournalOptions>? configureOptions = null) =>
        builder.AddOrleansKvJournal(ProviderConstants.DEFAULT_LOG_CONSISTENCY_PROVIDER_NAME, configureOptions);

    /// <summary>Keeps the events of journaled grains that name this log-consistency provider in OrleansKv.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The provider's name, as in <c>[LogConsistencyProvider(ProviderName = "name")]</c>.</param>
    /// <param name="configureOptions">Changes the settings.</param>
    public static ISiloBuilder AddOrleansKvJournal(
        this ISiloBuilder builder, string name, Action<KvJournalOptions>? configureOptions = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        KvJournalProvider.AddTo(builder, name, configureOptions);
        return builder;
    }
}
