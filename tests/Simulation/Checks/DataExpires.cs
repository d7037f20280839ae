using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Workloads;

namespace OrleansKv.Simulation.Checks;

/// <summary>Counters and sets with a time to live have fixed windows.</summary>
internal sealed class DataExpires : ICheck
{
    public string Name => "data-expires";

    public string Promise =>
        "No read, count or list shows a change of a CRDT twice, or after its time to live, and all its records can be reaped. In a strong "
        + "bucket, a change is visible until the window that it joined ends, and no longer.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var buckets = ExpiryClients.BucketsOf(history.Plan);
        foreach (var stored in history.Stored)
            if (buckets.ContainsKey(CellNames.OwnerOf(stored.Key.Bucket)) && !stored.Set.Siblings.IsEmpty && !stored.Set.MayEnd())
                yield return (stored.At, $"{stored.Node} stored a cell of {stored.Key.Bucket} that is never reaped");

        foreach (var value in history.Expiring.Where(value => !history.LostProperties(value.Key.Bucket)))
        {
            var bucket = buckets[value.Key.Bucket];
            var windows = new Windows(history, value, bucket.Consistency == Consistency.Strong && !history.LostAQuorum(value.Key, bucket));
            foreach (var (kind, call, change, seenLeast, seenMost) in value.Reads)
            {
                int[] changes = change is { } one ? [one] : [.. Enumerable.Range(0, value.Changes.Count)];
                var least = changes.Count(i => windows.MustShow(i, call, call.Done!.Value));
                var most = changes.Sum(i => windows.MayShow(i, call));
                if (seenMost >= least && seenLeast <= most) continue;
                var what = change is null ? "changes" : $"times change {change} of {value.Changes[change.Value].Started}";
                yield return (
                    call.Done!.Value,
                    $"{kind} of {value.Key.Bucket}/{value.Key.Key} from {call.Started} showed {seenLeast} {what}, not {least} to {most}");
            }
        }
    }

    /// <summary>Works out from the times of the calls alone when the windows of a value can have ended.</summary>
    private sealed class Windows
    {
        private readonly ExpiringValue _value;
        private readonly bool _isExact;
        private readonly bool _forgetsIds;

        /// <summary>Clock skew, and the difference up to which replicas take two expiries for one.</summary>
        private readonly TimeSpan _slack;

        /// <summary>The changes that may have started a window: all but those that must have found an earlier change.</summary>
        private readonly List<ExpiringCall> _starts;

        public Windows(History history, ExpiringValue value, bool isExact)
        {
            (_value, _isExact, _forgetsIds, _starts) = (value, isExact, history.Plan.ForgetsSoon, [.. value.Changes]);
            _slack = history.ClocksAhead + history.ClocksBehind + (ExpiryClients.Ttl / 16);
            foreach (var (i, change) in value.Changes.Index())
                if (Enumerable.Range(0, i).Any(earlier => MustShow(earlier, change, change.Ended))) _starts.Remove(change);
        }

        public bool MustShow(int i, ExpiringCall read, TimeSpan until)
        {
            var change = _value.Changes[i];
            return _isExact && (change == read || change.Done <= read.Started) && !(_value.Removals.GetValueOrDefault(i)?.Started <= until)
                && StartsOf(change).All(start => LatestEnd(start) < change.Started || start.Started + ExpiryClients.Ttl - _slack > until);
        }

        /// <summary>How often a read may show a change.</summary>
        public int MayShow(int i, ExpiringCall read)
        {
            var (change, removal) = (_value.Changes[i], _value.Removals.GetValueOrDefault(i));
            var isRemoved = _isExact && removal?.Done <= read.Started && change.Done <= removal.Started
                && StartsOf(change)
                    .All(start => LatestEnd(start) < change.Started || start.Started + ExpiryClients.Ttl - _slack > removal.Done);
            if (isRemoved || change.Started > read.Done || StartsOf(change).All(start => LatestEnd(start) < read.Started)) return 0;
            // As for counters without expiry, deduplication ends when ids are forgotten.
            return _forgetsIds && !_value.IsSet && (!_isExact || change.Done is null) ? 3 : 1;
        }

        private IEnumerable<ExpiringCall> StartsOf(ExpiringCall change) => _starts.Where(start => start.Started <= change.Ended);

        private TimeSpan LatestEnd(ExpiringCall start) => start.Ended + ExpiryClients.Ttl + _slack;
    }
}
