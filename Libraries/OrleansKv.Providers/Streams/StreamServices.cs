using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Orleans.Streams.Filtering;
using OrleansKv.Client.Hosting;
using OrleansKv.GrainStorage;
using OrleansKv.GrainStorage.States;

namespace OrleansKv.Providers.Streams;

/// <summary>Registers a stream provider, and checks its options.</summary>
internal static class StreamServices
{
    /// <summary>The reader waits for news by itself. This is only the agent's pause while it looks for a stream's consumers.</summary>
    private static readonly TimeSpan AgentPause = TimeSpan.FromMilliseconds(10);

    public static void AddTo(ISiloBuilder silo, string name, Action<KvStreamOptions>? configure)
    {
        if (!TryAddAdapter(silo.Services, name, configure)) return;
        silo.AddPersistentStreams(name, AdapterOf, static streams =>
            streams.ConfigurePullingAgent(static agent => agent.Configure(static each => each.GetQueueMsgsTimerPeriod = AgentPause)));
        // Orleans keeps subscriptions in the storage that has the provider's name.
        silo.Services.TryAddKeyedSingleton<IGrainStorage>(name, (services, _) => CreateSubscriptionStorage(services, name));
    }

    public static void AddTo(IClientBuilder client, string name, Action<KvStreamOptions>? configure)
    {
        if (TryAddAdapter(client.Services, name, configure)) client.AddPersistentStreams(name, AdapterOf, static _ => { });
    }

    /// <summary>False if it is there already, as from the configuration. The options are added in any case.</summary>
    private static bool TryAddAdapter(IServiceCollection services, string name, Action<KvStreamOptions>? configure)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        // Orleans takes the name up to the first slash for that of the storage.
        if (name.Contains('/', StringComparison.Ordinal)) throw new ArgumentException("The name must have no slash.", nameof(name));
        if (configure is not null) services.Configure(name, configure);
        if (services.Any(service => service.ServiceType == typeof(KvStreamAdapter) && name.Equals(service.ServiceKey))) return false;
        services.TryAddSingleton(TimeProvider.System);
        services.AddKeyedSingleton(name, (provider, _) => new KvStreamAdapter(provider, name, ReadOptions(provider, name)));
        services.AddSingleton(provider => AdapterOf(provider, name).Check);
        TableServices.LetErrorsTravel(services);
        return true;
    }

    private static KvStreamAdapter AdapterOf(IServiceProvider services, string name) =>
        services.GetRequiredKeyedService<KvStreamAdapter>(name);

    private static KvStreamOptions ReadOptions(IServiceProvider services, string name)
    {
        var options = services.GetRequiredService<IOptionsMonitor<KvStreamOptions>>().Get(name);
        options.Validate();
        RecordOptions<KvStreamOptions>.WarnOfUnnamed(services, name, services.GetRequiredService<ILogger<KvStreamAdapter>>());
        BoundDurations.Warn(services, (nameof(options.Retention), options.Retention));
        // The agent would move a cursor again before it has delivered, and the cursor takes a move for an acknowledgement.
        if (services.GetRequiredService<IOptionsMonitor<StreamPullingAgentOptions>>().Get(name).BatchContainerBatchSize > 1)
        {
            throw new OrleansConfigurationException(
                $"The stream provider '{name}' does not support BatchContainerBatchSize. Set KvStreamOptions.BatchSize instead.");
        }

        if (options.BatchSize > 1 && services.GetKeyedService<IStreamFilter>(name) is not null)
        {
            throw new OrleansConfigurationException(
                $"The stream provider '{name}' has a filter, which would judge whole batches. Set KvStreamOptions.BatchSize to 1.");
        }

        return options;
    }

    private static KvGrainStorage CreateSubscriptionStorage(IServiceProvider services, string name)
    {
        var bucket = AdapterOf(services, name).Bucket;
        var states = new StateStore(
            bucket.Client, bucket.Name, services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId,
            clearedStateLifetime: TimeSpan.FromDays(1), allowsStrong: false, services.GetRequiredService<ILogger<KvGrainStorage>>());
        return new KvGrainStorage(
            states, services.GetRequiredService<IGrainStorageSerializer>(), services.GetRequiredService<IActivatorProvider>(),
            services.GetRequiredService<TimeProvider>());
    }
}
