using System.Text;
using OrleansKv.Client.Buckets;
using OrleansKv.Client.Json.Values;

namespace OrleansKv.Client;

/// <summary>Typed reads and writes: values as JSON, with the media type <c>application/json</c>.</summary>
public static class KvJsonExtensions
{
    internal const string Json = "application/json";

    /// <summary>Writes a value as JSON. Without a context it may become a sibling; <see cref="KvBucket{T}"/> replaces values.</summary>
    /// <typeparam name="T">What is written.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="type">How it is written.</param>
    /// <param name="options">How to write; its content type is not used.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The write was refused or failed.</exception>
    /// <exception cref="InvalidOperationException">A read would return another value.</exception>
    public static Task<KvWriteResult> PutJsonAsync<T>(
        this IKvClient client, string bucket, string key, T value, JsonTypeInfo<T> type, KvPutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var json = RoundTrip.WriteAny(value, type);
        return client.PutAsync(bucket, key, json, (options ?? new KvPutOptions()) with { ContentType = Json }, cancellationToken);
    }

    /// <summary>Reads a value from JSON, whatever its media type.</summary>
    /// <typeparam name="T">What is read.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="type">How it is read.</param>
    /// <param name="merge">Makes one value of siblings, which is written back unless the options say otherwise; null: the options' resolver, if any.</param>
    /// <param name="options">How to read.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The read was refused or failed.</exception>
    /// <exception cref="JsonException">The value is no JSON, or not of the type.</exception>
    /// <exception cref="InvalidOperationException">There are siblings, and nothing makes one value of them.</exception>
    public static async Task<KvJsonResult<T>> GetJsonAsync<T>(
        this IKvClient client, string bucket, string key, JsonTypeInfo<T> type, Func<IReadOnlyList<T?>, T>? merge = null, KvGetOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (merge is not null)
        {
            options ??= new KvGetOptions();
            var writesBack = options.WriteBack;
            options = options with
            {
                Resolver = (_, read, _) =>
                {
                    List<Original> siblings = [.. read.Siblings.Select(sibling => Original.Read(sibling.Bytes.Span, type))];
                    var (merged, replaced) = UpdateWriter.Merge(siblings, merge, type);
                    return new(new KvResolution(UpdateWriter.Write(merged, type, writesBack ? replaced : []), Json));
                },
            };
        }
        var result = await client.GetAsync(bucket, key, options, cancellationToken);
        if (result.Value is not { } value) return new(false, default, result.Context, result.ETag);
        try
        {
            return new(true, ValueReader.Read(value.Bytes.Span, type), result.Context, result.ETag)
            {
                Revision = result.Revision,
            };
        }
        catch (JsonException exception)
        {
            throw await BucketTypes.ExplainAsync(client, bucket, exception, cancellationToken);
        }
    }
}

/// <summary>A typed value that was read. As text it does not have the value.</summary>
/// <typeparam name="T">What the JSON stands for.</typeparam>
/// <param name="IsFound">True when there is a value; it may be JSON's null.</param>
/// <param name="Value">The value; the default when there is none.</param>
/// <param name="Context">As <see cref="KvGetResult.Context"/>.</param>
/// <param name="ETag">As <see cref="KvGetResult.ETag"/>.</param>
public sealed record KvJsonResult<T>(bool IsFound, T? Value, string? Context, string? ETag)
{
    /// <inheritdoc cref="KvGetResult.Revision"/>
    public long? Revision { get; init; }

    private bool PrintMembers(StringBuilder text)
    {
        text.Append("IsFound = ").Append(IsFound).Append(", ETag = ").Append(ETag);
        return true;
    }
}
