using System.Text;
using OrleansKv.Storage.Log;

namespace OrleansKv.Replicas;

/// <summary>What messages of an exchange count for, in bytes, on whichever engine.</summary>
internal static class ExchangeSize
{
    /// <summary>What a message counts for, in bytes: 64, and so many for each thing in it, such as a hash or a key's digest.</summary>
    public static long Of(int count, int bytesEach = sizeof(int) + sizeof(ulong)) => 64 + ((long)count * bytesEach);

    /// <summary>What a version set in a message counts for: its key, and what the set takes at most in a store's record.</summary>
    public static long Of(ObjectKey key, VersionSet set) =>
        Encoding.UTF8.GetByteCount(key.Bucket) + Encoding.UTF8.GetByteCount(key.Key) + VersionSetCodec.MaxLengthOf(set);
}
