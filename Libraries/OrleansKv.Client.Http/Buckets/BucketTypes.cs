using OrleansKv.Client.Transport;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;

namespace OrleansKv.Client.Buckets;

/// <summary>Tells a reader that it uses the wrong type of bucket. The cluster does that for writes, but serves all reads alike.</summary>
internal static class BucketTypes
{
    public static string Describe(string bucket, BucketProperties properties) => $"The bucket '{bucket}' " + properties switch
    {
        { Type: { } type } => $"has the type '{EnumText.Of(type)}'",
        { Consistency: Consistency.Linearizable } => "is linearizable and has no type",
        _ => $"has no type (conflict={(properties.Conflict == KvConflict.LastWriteWins ? "lww" : EnumText.Of(properties.Conflict))})",
    };

    /// <summary>Reads a counter or a set. A bucket of any JSON also serves, as long as the value fits.</summary>
    public static async Task<T?> ReadAsync<T>(
        IKvClient client, string bucket, string key, DataType wanted, JsonTypeInfo<T> type, KvGetOptions? options,
        CancellationToken cancellationToken)
    {
        var read = await client.GetJsonAsync(bucket, key, type, null, options, cancellationToken);
        if (!read.IsFound && options is not { IsPartial: true })
            await CheckAsync(client, bucket, type, $"a {EnumText.Of(wanted)}", cancellationToken);
        return read.Value;
    }

    /// <summary>Throws if no value of the bucket could be read as the type. It usually needs no request.</summary>
    public static async Task CheckAsync(
        IKvClient client, string bucket, JsonTypeInfo type, string wanted, CancellationToken cancellationToken)
    {
        if (client is not KvClientBase own || Fits(await own.Recent.FindAsync(bucket, cancellationToken), type)) return;
        var properties = await client.GetBucketAsync(bucket, cancellationToken);
        if (!Fits(properties, type)) throw KvErrors.Invalid($"{Describe(bucket, properties)}, which cannot be read as {wanted}.");
    }

    /// <summary>Adds the bucket's type to the error of a value.</summary>
    public static async Task<JsonException> ExplainAsync(
        IKvClient client, string bucket, JsonException error, CancellationToken cancellationToken) =>
        client is KvClientBase own && await own.Recent.FindAsync(bucket, cancellationToken) is { } properties
            ? new($"{Describe(bucket, properties)}. {error.Message}", error.Path, error.LineNumber, error.BytePositionInLine, error)
            : error;

    /// <summary>A type with a converter of its own may read any JSON.</summary>
    private static bool Fits(BucketProperties? properties, JsonTypeInfo type) => properties?.Type switch
    {
        DataType.Counter => type.Kind == JsonTypeInfoKind.None,
        DataType.Set => type.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.None && !type.Type.IsPrimitive,
        DataType.Map => type.Kind != JsonTypeInfoKind.Enumerable && !type.Type.IsPrimitive,
        _ => true,
    };
}
