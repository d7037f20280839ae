using OrleansKv.Client;

namespace OrleansKv.AspNetCore;

/// <summary>Writes of values that do no harm when they are there twice.</summary>
internal static class UnsureWrites
{
    /// <summary>
    /// Writes a value. If nobody knows whether that was done, because a connection broke or a node has just died, it writes the value once
    /// more: the client does so by itself only with a condition. The second write has none, because the first one may have made it false.
    /// </summary>
    public static async Task PutAgainIfUnsureAsync(
        this IKvClient client, string bucket, string key, ReadOnlyMemory<byte> value, KvPutOptions options,
        CancellationToken cancellationToken)
    {
        try
        {
            await client.PutAsync(bucket, key, value, options, cancellationToken);
        }
        catch (KvException failure) when (!failure.IsCertainlyUndone)
        {
            await client.PutAsync(bucket, key, value, options with { Condition = null }, cancellationToken);
        }
    }
}
