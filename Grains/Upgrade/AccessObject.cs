using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Access;
using OrleansKv.Coordination;

namespace OrleansKv.Upgrade;

/// <summary>The access keys at feature level 1: one object in the bucket of bucket properties, of which each node keeps a copy.</summary>
internal sealed class AccessObject(Peers peers, BucketCache cache, BucketObjects objects)
{
    /// <summary>No bucket has a dollar sign.</summary>
    public const string Name = "$access";

    private KnownKeys Keys => cache.Access;

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    /// <summary>Reads from a quorum. One change may have replaced a concurrent one, so a node that knows more writes.</summary>
    public async Task<RequestError?> ReadAsync(DateTimeOffset deadline)
    {
        var (error, stored) = await objects.ReadObjectAsync(Name, deadline);
        if (error is not null) return error;
        var read = stored is null ? [] : AccessDocument.Read(stored.Content.Value.AsSpan());
        // The node keeps what it has learnt, for a start at which it is cut off.
        if (Keys.Join(read, Now)) _ = objects.TellAsync(peers.Node, Name, ring => ring.AccessChangedAsync([.. read]), deadline);
        return Keys.Beyond(read) is [_, ..] news ? await WriteAsync(Keys.All, news, deadline) : null;
    }

    public async Task<RequestError?> ChangeAsync(AccessKey key, DateTimeOffset deadline) =>
        !Keys.IsOn && peers.Ring.Snapshot.Nodes.FirstOrDefault(node => !peers.IsReachable(node)) is { } away
            ? new RequestError(
                KvErrorCode.PreconditionFailed,
                $"Node {away} cannot be reached, and would go on without keys. Make the first one when all nodes are there.")
            : await WriteAsync(Keys.With(key, Now), [key], deadline);

    private async Task<RequestError?> WriteAsync(ImmutableArray<AccessKey> all, ImmutableArray<AccessKey> news, DateTimeOffset deadline)
    {
        if ((await objects.WriteObjectAsync(Name, AccessDocument.Write(all), deadline)).Error is { } error) return error;
        Keys.Join(news, Now);
        await objects.TellAllAsync(Name, ring => ring.AccessChangedAsync(news), deadline);
        return null;
    }
}

/// <summary>The stored form of the access keys: a list in JSON.</summary>
internal static partial class AccessDocument
{
    public static ImmutableArray<byte> Write(ImmutableArray<AccessKey> keys) =>
        ImmutableCollectionsMarshal.AsImmutableArray(JsonSerializer.SerializeToUtf8Bytes([.. keys], AccessJson.Default.AccessKeyArray));

    /// <exception cref="JsonException">The bytes are not such a list.</exception>
    public static AccessKey[] Read(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, AccessJson.Default.AccessKeyArray)
        ?? throw new JsonException("The stored access keys are not readable.");

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
    [JsonSerializable(typeof(AccessKey[]))]
    private sealed partial class AccessJson : JsonSerializerContext;
}
