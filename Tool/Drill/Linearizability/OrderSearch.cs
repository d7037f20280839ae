using System.Numerics;

namespace OrleansKv.Tool.Drill.Linearizability;

/// <summary>What the search does with two orders that differ only in the unknown calls that they have used.</summary>
internal enum SearchMode
{
    /// <summary>Keeps only a few. It may miss an order, but one that it finds is valid.</summary>
    Narrow,

    /// <summary>Counts only the calls that both have used. It may miss a violation, but one that it finds is real.</summary>
    Lenient,

    /// <summary>Keeps both, which can take exponential time.</summary>
    Exact,
}

/// <summary>The first answer that no order explains, and the states that were possible before it.</summary>
internal sealed record DeadEnd(KeyCall Call, IReadOnlyList<KeyModel> States);

/// <summary>
/// Just-in-time linearization (Lowe, 2017). It walks through the history with all possible orders, and extends them only when a call ends.
/// </summary>
internal sealed class OrderSearch(List<KeyCall> calls, SearchMode mode)
{
    private const int NarrowWidth = 4;

    // Calls that have started and will get an answer. A call's slot is its bit in Order.Placed.
    private readonly List<KeyCall?> _open = [];

    // Unknown calls that may still take effect. Equal ones are interchangeable once they have started, so they are only counted.
    private readonly Dictionary<KeyCall, int> _unknown = [];
    private readonly bool _expiry = calls.Exists(call => call.Expires);

    public DeadEnd? Run()
    {
        var events = calls.Select(call => (Time: call.Start, Ends: false, Call: call))
            .Concat(calls.Where(call => call.Outcome != CallOutcome.Unknown).Select(call => (Time: call.End, Ends: true, Call: call)))
            .OrderBy(e => (e.Time, e.Ends));
        List<Order> orders = [new(default, 0, ImmutableDictionary<KeyCall, int>.Empty)];
        foreach (var (_, ends, call) in events)
        {
            if (!ends)
            {
                Open(call);
                continue;
            }

            var slot = _open.IndexOf(call);
            var extended = Place(orders, BigInteger.One << slot);
            if (extended.Count == 0)
            {
                // An open call with a lower revision had to come first, so it is the one without an explanation.
                var first = Candidates(orders[0]).Select(open => open.Call).FirstOrDefault(open => open.Revision < call.Revision);
                return new(first ?? call, [.. orders.Select(order => order.State).Distinct()]);
            }

            _open[slot] = null;
            orders = ForgetSpent(extended);
        }

        return null;
    }

    private void Open(KeyCall call)
    {
        if (call.Outcome == CallOutcome.Unknown)
        {
            var effect = call with { Client = 0, Start = 0, End = 0 };
            _unknown[effect] = _unknown.GetValueOrDefault(effect) + 1;
        }
        else if (_open.IndexOf(null) is >= 0 and var free)
        {
            _open[free] = call;
        }
        else
        {
            _open.Add(call);
        }
    }

    /// <summary>Extends the orders in every useful way, until they contain the call that ends.</summary>
    private List<Order> Place(List<Order> orders, BigInteger ending)
    {
        Dictionary<(KeyModel, BigInteger), List<Order>> visited = [], complete = [];
        var queue = new Queue<Order>(orders);
        while (queue.TryDequeue(out var next))
        {
            var order = PlaceObservers(next);
            if (!(order.Placed & ending).IsZero)
            {
                Keep(complete, order with { Placed = order.Placed ^ ending }, mode);
            }
            else if (Keep(visited, order, SearchMode.Exact))
            {
                foreach (var step in Steps(order))
                {
                    queue.Enqueue(step);
                }
            }
        }

        return [.. complete.Values.SelectMany(alike => alike)];
    }

    /// <summary>A call that changes nothing and fits now gains nothing by waiting.</summary>
    private Order PlaceObservers(Order order)
    {
        for (var slot = 0; slot < _open.Count; slot++)
        {
            if (_open[slot] is ({ Kind: CallKind.Read } or { Outcome: not CallOutcome.Ok }) and var call
                && order.State.After(call) == order.State)
            {
                order = order with { Placed = order.Placed | (BigInteger.One << slot) };
            }
        }

        return order;
    }

