using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace OrleansKv.Providers.Streams;

/// <summary>A send on its way to a consumer. Only that deserializes the events, so the queue's silo need not know their types.</summary>
[GenerateSerializer, Immutable, Alias("kv.StreamBatch")]
internal sealed class StreamBatch : IBatchContainer
{
    [NonSerialized]
    private readonly Serializer _serializer;

    [GeneratedActivatorConstructor]
    public StreamBatch(Serializer serializer) => _serializer = serializer;

    [Id(0)]
    public StreamId StreamId { get; init; }

    /// <summary>That of its last event. Orleans skips a batch whose token is not above the last one that a consumer has had.</summary>
    [Id(1)]
    public StreamSequenceToken SequenceToken { get; init; } = null!;

    [Id(2)]
    public ReadOnlyMemory<byte> Events { get; init; }

    [Id(3)]
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>A consumer may rewind to the middle of a send.</summary>
    [Id(4)]
    public int FirstEvent { get; init; }

    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>() => _serializer.Deserialize<object?[]>(Events)!
        .Select((each, index) => new Tuple<T, StreamSequenceToken>((T)each!, new EventSequenceTokenV2(SequenceToken.SequenceNumber, index)))
        .Skip(FirstEvent);

    public bool ImportRequestContext()
    {
        if (Context.IsEmpty) return false;
        RequestContextExtensions.Import(_serializer.Deserialize<Dictionary<string, object>>(Context));
        return true;
    }
}

/// <summary>
/// The token of a send that went to a consumer who held the queue's checkpoint back. That consumer has had all its events up to any later
/// checkpoint. So it resumes there, however long its stream was quiet. Only Orleans gets these tokens: an application's always rewind.
/// </summary>
[GenerateSerializer, Alias("kv.LiveStreamToken")]
internal sealed class LiveToken(long sequenceNumber, int eventIndex) : EventSequenceTokenV2(sequenceNumber, eventIndex)
{
    protected override Type SequenceTokenCompatibilityDomain => typeof(EventSequenceToken);
}
