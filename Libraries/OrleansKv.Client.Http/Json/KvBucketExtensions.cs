using System.Diagnostics.CodeAnalysis;

namespace OrleansKv.Client;

/// <summary>Opens typed buckets. That is cheap and sends no request.</summary>
public static class KvBucketExtensions
{
    private const string UsesReflection = "This overload uses reflection. Pass a JsonTypeInfo<T> in a trimmed or Native AOT application.";

    private static JsonSerializerOptions? _defaults;

    /// <summary>Opens a bucket of JSON values. Public properties and fields are written as declared, and read in any case.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="name">The bucket. It need not exist.</param>
    /// <exception cref="KvException">The name is invalid.</exception>
    [RequiresUnreferencedCode(UsesReflection), RequiresDynamicCode(UsesReflection)]
    public static KvBucket<T> Bucket<T>(this IKvClient client, string name) => client.Bucket<T>(name, _defaults ??= new()
    {
        // Otherwise a tuple would be stored as {}.
        IncludeFields = true,
        PropertyNameCaseInsensitive = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    });

    /// <summary>Opens a bucket of JSON values, with your serializer options.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="name">The bucket. It need not exist.</param>
    /// <param name="options">The options. They become read-only.</param>
    /// <exception cref="KvException">The name is invalid.</exception>
    [RequiresUnreferencedCode(UsesReflection), RequiresDynamicCode(UsesReflection)]
    public static KvBucket<T> Bucket<T>(this IKvClient client, string name, JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.MakeReadOnly(populateMissingResolver: true);
        return client.Bucket(name, (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)));
    }

    /// <summary>Opens a bucket of JSON values without reflection, for trimming and Native AOT.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="name">The bucket. It need not exist.</param>
    /// <param name="type">How values are read and written.</param>
    /// <exception cref="KvException">The name is invalid.</exception>
    public static KvBucket<T> Bucket<T>(this IKvClient client, string name, JsonTypeInfo<T> type) => new(client, name, type, merge: null);
}
