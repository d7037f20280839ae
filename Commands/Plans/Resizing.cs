using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Commands.Plans;

/// <summary>Chooses the nodes that leave or join when a cluster's size is given as a number. Pure.</summary>
internal static class Resizing
{
    /// <summary>The members with the highest numbers leave, and the running spares with the lowest join.</summary>
    /// <exception cref="CommandException">The size is out of bounds, too few nodes run, or a member is down.</exception>
    public static ImmutableArray<NodeChange> To(int size, ImmutableArray<NodeState> nodes)
    {
        if (size is < 1 or > HashRing.MaxMembers)
            throw new CommandException($"SIZE must be 1 to {HashRing.MaxMembers}; it is {size}.", ExitCode.WrongCommandLine);
        var ordered = nodes.OrderBy(static node => NumberOf(node.Node)).ThenBy(static node => node.Node, StringComparer.Ordinal).ToList();
        var members = ordered.FindAll(static node => node.Role == "member");
        if (size <= members.Count) return Changes("leave", members.Skip(size), nodes);

        var spares = ordered.FindAll(CanJoin);
        return LacksNodes(size, nodes)
            ? throw new CommandException($"The cluster has {members.Count} members and {spares.Count} other running nodes. Start more.")
            : Changes("join", spares.Take(size - members.Count), nodes);
    }

    /// <summary>Whether more nodes must run before the cluster can have a size.</summary>
    public static bool LacksNodes(int size, ImmutableArray<NodeState> nodes) =>
        size <= HashRing.MaxMembers && nodes.Count(static node => node.Role == "member" || CanJoin(node)) < size;

    /// <summary>The members whose numbers are not below a size leave, as the pods of a StatefulSet would. Nobody joins.</summary>
    /// <exception cref="CommandException">A member is down.</exception>
    public static ImmutableArray<NodeChange> Below(int size, ImmutableArray<NodeState> nodes) =>
        Changes("leave", nodes.Where(node => node.Role == "member" && NumberOf(node.Node) >= size), nodes);

    /// <summary>The number at the end of a node's name; null if it has none.</summary>
    public static int? NumberOf(string node) =>
        int.TryParse(node.AsSpan(node.AsSpan().LastIndexOfAnyExceptInRange('0', '9') + 1), CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    private static bool CanJoin(NodeState node) => node is { Role: not "member", Status: "up" };

    /// <summary>One change for each of some nodes.</summary>
    /// <exception cref="CommandException">A member is down. The plan would wait for it, and writes would need two quorums.</exception>
    private static ImmutableArray<NodeChange> Changes(string change, IEnumerable<NodeState> some, ImmutableArray<NodeState> all)
    {
        ImmutableArray<NodeChange> changes = [.. some.Select(node => new NodeChange(change, node.Node))];
        return !changes.IsEmpty && all.FirstOrDefault(static node => node is { Role: not "spare", Status: not "up" }) is { } down
            ? throw new CommandException($"{down.Node} is down. Start it, or remove it if it is dead for good.")
            : changes;
    }
}
