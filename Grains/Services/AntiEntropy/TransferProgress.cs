using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Transfer;
using OrleansKv.Topology.Membership;
using OrleansKv.Transfer;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>
/// Estimates how much data lacks a copy, from the sizes of ranges here and on other nodes. A node counts what it has yet to fetch. What a
/// node that is down holds is counted by the first replica that is up. Updated in the turns of the anti-entropy grain, read on any thread.
/// </summary>
internal sealed class TransferProgress(Peers peers, TransferPace pace)
{
    /// <summary>A restarted node that has found fewer keys to differ has missed too little to ask for sizes.</summary>
    private const int ManyKeys = 256;

    /// <summary>Asking for the sizes costs a call to each peer, so the answers are kept so long.</summary>
    private static readonly TimeSpan SizesKept = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RateWindow = TimeSpan.FromSeconds(5);

    private readonly Queue<(TimeSpan At, long Moved)> _samples = new();
    private Dictionary<int, Estimate> _estimates = [];
    private volatile HashSet<int> _awaited = [];
    private TimeSpan _askAt;
    private Task _asking = Task.CompletedTask;

    public TransferStatus Status { get; private set; } = new(0, 0, 0, 0, 100, false, Refilling: true, HandingOver: true);

    /// <summary>True for a range of which this node is about to fetch much. Others need not push it too.</summary>
    public bool Awaits(int range) => _awaited.Contains(range);

    /// <param name="pairs">The node's exchanges with the home replicas of existing buckets.</param>
    /// <param name="fills">Whether an exchange is to fill its range.</param>
    /// <param name="moved">The keys that the node's exchanges have moved so far.</param>
    /// <param name="node">The state of the node.</param>
    public void Update(
        IEnumerable<ExchangePair> pairs, Func<ExchangePair, bool> fills, long moved, (bool Paused, bool Refilling, bool HandingOver) node)
    {
        var rate = RateAt(moved);
        var ranges = pairs.ToLookup(static pair => pair.Range);
        var isBehind = ranges.Sum(static range => range.Sum(static pair => pair.OutOfDate + (pair.Running?.Differing ?? 0))) >= ManyKeys;
        var behind = RangesWhere(range => isBehind && range.All(static pair => pair.LastSuccess is null));
        var fetched = RangesWhere(range => range.Any(fills) || behind.Contains(range.Key));
        var degraded = RangesWhere(range => range.Any(pair => peers.StandingOf(pair.Peer) >= Standing.Away)
            && range.All(pair => peers.StandingOf(pair.Peer) >= Standing.Away || string.CompareOrdinal(peers.Node, pair.Peer) < 0));
        _awaited = node.Paused ? [] : RangesWhere(range => range.All(fills) || behind.Contains(range.Key));

        var lacking = fetched.Union(degraded).ToList();
        if (lacking.Count == 0) _estimates.Clear();
        else if (_asking.IsCompleted && (pace.Now >= _askAt || !lacking.TrueForAll(_estimates.ContainsKey))) _asking = AskAsync(ranges);

        var (keys, bytes, toFetch) = (0L, 0.0, 0L);
        foreach (var range in lacking)
        {
            if (!_estimates.TryGetValue(range, out var size)) continue;
            var missing = fetched.Contains(range) ? Math.Clamp(size.PulledAtEnd - PulledOf(ranges[range]), 0, size.Keys) : 0;
            var count = degraded.Contains(range) ? size.Keys : missing;
            (keys, bytes, toFetch) = (keys + count, bytes + (count * size.BytesPerKey), toFetch + missing);
        }

        long? left = keys == 0 ? 0 : toFetch > 0 && rate > 0 && !node.Paused ? (long)Math.Ceiling(toFetch / rate) : null;
        Status = new TransferStatus(
            keys, (long)bytes, (long)rate, left, (int)Math.Round(100 * pace.Share), pace.IsFixed, node.Refilling, node.HandingOver);

        HashSet<int> RangesWhere(Func<IGrouping<int, ExchangePair>, bool> holds) =>
            [.. ranges.Where(holds).Select(static each => each.Key)];
    }

    private static long PulledOf(IEnumerable<ExchangePair> range) => range.Sum(static pair => pair.Moved + (pair.Running?.Pulled ?? 0));

    private double RateAt(long moved)
    {
        var now = pace.Now;
        while (_samples.Count > 1 && now - _samples.Peek().At > RateWindow) _samples.Dequeue();
        if (_samples.Count == 0 || now - _samples.Last().At >= RateWindow / 10) _samples.Enqueue((now, moved));
        var first = _samples.Peek();
        return now > first.At ? (moved - first.Moved) / (now - first.At).TotalSeconds : 0;
    }

    private async Task AskAsync(ILookup<int, ExchangePair> ranges)
    {
        var nodes = ranges.SelectMany(static range => range).Select(static pair => pair.Peer).Append(peers.Node).Distinct();
        var pulled = ranges.ToDictionary(static range => range.Key, PulledOf);
        var answers = await peers.AskAllAsync(nodes, static (IRingGrain node) => node.GetSizesAsync(), peers.Options.RequestTimeout);
        var all = answers.Values.SelectMany(static sizes => sizes).Where(static size => size.Keys > 0).ToLookup(static size => size.Range);
        var own = answers.GetValueOrDefault(peers.Node, []).ToDictionary(static size => size.Range, static size => size.Keys);
        _estimates = pulled.Keys.ToDictionary(static range => range, range => all[range].MaxBy(static size => size.Keys) is { } full
            ? new Estimate(full.Keys, (double)full.Bytes / full.Keys, pulled[range] + full.Keys - own.GetValueOrDefault(range))
            : _estimates.GetValueOrDefault(range));
        _askAt = pace.Now + (answers.Count > 1 ? SizesKept : SizesKept / 4);
    }

    /// <summary>The size of a full copy of a range, and how many keys this node will have pulled when it has one.</summary>
    private readonly record struct Estimate(long Keys, double BytesPerKey, long PulledAtEnd);
}

internal static class TransferMetrics
{
    public static readonly NodeSources<TransferProgress> Nodes = new();

    static TransferMetrics()
    {
        Add("kv.transfer.lacking.keys", "{key}", "Estimated keys that lack a copy, by the node that counts them.",
            static status => status.KeysLacking);
        Add("kv.transfer.lacking", "By", "Estimated size of the keys that lack a copy, by node.", static status => status.BytesLacking);
        Add("kv.transfer.rate", "{key}", "Keys that exchanges move in a second, by node.", static status => status.KeysPerSecond);
        Add("kv.transfer.remaining", "s", "Time until a node has fetched what it lacks; -1 if keys lack a copy and none is being fetched.",
            static status => status.SecondsLeft ?? -1);
        Add("kv.transfer.pace", "{percent}", "Percent of its time that a node allows for transfers.", static status => status.PacePercent);
    }

    private static void Add(string name, string unit, string description, Func<TransferStatus, long> figure) =>
        KvMetrics.Meter.CreateObservableGauge(name, () => Nodes.Measure(node => figure(node.Status)), unit, description);
}
