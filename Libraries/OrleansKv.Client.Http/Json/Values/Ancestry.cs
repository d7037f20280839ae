namespace OrleansKv.Client.Json.Values;

/// <summary>
/// Finds, for each object of an updated value, the objects that were read and that it stands for. In this order of evidence: it is the same
/// instance, it has the same property or dictionary key, it has the same id, it is equal, or it is a copy. The place in a list is no
/// evidence. If an item with unknown fields is gone, and a new item could be its successor, the update is refused.
/// </summary>
internal sealed class Ancestry
{
    private readonly Dictionary<ValueNode, List<(Original Read, ValueNode Node)>> _sources = [];
    private readonly HashSet<ValueNode> _kept = [], _sameInstance = [], _stillThere = [];
    private readonly IReadOnlyList<Original> _replaced;

    /// <param name="updated">The value to be written.</param>
    /// <param name="replaced">What it replaces: one value, or siblings.</param>
    /// <param name="others">Other values that were read, from which objects may have been taken.</param>
    public Ancestry(ValueNode updated, IReadOnlyList<Original> replaced, IEnumerable<Original> others)
    {
        _replaced = replaced;
        var instances = replaced.Union(others)
            .SelectMany(static read => read.Root.Containers().Select(node => (Read: read, Node: node)))
            .Where(static source => source.Node is { Value: not null, IsObject: true, IsView: false })
            .ToLookup(static source => source.Node.Value, ReferenceEqualityComparer.Instance);

        var nodes = updated.Containers().Where(static node => !node.IsView).ToList();
        foreach (var node in nodes)
        {
            // A getter may show an instance a second time.
            foreach (var (read, source) in instances[node.Value])
            {
                Link(node, read, source);
                _sameInstance.Add(node);
                _stillThere.Add(source);
            }
        }
        foreach (var read in replaced)
            if (!IsLinked(updated, read) && IsSameKind(updated, read.Root)) Link(updated, read, read.Root);
        MatchBelow(updated);
        foreach (var read in replaced) MatchMoved(read, nodes);
    }

    public IReadOnlyList<(Original Read, ValueNode Node)> SourcesOf(ValueNode node) => _sources.GetValueOrDefault(node) ?? [];

    private static Type? KindOf(ValueNode node) => node.Shape?.Info.Kind == JsonTypeInfoKind.Object ? node.Value?.GetType() : null;

    private static bool IsSameKind(ValueNode one, ValueNode other) =>
        one.Json.ValueKind == other.Json.ValueKind && KindOf(one) == KindOf(other);

    /// <summary>A member named <c>Id</c>, <c>Key</c>, or like its type with <c>Id</c>, unless it has no value yet.</summary>
    private static string? IdOf(ValueNode node) => KindOf(node) is { } type
        ? node.Children.Find(child => child.Member?.Source?.Name is { } name && child.Value is not (null or "" or 0 or 0L)
            && !Guid.Empty.Equals(child.Value)
            && (name.Equals("Id", StringComparison.OrdinalIgnoreCase) || name == "Key" || name == $"{type.Name}Id"))?.Text
        : null;

    private static bool HasOtherId(ValueNode one, ValueNode other) => IdOf(one) is { } id && IdOf(other) is { } second && id != second;

    /// <summary>
    /// Each text that is read is an instance of its own, which a copy such as <c>item with { Count = 2 }</c> shares. Only the first text
    /// counts, as it usually names the item: a new item may well borrow a later one.
    /// </summary>
    private static object? FirstTextOf(ValueNode node) =>
        node.Children.Find(static child => child.Value is string && !child.IsView)?.Value is string { Length: > 0 } text ? text : null;

    private void Link(ValueNode node, Original read, ValueNode source)
    {
        if (!_sources.TryGetValue(node, out var sources)) _sources[node] = sources = [];
        sources.Add((read, source));
        _kept.Add(source);
    }

    /// <summary>An object has at most one source in each sibling, and none if it was taken from another value.</summary>
    private bool IsLinked(ValueNode node, Original read) =>
        SourcesOf(node).Any(source => source.Read == read || !_replaced.Contains(source.Read));

