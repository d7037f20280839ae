namespace OrleansKv.Topology.Ring;

/// <summary>
/// Assigns home replicas along the ring walk under a load bound: consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam 2018),
/// extended to replicas, zones and every prefix of the preference list.
/// </summary>
/// <remarks>
/// Where more key ranges want a node than it has room for, the node keeps the nearest ones and the others walk on: the deferred acceptance
/// of Gale and Shapley (1962). Its outcome does not depend on the order in which ranges are looked at, so a change of one node disturbs few others.
/// The home replicas of the usual n come first, as a set; then which of them is first and which second; then the places after them.
/// A level is a number of leading places; load and room are counted per level.
/// </remarks>
/// <param name="walk">The walk.</param>
/// <param name="zones">The zone of each node, numbered from 0 without gaps.</param>
/// <param name="shares">For each level from 0: the fair share of each node, in home replicas per key range.</param>
/// <param name="parameters">The ring's parameters.</param>
internal sealed class RingBuilder(RingWalk walk, int[] zones, double[][] shares, RingParameters parameters)
{
    /// <summary>The number of home replicas for which movement on a membership change is kept smallest.</summary>
    public const int UsualReplicas = 3;

    /// <summary>The number of leading places of a preference list that are kept under the load bound.</summary>
    public const int BoundedReplicas = 7;

    private const int FirstSteps = 16;

    private readonly RingWalk.Step[][] _steps =
        [.. Enumerable.Range(0, parameters.KeyRanges).Select(range => walk.From(range, Math.Min(FirstSteps, zones.Length)))];
    private readonly int _zoneCount = zones.Max() + 1;
    private readonly int _usual = Math.Min(UsualReplicas, zones.Length);
    private readonly int[][] _room = [.. shares.Select(level => level.Select(share => Room(share, zones.Length, parameters)).ToArray())];
    private readonly int[][] _load = [.. shares.Select(_ => new int[zones.Length])];
    private readonly int[][] _places = [.. Enumerable.Range(0, parameters.KeyRanges).Select(_ => new int[shares.Length - 1])];
    private readonly int[] _filled = new int[parameters.KeyRanges];

    /// <summary>Assigns the nodes of the leading places of each key range: per key range, one node for each level.</summary>
    public int[][] Assign()
    {
        Fill(_usual);
        Array.Clear(_filled);
        for (var level = 1; level < _usual; level++) Fill(level);
        Array.Fill(_filled, _usual);
        for (var level = _usual + 1; level < _load.Length; level++) Fill(level);
        return _places;
    }

    private static int Room(double share, int members, RingParameters parameters) =>
        Math.Min(parameters.KeyRanges, (int)Math.Ceiling(parameters.LoadBoundOf(members) * share * parameters.KeyRanges - 1e-9));

    /// <summary>
    /// Fills the places up to a level for every key range: on the usual one with the set of home replicas, on those below with the next of
    /// the set, and on those above with a node outside of it.
    /// </summary>
    private void Fill(int level)
    {
        if (level != _usual) _load[level - 1].CopyTo(_load[level], 0);
        // The ranges that a node took on this level, farthest first.
        var taken = zones.Select(static _ => new PriorityQueue<int, (double, int)>()).ToArray();
        var isStranded = new bool[_places.Length];
        var open = new Stack<int>(Enumerable.Range(0, _places.Length).Reverse());
        while (open.TryPop(out var range))
        {
            while (_filled[range] < level && !isStranded[range])
            {
                isStranded[range] = !TryTake(range, level, taken, out var displaced);
                if (displaced is { } other) open.Push(other);
            }
        }

        for (var range = 0; range < _places.Length; range++)
            while (_filled[range] < level) Overfill(range, level);
    }

    /// <summary>
    /// Has a range take the nearest node that has room for it or keeps a farther range, which is displaced then. False when every node that
    /// the range may take is full of nearer ones.
    /// </summary>
    private bool TryTake(int range, int level, PriorityQueue<int, (double, int)>[] taken, out int? displaced)
    {
        displaced = null;
        foreach (var (node, distance, _) in Candidates(range, level))
        {
            if (!MayTake(range, node, level)) continue;
            var nearness = (-distance, -range);
            if (_load[level][node] >= _room[level][node])
            {
                if (!taken[node].TryPeek(out var farther, out var farthest) || nearness.CompareTo(farthest) <= 0) continue;
                taken[node].Dequeue();
                Drop(farther, node, level);
                displaced = farther;
            }

            Take(range, node, level);
            taken[node].Enqueue(range, nearness);
            return true;
        }

        return false;
    }

    /// <summary>
    /// The nodes that a range tries, in order: those of the walk; or, to order the set of home replicas, its nodes by plain distance, because
    /// the first node of a plain walk is each node in proportion to its weight, which is the fair share of n = 1.
    /// </summary>
    private IEnumerable<RingWalk.Step> Candidates(int range, int level) => level < _usual
        ? Walk(range).Where(step => IsInSetAndFree(range, step.Node)).Take(_usual - _filled[range]).OrderBy(step => (step.Distance, step.Node))
        : Walk(range);

    private bool IsInSetAndFree(int range, int node) => _places[range].AsSpan(_filled[range].._usual).Contains(node);

    /// <summary>The walk from a range, taken further as far as it is read.</summary>
    private IEnumerable<RingWalk.Step> Walk(int range)
    {
        for (var rank = 0; rank < zones.Length; rank++)
        {
            if (rank == _steps[range].Length) _steps[range] = walk.From(range, Math.Min(rank * 4, zones.Length));
            yield return _steps[range][rank];
        }
    }

