using OrleansKv.Topology.Ring;

namespace OrleansKv.Ring;

/// <summary>The consistent hashing ring. The same on every node. A node refuses to start with changed ones.</summary>
public sealed record RingParameters
{
    /// <summary>The largest number of vnode tokens per unit of weight.</summary>
    public const int MaxTokensPerWeight = 1_024;

    /// <summary>The largest <see cref="LoadBound"/>.</summary>
    public const double MaxLoadBound = 2.0;

    /// <summary>The largest number of members for which <see cref="LoadBound"/> is the bound.</summary>
    public const int TightMembers = 200;

    /// <summary>The number of key ranges (partitions), a power of two. 8 to 65,536; default 128.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is out of bounds.</exception>
    public int KeyRanges
    {
        get;
        init => field = KeySpace.IsKeyRangeCount(value)
            ? value
            : throw new ArgumentOutOfRangeException(nameof(KeyRanges), value, $"A power of two from {KeySpace.MinKeyRanges} to {KeySpace.MaxKeyRanges}.");
    } = 128;

    /// <summary>Vnode tokens per unit of a node's weight. 1 to 1,024; default 64.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is out of bounds.</exception>
    public int TokensPerWeight
    {
        get;
        init => field = value is >= 1 and <= MaxTokensPerWeight
            ? value
            : throw new ArgumentOutOfRangeException(nameof(TokensPerWeight), value, $"From 1 to {MaxTokensPerWeight}.");
    } = 64;

    /// <summary>
    /// The most that a node holds, as a multiple of its fair share. Lower values balance better and move more data. Above 200 members it
    /// grows by 0.1 per factor of ten. 1 to 2; default 1.1.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is out of bounds.</exception>
    public double LoadBound
    {
        get;
        init => field = value is >= 1.0 and <= MaxLoadBound
            ? value
            : throw new ArgumentOutOfRangeException(nameof(LoadBound), value, $"From 1 to {MaxLoadBound}.");
    } = 1.1;

    /// <summary>
    /// The load bound of a ring of so many members. Beyond <see cref="TightMembers"/> it grows by a tenth with each factor of ten: the more nodes, the more of them are full, and the further a change
    /// of one would spread among the full ones under the same bound (docs/internals/ring.md).
    /// </summary>
    /// <param name="members">The number of members.</param>
    public double LoadBoundOf(int members) => members <= TightMembers ? LoadBound : LoadBound + 0.1 * Math.Log10((double)members / TightMembers);
}