    private void MatchBelow(ValueNode node)
    {
        foreach (var (read, source) in SourcesOf(node))
        {
            if (node.IsArray) MatchItems(read, source.Children, node.Children, byContent: true);
            else foreach (var child in node.Children) MatchNamed(read, source.Child(child.Name!), child);
        }
        foreach (var child in node.Children)
            if (child.IsObject || child.IsArray) MatchBelow(child);
    }

    private void MatchNamed(Original read, ValueNode? source, ValueNode node)
    {
        if (source is null || !(node.IsObject || node.IsArray) || node.IsView || IsLinked(node, read)) return;
        if (!IsSameKind(source, node) || HasOtherId(source, node)) return;
        // A merge has chosen this part of another sibling, as it was.
        if (_sameInstance.Contains(node) && SourcesOf(node)[0].Node.Text == node.Text && source.Text != node.Text) return;
        if (read.Holds(source) && _stillThere.Contains(source) && IdOf(node) is null
            && (FirstTextOf(node) is null || !ReferenceEquals(FirstTextOf(node), FirstTextOf(source))))
        {
            throw Original.Refusal(source.Path, "the object has moved, and the one in its place may or may not be a copy");
        }
        Link(node, read, source);
    }

    private void MatchItems(Original read, List<ValueNode> sources, List<ValueNode> nodes, bool byContent)
    {
        Pair(IdOf, EqualityComparer<object>.Default, allowsGroups: false);
        // Equal items are interchangeable, as long as none was added or removed.
        if (byContent) Pair(static node => node.Text, EqualityComparer<object>.Default, allowsGroups: true);
        Pair(FirstTextOf, ReferenceEqualityComparer.Instance, allowsGroups: false);

        void Pair(Func<ValueNode, object?> keyOf, IEqualityComparer<object> comparer, bool allowsGroups)
        {
            var open = nodes.Where(node => (node.IsObject || node.IsArray) && !IsLinked(node, read) && keyOf(node) is not null)
                .ToLookup(node => keyOf(node)!, comparer);
            var left = sources.Where(source => !_kept.Contains(source) && keyOf(source) is not null);
            foreach (var group in left.GroupBy(source => keyOf(source)!, comparer).ToList())
            {
                var (old, found) = (group.ToList(), open[group.Key].Where(node => IsSameKind(node, group.First())).ToList());
                if (old.Count != found.Count || (old.Count > 1 && !allowsGroups)) continue;
                foreach (var (source, node) in old.Zip(found))
                    if (!HasOtherId(source, node)) Link(node, read, source);
            }
        }
    }

    /// <summary>Looks for the objects that are gone among all new ones, since a copy may have gone into another collection.</summary>
    private void MatchMoved(Original read, List<ValueNode> nodes)
    {
        foreach (var gone in read.Root.Containers().Where(node => node.IsObject && read.Holds(node)).GroupBy(KindOf))
        {
            var sources = gone.Where(source => !_kept.Contains(source)).ToList();
            var added = nodes.FindAll(node => node.IsObject && KindOf(node) == gone.Key && SourcesOf(node).Count == 0);
            if (sources.Count == 0 || added.Count == 0) continue;
            MatchItems(read, sources, added, byContent: false);
            foreach (var node in added.Where(node => SourcesOf(node).Count > 0).ToList()) MatchBelow(node);

            var candidates = added.FindAll(node => IsItem(node) && SourcesOf(node).Count == 0 && !IsInNewEntity(node));
            var ids = candidates.Select(IdOf).ToHashSet();
            foreach (var source in sources.Where(source => !_kept.Contains(source) && IsItem(source) && candidates.Count > 0))
            {
                if (IdOf(source) is not { } id || ids.Contains(null) || ids.Contains(id))
                    throw Original.Refusal(source.Path, "an item is gone, and a new one may or may not be its successor. Give items an Id");
            }
        }
    }

    /// <summary>Whether it came or went with an item of a list. A property or a dictionary's key tells by itself what happened.</summary>
    private bool IsItem(ValueNode node) =>
        node.Parent is { } parent && (parent.IsArray || (!_kept.Contains(parent) && SourcesOf(parent).Count == 0 && IsItem(parent)));

    /// <summary>What lies in an object with a new id is new too.</summary>
    private bool IsInNewEntity(ValueNode node) =>
        node.Parent is { } parent && SourcesOf(parent).Count == 0 && (IdOf(parent) is not null || IsInNewEntity(parent));
}
