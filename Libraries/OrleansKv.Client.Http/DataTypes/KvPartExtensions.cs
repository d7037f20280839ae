using System.Runtime.CompilerServices;
using OrleansKv.Client.Http.Documents;
using OrleansKv.Client.Transport;

namespace OrleansKv.Client;

/// <summary>Reads a part of a set or a map, without reading all of it.</summary>
public static class KvPartExtensions
{
    private const int PageSize = 2_000;

    /// <summary>Tells whether a set has an element; false when there is no set.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="element">The element.</param>
    /// <param name="options">How to read. <see cref="KvGetOptions.Field"/> names a set inside a map.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The read was refused or failed.</exception>
    public static async Task<bool> ContainsAsync(
        this IKvClient client, string bucket, string key, string element, KvGetOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(element);
        options = (options ?? new KvGetOptions()) with { Element = element };
        return (await client.GetJsonAsync(bucket, key, ClientJson.Default.Boolean, null, options, cancellationToken)).Value;
    }

    /// <summary>Counts the elements of a set; 0 when there is no set.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="options">How to read. <see cref="KvGetOptions.Field"/> names a set inside a map.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The read was refused or failed.</exception>
    public static Task<long> CountAsync(
        this IKvClient client, string bucket, string key, KvGetOptions? options = null, CancellationToken cancellationToken = default) =>
        client.GetCounterAsync(bucket, key, (options ?? new KvGetOptions()) with { IsCount = true }, cancellationToken);

    /// <summary>Reads one field of a map as JSON; null when there is none.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="field">The field's name.</param>
    /// <param name="options">How to read. <see cref="KvGetOptions.Field"/> names a map inside a map.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The read was refused or failed.</exception>
    public static async Task<JsonElement?> GetFieldAsync(
        this IKvClient client, string bucket, string key, string field, KvGetOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(field);
        options = (options ?? new KvGetOptions()) with { Field = [.. options?.Field ?? [], field] };
        return await ReadJsonAsync(client, bucket, key, options, cancellationToken);
    }

    /// <summary>Reads the elements of a set of any size, in pages. One that is there all the while comes exactly once.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="options">How to read each page. <see cref="KvGetOptions.Field"/> names a set inside a map.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">A read was refused or failed, or the value is a map.</exception>
    public static IAsyncEnumerable<string> ListElementsAsync(
        this IKvClient client, string bucket, string key, KvGetOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadPagesAsync(
            client, bucket, key, options, static element => element,
            static page => page.ValueKind == JsonValueKind.Array
                ? page.EnumerateArray().Select(static element => element.GetString()!)
                : throw KvErrors.Invalid("The value is a map, and has no elements."),
            cancellationToken);

    /// <summary>Reads the fields of a map of any size, in pages. One that is there all the while comes exactly once.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="options">How to read each page. <see cref="KvGetOptions.Field"/> names a map inside a map.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">A read was refused or failed, a field is too large, or the value is a set.</exception>
    public static IAsyncEnumerable<KeyValuePair<string, JsonElement>> ListFieldsAsync(
        this IKvClient client, string bucket, string key, KvGetOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadPagesAsync(
            client, bucket, key, options, static field => field.Key,
            static page => page.ValueKind == JsonValueKind.Object
                ? page.EnumerateObject().Select(static field => KeyValuePair.Create(field.Name, field.Value))
                : page.GetArrayLength() == 0 ? [] : throw KvErrors.Invalid("The value is a set, and has no fields."),
            cancellationToken);

    private static async IAsyncEnumerable<T> ReadPagesAsync<T>(
        IKvClient client, string bucket, string key, KvGetOptions? options, Func<T, string> nameOf,
        Func<JsonElement, IEnumerable<T>> itemsOf, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        options = (options ?? new KvGetOptions()) with { Limit = PageSize };
        while (await ReadJsonAsync(client, bucket, key, options, cancellationToken) is { } json
            && itemsOf(json).ToList() is [.., var last] page)
        {
            foreach (var item in page) yield return item;
            options = options with { After = nameOf(last) };
        }
    }

    private static async Task<JsonElement?> ReadJsonAsync(
        IKvClient client, string bucket, string key, KvGetOptions options, CancellationToken cancellationToken)
    {
        if ((await client.GetAsync(bucket, key, options, cancellationToken)).Value is not { } value) return null;
        // A register may have 64 levels, inside 32 maps.
        using var json = JsonDocument.Parse(value.Bytes, new JsonDocumentOptions { MaxDepth = 96 });
        return json.RootElement.Clone();
    }
}