    /// <summary>Whether a node can fill the next place.</summary>
    private bool MayTake(int range, int node, int level)
    {
        var places = _places[range].AsSpan(0, _filled[range]);
        if (places.Contains(node) || (level < _usual && !IsInSetAndFree(range, node))) return false;
        Span<int> after = stackalloc int[BoundedReplicas];
        places.CopyTo(after);
        after[places.Length] = node;
        return KeepZones(after[..(places.Length + 1)], level);
    }

    /// <summary>Whether nodes leave a level what it needs to use every zone, or as many as it has places.</summary>
    private bool KeepZones(ReadOnlySpan<int> nodes, int level)
    {
        var repeated = 0;
        for (var i = 1; i < nodes.Length; i++)
        {
            var earlier = 0;
            while (zones[nodes[earlier]] != zones[nodes[i]]) earlier++;
            if (earlier < i) repeated++;
        }

        return repeated <= Math.Max(0, level - _zoneCount);
    }

    private void Take(int range, int node, int level)
    {
        var places = _places[range];
        var next = _filled[range]++;
        if (level < _usual) places[Array.IndexOf(places, node, next, _usual - next)] = places[next];
        places[next] = node;
        _load[level][node]++;
    }

    private void Drop(int range, int node, int level)
    {
        var places = _places[range];
        var last = --_filled[range];
        var place = Array.IndexOf(places, node, 0, last + 1);
        (places[place], places[last]) = (places[last], places[place]);
        _load[level][node]--;
    }

    /// <summary>Fills the next place of a stranded range with the least loaded node that it may take, and then looks for a way to unload that node.</summary>
    private void Overfill(int range, int level)
    {
        var (load, room, best) = (_load[level], _room[level], -1);
        foreach (var (node, _, _) in Walk(range))
            if (MayTake(range, node, level) && (best < 0 || (load[node] + 1L) * room[best] < (load[best] + 1L) * room[node])) best = node;
        Take(range, best, level);
        if (load[best] <= room[best]) return;
        // A way that keeps every set of home replicas of the usual n comes before one that changes some. Without any the node keeps what it
        // has: a ring with a node beyond the bound is better than none.
        if (level == _usual || !TryUnload(best, level, keepSets: true)) TryUnload(best, level, keepSets: false);
    }

    /// <summary>
    /// Moves one range off a node: finds the shortest chain of exchanges, each in another range, in which a node hands its place to the
    /// next node, until one has room (an augmenting path).
    /// </summary>
    private bool TryUnload(int overloaded, int level, bool keepSets)
    {
        var links = new Link?[zones.Length];
        var open = new Queue<int>([overloaded]);
        while (open.TryDequeue(out var from))
        {
            var passed = Chain(links, from).Select(static step => step.Link.Range).ToHashSet();
            for (var range = 0; range < _places.Length; range++)
            {
                var place = Array.IndexOf(_places[range], from, 0, Math.Min(level, _filled[range]));
                if (place < 0 || (keepSets && level > _usual && place < _usual) || passed.Contains(range)) continue;
                foreach (var (to, _, _) in Walk(range))
                {
                    if (to == overloaded || links[to] is not null || !MayExchange(range, place, to, level, keepSets)) continue;
                    links[to] = new Link(range, place, from);
                    open.Enqueue(to);
                    if (_load[level][to] >= _room[level][to]) continue;
                    foreach (var (link, taker) in Chain(links, to)) Exchange(link, taker, level);
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>The exchanges that lead to a node, the last one first, and who takes the place in each.</summary>
    private static IEnumerable<(Link Link, int To)> Chain(Link?[] links, int to)
    {
        for (; links[to] is { } link; to = link.From) yield return (link, to);
    }

    /// <summary>
    /// Whether a node can take a place from another: it is not among the first <paramref name="level"/>, has room on the levels below, and
    /// zones stay distinct.
    /// </summary>
    private bool MayExchange(int range, int place, int to, int level, bool keepSets)
    {
        var places = Held(range, level);
        if (places[..Math.Min(level, _filled[range])].Contains(to) || (keepSets && level < _usual && !places.Contains(to))) return false;
        Span<int> after = stackalloc int[places.Length];
        places.CopyTo(after);
        Exchange(after, place, to);
        foreach (var changed in ChangedLevels(range, place, to, level))
        {
            if (changed != level && _load[changed][to] >= _room[changed][to]) return false;
            if (!KeepZones(after[..Math.Min(changed, after.Length)], changed)) return false;
        }

        return true;
    }

    private void Exchange(Link link, int to, int level)
    {
        foreach (var changed in ChangedLevels(link.Range, link.Place, to, level))
        {
            _load[changed][link.From]--;
            _load[changed][to]++;
        }

        Exchange(Held(link.Range, level), link.Place, to);
    }

    private static void Exchange(Span<int> places, int place, int to)
    {
        if (places.IndexOf(to) is >= 0 and var own) places[own] = places[place];
        places[place] = to;
    }

    /// <summary>The levels on which an exchange changes who is counted.</summary>
    private IEnumerable<int> ChangedLevels(int range, int place, int to, int level)
    {
        if (level == _usual) return [level];
        var levels = Enumerable.Range(place + 1, level - place);
        return level < _usual && !Held(range, level).Contains(to) ? levels.Append(_usual) : levels;
    }

    /// <summary>The nodes that a range holds, those of its set that have no place yet included.</summary>
    private Span<int> Held(int range, int level) => _places[range].AsSpan(0, level < _usual ? _usual : _filled[range]);

    /// <summary>A range in which a node gives up its place.</summary>
    private readonly record struct Link(int Range, int Place, int From);
}
