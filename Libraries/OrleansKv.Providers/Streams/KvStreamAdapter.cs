using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Streams;
using OrleansKv.Client;
using OrleansKv.Client.Hosting;
using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers.Streams;

/// <summary>One stream provider of a silo or a client. Each of its queues is a partition.</summary>
internal sealed class KvStreamAdapter : IQueueAdapterFactory, IQueueAdapter, IQueueAdapterCache, IDisposable
{
    /// <summary>Leaves room for the head of an entry.</summary>
    private const int MaxSendBytes = EntryLog.MaxBytes - 1_024;

    private readonly IServiceProvider _services;
    private readonly KvStreamOptions _options;
    private readonly Serializer _serializer;
    private readonly TimeProvider _time;
    private readonly StreamTelemetry _telemetry;

    /// <summary>Null in a client.</summary>
    private readonly SiloAddress? _silo;

    /// <summary>What the provider's keys begin with, and the key of its layout.</summary>
    private readonly string _prefix;

    /// <summary>Of the queues that this silo has. An agent asks for a queue's cache, and then for its receiver.</summary>
    private readonly ConcurrentDictionary<QueueId, QueueReader> _readers = new();
    private HashRingBasedStreamQueueMapper _mapper = null!;
    private QueueWriter[] _writers = [];
    private SubscriptionWatch? _subscriptions;

    public KvStreamAdapter(IServiceProvider services, string name, KvStreamOptions options)
    {
        (_services, Name, _options) = (services, name, options);
        (_serializer, _time) = (services.GetRequiredService<Serializer>(), services.GetRequiredService<TimeProvider>());
        _silo = services.GetService<ILocalSiloDetails>()?.SiloAddress;
        var serviceId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        _prefix = $"{KeyParts.Escape(serviceId)}/streams/{KeyParts.Escape(name)}";
        Bucket = TableServices.PartitionedBucket(services, nameof(KvStreamOptions), options.Bucket, options.Client, options.StartTimeout);
        _telemetry = new(name, options.Bucket, services.GetRequiredService<ILogger<KvStreamAdapter>>(), _time);
        var subject = $"The stream provider '{name}'";
        Check = _silo is null
            ? new(subject, Bucket.Client, token => Bucket.ProbeAsync(deletes: false, token))
            : EntryLog.CreateCheck(subject, Bucket);
    }

    public string Name { get; }

    public TableBucket Bucket { get; }

    public FeatureCheck Check { get; }

    public bool IsRewindable => true;

    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    public Task<IQueueAdapter> CreateAdapter() => CreateAdapter(CancellationToken.None);

    public async Task<IQueueAdapter> CreateAdapter(CancellationToken cancellationToken)
    {
        await Bucket.StartAsync(Check with { RunAsync = StartAsync }, cancellationToken);
        if (_silo is not null) _subscriptions = new(Name, _silo, stream => _ = AnnounceAsync(stream), FindCache);
        return this;
    }

    public IQueueAdapterCache GetQueueAdapterCache() => this;

    public IStreamQueueMapper GetStreamQueueMapper() => _mapper;

    /// <summary>A send is set aside whatever the handler does.</summary>
    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) =>
        Task.FromResult(_services.GetKeyedService<IStreamFailureHandler>(Name) ?? new NoOpStreamDeliveryFailureHandler(false));

    public IQueueCache CreateQueueCache(QueueId queueId)
    {
        var reader = _readers[queueId] = new QueueReader(StoreOf((int)queueId.GetNumericId()), _options, _serializer, _telemetry, _time);
        reader.Stopping.Register(() => _readers.TryRemove(new(queueId, reader)));
        return reader.Cache;
    }

    public IQueueAdapterReceiver CreateReceiver(QueueId queueId) =>
        _readers.GetValueOrDefault(queueId) ?? throw new InvalidOperationException("The queue has no cache yet.");

    public async Task QueueMessageBatchAsync<T>(
        StreamId streamId, IEnumerable<T> events, StreamSequenceToken? token, Dictionary<string, object>? requestContext)
    {
        if (token is not null) throw new ArgumentException("The store numbers the events, so a send takes no token.", nameof(token));
        object?[] all = [.. events];
        if (all.Length == 0) return;
        var context = requestContext is { Count: > 0 } ? _serializer.SerializeToArray(requestContext) : [];
        var send = new Send(streamId, all.Length, _serializer.SerializeToArray(all), context);
        if (send.Bytes > MaxSendBytes)
        {
            throw new KvException(
                KvCodes.ValueTooLarge, $"The events of one call have {send.Bytes} bytes; {MaxSendBytes} is the limit. Nothing was sent.");
        }

        await WriterOf(streamId).SendAsync(send);
    }

    public void Dispose()
    {
        _subscriptions?.Dispose();
        _telemetry.Dispose();
    }

    /// <summary>A client takes the number of queues from the store. With another number, a stream would change its queue.</summary>
    private async Task StartAsync(CancellationToken token)
    {
        await Check.RunAsync(token);
        if (_silo is not null)
            await Bucket.ChangeAsync(_prefix, StreamJson.Default.StreamLayout, stored => stored ?? new(_options.Queues), token);
        var layout = await Bucket.ReadAsync(_prefix, StreamJson.Default.StreamLayout, token) ?? throw new OrleansConfigurationException(
            $"No silo has started the stream provider '{Name}' with this service id, in the bucket '{Bucket.Name}'.");
        if (_silo is not null && layout.Queues != _options.Queues)
        {
            throw new OrleansConfigurationException(
                $"KvStreamOptions.Queues is {_options.Queues}, but the stream provider '{Name}' has {layout.Queues} queues. A change would "
                + "strand or reorder events. Set it back, or add a provider with another name.");
        }

        _mapper = new(new HashRingStreamQueueMapperOptions { TotalQueueCount = layout.Queues }, Name);
        _writers = [.. Enumerable.Range(0, layout.Queues).Select(queue => new QueueWriter(StoreOf(queue).Log, _time))];
    }

    private QueueStore StoreOf(int queue) => new(Bucket, _prefix, queue);

    private QueueCache? FindCache(StreamId stream) => _readers.GetValueOrDefault(_mapper.GetQueueForStream(stream))?.Cache;

    private QueueWriter WriterOf(StreamId stream) => _writers[_mapper.GetQueueForStream(stream).GetNumericId()];

    /// <summary>If this fails, the subscription begins with the stream's next event.</summary>
    private async Task AnnounceAsync(StreamId stream)
    {
        try
        {
            await WriterOf(stream).SendAsync(new Send(stream, Count: 0));
        }
        catch (KvException failure)
        {
            _telemetry.Failed(failure);
        }
    }
}
