using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>What an operation led to.</summary>
/// <param name="json">The value as it is after the operation; null when it was not asked for, or there is none, as when a set has lost its
/// last element.</param>
public sealed class KvUpdateResult(ReadOnlyMemory<byte>? json = null)
{
    /// <summary>The value as it is after the operation, as JSON; null when it was not asked for, or there is none.</summary>
    public ReadOnlyMemory<byte>? Json { get; } = json;

    /// <summary>The ring that the coordinator goes by; 0 when the answer does not tell.</summary>
    internal long RingVersion { get; init; }

    /// <summary>The value; the default when it was not asked for, or there is none.</summary>
    /// <typeparam name="T">What the JSON stands for.</typeparam>
    /// <param name="type">How it is read.</param>
    /// <exception cref="JsonException">The value is not of the type.</exception>
    public T? Read<T>(JsonTypeInfo<T> type) => Json is { } value ? JsonSerializer.Deserialize(value.Span, type) : default;
}
