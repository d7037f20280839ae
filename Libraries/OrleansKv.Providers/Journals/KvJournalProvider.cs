using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.EventSourcing;
using Orleans.EventSourcing.LogStorage;
using Orleans.Providers;
using Orleans.Serialization;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Client.Hosting;
using OrleansKv.GrainStorage.States;
using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers.Journals;

/// <summary>The log-consistency provider. Each grain's journal is a partition.</summary>
internal sealed class KvJournalProvider : ILogViewAdaptorFactory, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly IServiceProvider _services;
    private readonly KvJournalOptions _options;
    private readonly TableBucket _bucket;
    private readonly StateStore _snapshots;
    private readonly FeatureCheck _check;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly string _serviceId;
    private readonly ConcurrentDictionary<Type, RepeatedTrouble> _troubles = new();

    private KvJournalProvider(IServiceProvider services, string name)
    {
        (_services, _time) = (services, services.GetRequiredService<TimeProvider>());
        _logger = services.GetRequiredService<ILogger<KvJournalProvider>>();
        _options = services.GetRequiredService<IOptionsMonitor<KvJournalOptions>>().Get(name);
        _options.Validate();
        RecordOptions<KvJournalOptions>.WarnOfUnnamed(services, name, _logger);
        _serviceId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        _bucket = TableServices.PartitionedBucket(
            services, nameof(KvJournalOptions), _options.Bucket, _options.Client, _options.StartTimeout);
        _snapshots = new(_bucket.Client, _bucket.Name, _serviceId, TimeSpan.FromDays(1), allowsStrong: false, _logger);
        _check = EntryLog.CreateCheck($"The journal provider '{name}'", _bucket);
    }

    /// <summary>It looks for a grain's storage by itself, because a grain need not have one.</summary>
    public bool UsesStorageProvider => false;

    public static void AddTo(ISiloBuilder silo, string name, Action<KvJournalOptions>? configure)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        var services = silo.Services;
        if (configure is not null) services.Configure(name, configure);
        if (services.Any(service => service.ServiceType == typeof(KvJournalProvider) && name.Equals(service.ServiceKey))) return;
        // The only public way to the services that every provider needs. The later registration of the name then counts.
        silo.AddLogStorageBasedLogConsistencyProvider(name);
        services.AddKeyedSingleton<ILogViewAdaptorFactory>(name, (provider, _) => Get(provider));
        services.AddKeyedSingleton(name, (provider, _) => new KvJournalProvider(provider, name));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(Get).AddSingleton(provider => Get(provider)._check);
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddEnumerable(ServiceDescriptor.Transient<
            IPostConfigureOptions<KvJournalOptions>, DefaultStorageProviderSerializerOptionsConfigurator<KvJournalOptions>>());
        TableServices.LetErrorsTravel(services);

        KvJournalProvider Get(IServiceProvider provider) => provider.GetRequiredKeyedService<KvJournalProvider>(name);
    }

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(_check.Name, ServiceLifecycleStage.RuntimeStorageServices, token => _bucket.StartAsync(_check, token));

    public ILogViewAdaptor<TState, TEvent> MakeLogViewAdaptor<TState, TEvent>(
        ILogViewAdaptorHost<TState, TEvent> hostGrain, TState initialState, string grainTypeName, IGrainStorage? grainStorage,
        ILogConsistencyProtocolServices services)
        where TState : class, new()
        where TEvent : class
    {
        var partition = $"{KeyParts.Escape(_serviceId)}/journals/{KeyParts.Escape(services.GrainId.ToString())}";
        var snapshots = new Snapshots<TState>(
            _snapshots, $"{partition}/snapshot", _options, _services.GetRequiredService<Serializer>(), _time, Report<TState>);
        return new JournalAdaptor<TState, TEvent>(
            hostGrain, initialState, services, ((IGrainBase)hostGrain).GrainContext,
            new Journal<TEvent>(new EntryLog(_bucket, partition), _options.GrainStorageSerializer), snapshots,
            () => ReadLogStorageAsync<TEvent>(hostGrain.GetType(), grainTypeName, services.GrainId));
    }

    private async Task<List<TEvent>> ReadLogStorageAsync<TEvent>(Type grain, string stateName, GrainId id) where TEvent : class
    {
        var storage = !_options.TakeOverLogStorage ? null
            : grain.GetCustomAttribute<StorageProviderAttribute>() is null ? _services.GetService<IGrainStorage>()
            : GrainStorageHelpers.GetGrainStorage(grain, _services);
        var stored = new LogStateWithMetaDataAndETag<TEvent>();
        try
        {
            if (storage is not null) await storage.ReadStateAsync(stateName, id, stored);
            return stored.StateAndMetaData.Log;
        }
        catch (Exception failure) when (failure is not KvException { IsTransient: true })
        {
            throw new InvalidOperationException(
                $"The grain has no journal yet, and its storage cannot be read as that of LogStorage. {failure.Message} To begin without "
                + $"what is there, set {nameof(KvJournalOptions.TakeOverLogStorage)} to false.");
        }
    }

    private void Report<TState>(string reason)
    {
        if (_troubles.GetOrAdd(typeof(TState), _ => new(_time)).Note() is { } count)
            _logger.SnapshotFailed(typeof(TState).Name, count, reason);
    }
}
