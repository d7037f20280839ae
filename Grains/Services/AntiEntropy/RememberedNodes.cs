using OrleansKv.Versioning;

namespace OrleansKv.AntiEntropy;

/// <summary>
/// The nodes that are known to be there, or to have been, each by what tells its data directories from others of that name. Of two that are known of one node at least one is not the one that it has: so no more than that are kept
/// of another, and it shows all the same that a disk was lost. Pure.
/// </summary>
internal sealed class RememberedNodes(string self)
{
    /// <summary>Of a directory that was met by a version that did not keep what tells it from others.</summary>
    public const string Unknown = "";

    private const int MaxIdentities = 2;

    /// <summary>The directories of each node.</summary>
    public SortedDictionary<string, string[]> All { get; } = new(StringComparer.Ordinal);

    /// <summary>Takes note of a directory of a node; true when that is news.</summary>
    /// <param name="node">The node.</param>
    /// <param name="identity">What tells the directory from others.</param>
    /// <param name="isMet">Whether the node itself says that it has this one, which then takes the place of the oldest.</param>
    public bool Note(string node, string identity, bool isMet = false)
    {
        var known = All.GetValueOrDefault(node, []);
        var isFull = node != self && known.Length == MaxIdentities;
        if (known.Contains(identity) || (isFull && !isMet)) return false;
        All[node] = [.. known.Skip(isFull ? 1 : 0), identity];
        return true;
    }
}