    /// <summary>The open calls that may come next. Revisions rise, so of those with a revision only the lowest may.</summary>
    private List<(KeyCall Call, int Slot)> Candidates(Order order)
    {
        var waiting = Enumerable.Range(0, _open.Count).Where(slot => _open[slot] is not null && (order.Placed >> slot).IsEven)
            .Select(slot => (Call: _open[slot]!, Slot: slot)).ToList();
        var first = waiting.Select(open => open.Call).Where(call => call.Revision is not null)
            .MinBy(call => (call.Revision, call.Kind == CallKind.Read));
        return waiting.FindAll(open => open.Call.Revision is null || ReferenceEquals(open.Call, first));
    }

    private IEnumerable<Order> Steps(Order order)
    {
        // Unknown calls help only before a call that does not fit yet, or that keeps a part of the state without showing it.
        var unknownHelps = !order.State.Seen;
        foreach (var (call, slot) in Candidates(order))
        {
            var after = order.State.After(call);
            unknownHelps |= after is null || call.Kind == CallKind.Touch
                || (call.Kind == CallKind.Increment && (_expiry || call.Value is null));
            if (after is { } state)
            {
                yield return new(state, order.Placed | (BigInteger.One << slot), order.Used);
            }
        }

        if (order.State.Expires)
        {
            yield return order with { State = order.State.Expired };
        }

        if (!unknownHelps)
        {
            yield break;
        }

        foreach (var (call, count) in _unknown)
        {
            if (order.State.After(call) is { } state && state != order.State && order.Uses(call) < count)
            {
                yield return new(state, order.Placed, order.Used.SetItem(call, order.Uses(call) + 1));
            }
        }
    }

    /// <summary>Adds the order, unless another has come to the same point with a subset of its unknown calls.</summary>
    private static bool Keep(Dictionary<(KeyModel, BigInteger), List<Order>> orders, Order order, SearchMode mode)
    {
        if (!orders.TryGetValue((order.State, order.Placed), out var alike))
        {
            orders[(order.State, order.Placed)] = alike = [];
        }

        if (alike.Exists(other => other.UsesSubsetOf(order)))
        {
            return false;
        }

        if (mode == SearchMode.Lenient && alike is [var rival])
        {
            order = order with { Used = order.Used.ToImmutableDictionary(use => use.Key, use => Math.Min(use.Value, rival.Uses(use.Key))) };
        }

        alike.RemoveAll(order.UsesSubsetOf);
        alike.Add(order);
        if (mode == SearchMode.Narrow && alike.Count > NarrowWidth)
        {
            alike.Remove(alike.MaxBy(other => other.Used.Values.Sum())!);
        }

        return true;
    }

    /// <summary>Drops the unknown calls that all orders have used, and those whose condition can never hold again.</summary>
    private List<Order> ForgetSpent(List<Order> orders)
    {
        var revision = orders.Min(order => order.State.Revision);
        foreach (var (call, count) in _unknown.ToList())
        {
            var spent = call.IfRevision < revision ? count : orders.Min(order => order.Uses(call));
            if (spent == 0)
            {
                continue;
            }

            _unknown[call] -= spent;
            if (spent == count)
            {
                _unknown.Remove(call);
            }

            orders = orders.ConvertAll(order => order with
            {
                Used = order.Uses(call) > spent ? order.Used.SetItem(call, order.Uses(call) - spent) : order.Used.Remove(call),
            });
        }

        return orders;
    }

    /// <summary>A valid order of the calls so far: its final state, and the open and unknown calls that it contains.</summary>
    private sealed record Order(KeyModel State, BigInteger Placed, ImmutableDictionary<KeyCall, int> Used)
    {
        public int Uses(KeyCall call) => Used.TryGetValue(call, out var count) ? count : 0;

        public bool UsesSubsetOf(Order other) => Used.All(use => use.Value <= other.Uses(use.Key));
    }
}
