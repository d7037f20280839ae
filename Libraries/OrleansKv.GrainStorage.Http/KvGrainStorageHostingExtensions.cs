using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Runtime.Hosting;
using Orleans.Serialization;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Client.Hosting;
using OrleansKv.GrainStorage;
using OrleansKv.GrainStorage.States;

// Where Orleans has those of its own storages, so that a silo needs no further using.
namespace Orleans.Hosting;

/// <summary>Adds storages that keep the states of grains in OrleansKv.</summary>
public static class KvGrainStorageHostingExtensions
{
    /// <summary>What a silo has among its services when it is a node. Others do not have the package that it comes from.</summary>
    private static readonly Type? NodeOptions = Type.GetType("OrleansKv.Hosting.KvNodeOptions, OrleansKv.Grains");

    /// <summary>Null in an application without the package OrleansKv.Client.</summary>
    internal static readonly IOrleansClients? OrleansClients =
        Type.GetType("OrleansKv.Client.Hosting.OrleansClients, OrleansKv.Client") is { } type
            ? (IOrleansClients?)Activator.CreateInstance(type)
            : null;

    /// <summary>Keeps the states of grains that name no storage in OrleansKv.</summary>
    /// <inheritdoc cref="AddOrleansKvGrainStorage(IServiceCollection, string, Action{KvGrainStorageOptions})"/>
    public static ISiloBuilder AddOrleansKvGrainStorageAsDefault(
        this ISiloBuilder builder, Action<KvGrainStorageOptions>? configureOptions = null) =>
        builder.AddOrleansKvGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configureOptions);

    /// <summary>Keeps the states of grains that name this storage in OrleansKv.</summary>
    /// <inheritdoc cref="AddOrleansKvGrainStorage(IServiceCollection, string, Action{KvGrainStorageOptions})"/>
    public static ISiloBuilder AddOrleansKvGrainStorage(
        this ISiloBuilder builder, string name, Action<KvGrainStorageOptions>? configureOptions = null)
    {
        builder.Services.AddOrleansKvGrainStorage(name, configureOptions);
        return builder;
    }

    /// <summary>Keeps the states of grains that name no storage in OrleansKv.</summary>
    /// <inheritdoc cref="AddOrleansKvGrainStorage(IServiceCollection, string, Action{KvGrainStorageOptions})"/>
    public static IServiceCollection AddOrleansKvGrainStorageAsDefault(
        this IServiceCollection services, Action<KvGrainStorageOptions>? configureOptions = null) =>
        services.AddOrleansKvGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configureOptions);

    /// <summary>Keeps the states of grains that name this storage in OrleansKv.</summary>
    /// <remarks>
    /// The storage uses the application's <see cref="IKvClient"/>, or that which <see cref="KvGrainStorageOptions.Client"/> names. It needs
    /// none in a silo that is a node itself.
    /// </remarks>
    /// <param name="services">The silo's services.</param>
    /// <param name="name">The storage's name, as in <c>[PersistentState("state", "name")]</c>.</param>
    /// <param name="configureOptions">Changes the settings; null: they have their defaults.</param>
    public static IServiceCollection AddOrleansKvGrainStorage(
        this IServiceCollection services, string name, Action<KvGrainStorageOptions>? configureOptions = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (configureOptions is not null)
            services.Configure(name, configureOptions);
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddEnumerable(ServiceDescriptor.Transient<
            IPostConfigureOptions<KvGrainStorageOptions>, DefaultStorageProviderSerializerOptionsConfigurator<KvGrainStorageOptions>>());
        // Otherwise the caller of a grain whose storage fails gets only "Could not find a codec".
        services.Configure<ExceptionSerializationOptions>(
            static options => options.SupportedNamespacePrefixes.Add(typeof(KvException).Namespace!));
        services.AddTransient<IConfigurationValidator>(provider => new Check(provider, name));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => new Check(provider, name));
        // Under its own type too, because the application may wrap the IGrainStorage.
        services.AddKeyedSingleton(name, (provider, _) => Create(provider, name));
        services.AddSingleton(provider => provider.GetRequiredKeyedService<KvGrainStorage>(name).States.CreateCheck(name));
        return services.AddGrainStorage(name, static (provider, key) => provider.GetRequiredKeyedService<KvGrainStorage>(key));
    }

    internal static KvGrainStorage Create(IServiceProvider provider, string name)
    {
        var options = provider.GetRequiredService<IOptionsMonitor<KvGrainStorageOptions>>().Get(name);
        options.Validate();
        var serviceId = provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        var client = options.Client is { Length: > 0 } clientName
            ? NamedClient(provider, name, clientName)
            : provider.GetService<IKvClient>() ?? OwnClient(provider, name);
        var logger = provider.GetRequiredService<ILogger<KvGrainStorage>>();
        RecordOptions<KvGrainStorageOptions>.WarnOfUnnamed(provider, name, logger);
        BoundDurations.Warn(provider, (nameof(options.ClearedStateLifetime), options.ClearedStateLifetime));
        return new KvGrainStorage(
            new StateStore(client, options.Bucket, serviceId, options.ClearedStateLifetime, options.AllowStrongBucket, logger),
            options.GrainStorageSerializer, provider.GetRequiredService<IActivatorProvider>(), provider.GetRequiredService<TimeProvider>());
    }

    private static IKvClient NamedClient(IServiceProvider provider, string name, string clientName) =>
        ProviderClients.Find(provider, clientName) ?? throw new OrleansConfigurationException(
            $"The grain storage '{name}' is to use the client '{clientName}', which the silo's services do not have. "
            + $"Add it with services.AddOrleansKv(\"{clientName}\", ...).");

    private static IKvClient OwnClient(IServiceProvider provider, string name)
    {
        if (NodeOptions is null || provider.GetService(NodeOptions) is null)
        {
            throw new OrleansConfigurationException(
                $"The grain storage '{name}' has no way to OrleansKv: this silo is no node, and its services have no IKvClient. "
                + "Add one with services.AddOrleansKv(...) or AddOrleansKvHttp(...).");
        }
        return OrleansClients?.CreateOwn(provider) ?? throw new OrleansConfigurationException(
            $"The grain storage '{name}' needs the package OrleansKv.GrainStorage to use the silo's own node.");
    }

    /// <summary>
    /// Makes the storage when the silo starts, so that what is wrong with it is told then and not when a grain is first used.
    /// </summary>
    private sealed class Check(IServiceProvider provider, string name) : IConfigurationValidator, ILifecycleParticipant<ISiloLifecycle>
    {
        public void ValidateConfiguration() => provider.GetRequiredKeyedService<IGrainStorage>(name);

        public void Participate(ISiloLifecycle lifecycle)
        {
            // A node has to run, or nobody could mend the bucket. Its storage refuses each use instead.
            if (NodeOptions is not null && provider.GetService(NodeOptions) is not null) return;
            lifecycle.Subscribe($"{nameof(KvGrainStorage)}-{name}", ServiceLifecycleStage.RuntimeStorageServices, token =>
                provider.GetRequiredKeyedService<KvGrainStorage>(name).States.Bucket
                    .CheckAtStartAsync(provider.GetRequiredService<TimeProvider>(), token));
        }
    }
}
