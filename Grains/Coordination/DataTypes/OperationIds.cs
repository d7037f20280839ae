using System.Runtime.InteropServices;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>The ids of operations, as cells keep them: 64 bits, which is enough to tell apart those that one cell remembers.</summary>
/// <param name="random">Decides where the node's own ids begin.</param>
internal sealed class OperationIds(Random random)
{
    private ulong _last = (ulong)random.NextInt64(long.MinValue, long.MaxValue);

    /// <summary>An id that no other operation has.</summary>
    public ulong Next() => KeyHash.Mix(Interlocked.Increment(ref _last));

    /// <summary>The id that a client has given.</summary>
    public static ulong Of(string text) => (ulong)Md5.Of(MemoryMarshal.AsBytes(text.AsSpan()));
}
