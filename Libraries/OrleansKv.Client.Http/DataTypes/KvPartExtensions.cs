using OrleansKv.Client.Http.Documents;

namespace OrleansKv.Client;

/// <summary>Reads a part of a set or a map, without reading all of it.</summary>
public static class KvPartExtensions
{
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
        if ((await client.GetAsync(bucket, key, options, cancellationToken)).Value is not { } value) return null;
        // A register may have 64 levels, inside 32 maps.
        using var json = JsonDocument.Parse(value.Bytes, new JsonDocumentOptions { MaxDepth = 96 });
        return json.RootElement.Clone();
    }
}
