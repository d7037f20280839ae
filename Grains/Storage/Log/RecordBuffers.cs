using System.Buffers;

namespace OrleansKv.Storage.Log;

/// <summary>
/// Buffers for records that wait for a store. Under load hundreds of small ones wait at once. The shared pool keeps only 32 of a size for
/// each processor, so many would be allocated anew.
/// </summary>
internal static class RecordBuffers
{
    private const int MaxSmallBytes = 4_096;

    /// <summary>Keeps 4 MiB at most.</summary>
    private static readonly ArrayPool<byte> Small = ArrayPool<byte>.Create(MaxSmallBytes, maxArraysPerBucket: 512);

    internal static byte[] Rent(int length) => PoolOf(length).Rent(length);

    internal static void Return(byte[] buffer) => PoolOf(buffer.Length).Return(buffer);

    private static ArrayPool<byte> PoolOf(int length) => length <= MaxSmallBytes ? Small : ArrayPool<byte>.Shared;
}
