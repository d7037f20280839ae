using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace OrleansKv.Providers.Streams;

/// <summary>What all silos and clients of a provider must agree on.</summary>
internal sealed record StreamLayout(int Queues);

/// <summary>What a queue's next reader goes on from.</summary>
/// <param name="Next">All entries below this number were delivered or set aside.</param>
/// <param name="Segments">For the retention, the oldest first.</param>
/// <param name="Rewinding">Streams that had a consumer behind <paramref name="Next"/>. It must not wait for their next event.</param>
internal sealed record Checkpoint(long Next, ImmutableArray<Segment> Segments, ImmutableArray<StreamId> Rewinding)
{
    public static Checkpoint First { get; } = new(1, [], []);

    public bool IsSame(Checkpoint other) =>
        Next == other.Next && Segments.SequenceEqual(other.Segments) && Rewinding.SequenceEqual(other.Rewinding);
}

/// <summary>Neighboring entries, which are trimmed together.</summary>
/// <param name="End">The number behind the last of them.</param>
/// <param name="Bytes">Their size.</param>
/// <param name="First">When the queue's reader got the first.</param>
/// <param name="Last">When it got the last.</param>
internal sealed record Segment(long End, long Bytes, DateTimeOffset First, DateTimeOffset Last);

/// <summary>A send that was not delivered, or an entry that could not be read.</summary>
/// <param name="Stream">Null for an entry.</param>
/// <param name="SequenceNumber">That of its token.</param>
/// <param name="At">When it was set aside.</param>
/// <param name="Bytes">How many bytes its data has. Those are in a key of their own, because they may fill a value.</param>
internal sealed record SetAsideSend(string? Stream, long SequenceNumber, DateTimeOffset At, int Bytes);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(StreamLayout))]
[JsonSerializable(typeof(Checkpoint))]
[JsonSerializable(typeof(SetAsideSend))]
internal sealed partial class StreamJson : JsonSerializerContext;
