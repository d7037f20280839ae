using System.Diagnostics;
using OrleansKv.Changes;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Changes;

/// <summary>
/// Wakes the waiting readers of a node. One long poll for each bucket and peer serves them all, and a reader wakes only for its prefix.
/// Used in the turns of the journal grain.
/// </summary>
internal sealed class Watchers(TimeProvider time, CurrentRing currentRing, IGrainFactory grains, JournalCalls calls, NodeJournals journals)
{
    private static readonly TimeSpan LongPoll = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(250);

    /// <summary>Polls that wake nobody are spaced up to this far, so that a busy bucket's names come in few messages.</summary>
    private const int MaxPauseMilliseconds = 25;

    private readonly Dictionary<string, Watched> _buckets = new(StringComparer.Ordinal);

    /// <summary>To be called before the reader looks at the journals, so that no entry falls between the look and the wait.</summary>
    public Watcher Add(WrittenBucket bucket, string prefix)
    {
        var isNew = !_buckets.TryGetValue(bucket.Bucket, out var watched);
        watched ??= _buckets[bucket.Bucket] = new Watched();
        (watched.Bucket, watched.UsedAt) = (bucket, time.GetTimestamp());
        if (!watched.ByLength.TryGetValue(prefix.Length, out var prefixes)) watched.ByLength[prefix.Length] = prefixes = [];
        if (!prefixes.TryGetValue(prefix, out var watcher)) prefixes[prefix] = watcher = new Watcher(watched, prefix);
        watcher.Users++;
        if (isNew) _ = WatchAsync(watched);
        return watcher;
    }

    private async Task WatchAsync(Watched watched)
    {
        // The polls outlive the request that began them, and are no part of its trace.
        Activity.Current = null;
        var (polls, ring) = (new Dictionary<string, Task>(), currentRing.Snapshot);
        while (!journals.Stopping.IsCompleted && (watched.ByLength.Count > 0 || time.GetElapsedTime(watched.UsedAt) < LongPoll))
        {
            // A node that has left must be read to its end while it still runs.
            if (ring != currentRing.Snapshot && !ring.Nodes.SequenceEqual(currentRing.Snapshot.Nodes)) watched.WakeAll();
            ring = currentRing.Snapshot;
            foreach (var node in ring.Nodes.Where(node => polls.GetValueOrDefault(node)?.IsCompleted != false))
                polls[node] = PollAsync(watched, node);
            await Task.Delay(Retry, time);
        }
        _buckets.Remove(watched.Bucket.Bucket);
        watched.IsOver = true;
    }

    private async Task PollAsync(Watched watched, string node)
    {
        for (var idle = 0; !watched.IsOver && calls.IsUp(node) && currentRing.Snapshot.Contains(node);)
        {
            JournalPosition? after = watched.Positions.TryGetValue(node, out var known) ? known : null;
            var request = new JournalRequest(watched.Bucket, after, "", int.MaxValue, LongPoll);
            var reply = await calls.TryAsync(node, () => grains.GetGrain<IJournalGrain>(node).ReadAsync(request), LongPoll);
            if (reply?.Status == JournalStatus.Off) watched.WakeAll();
            if (reply?.Entries is not { } packed) break;
            var entries = JournalEntry.Unpack(packed.Value.AsSpan(), reply.From.Number);
            if (reply.From != after || reply.Status == JournalStatus.Gap) watched.WakeAll();
            idle = entries.Count == 0 || watched.Wake(entries) ? 0 : Math.Min(idle + 1, MaxPauseMilliseconds);
            watched.Positions = watched.Positions.SetItem(node, reply.From with { Number = reply.UpTo });
            if (reply.IsEnd) await Task.Delay(TimeSpan.FromMilliseconds(Math.Max(0, idle - 1)), time);
        }

        // The readers find out whether this node is cut off.
        if (watched.Positions.ContainsKey(node)) watched.WakeAll();
        watched.Positions = watched.Positions.Remove(node);
    }

    /// <summary>The readers that wait for one prefix.</summary>
    internal sealed class Watcher(Watched watched, string prefix) : IDisposable
    {
        private readonly TaskCompletionSource _woken = new();
        private ImmutableDictionary<string, JournalPosition>? _quietUpTo;

        public int Users { get; set; }

        public Task Woken => _woken.Task;

        /// <summary>Whether a node is polled that the reader has not heard. Entries may wait there for which no wake-up comes.</summary>
        public bool HasMissed(FeedPage page) => watched.Positions.Keys.Except(page.Ended).Any();

        /// <summary>An empty page, if the polls know of nothing after the cursor. Whatever they have yet to see wakes the reader.</summary>
        public FeedPage? FindIdle(FeedCursor cursor, long ringVersion) =>
            cursor is { Rewind: null, Gone: 0 } && cursor.RingVersion == ringVersion && cursor.Nodes.Count == watched.Positions.Count
            && watched.Positions.All(polled => cursor.Of(polled.Key) is { HasGap: false, Position: var (run, number) }
                && run == polled.Value.Run && number >= polled.Value.Number)
                ? new FeedPage(cursor, [], More: false) { Ended = [.. watched.Positions.Keys] }
                : null;

        /// <summary>Moves the page's cursor past the entries that have come since without the prefix.</summary>
        public FeedCursor Skip(FeedPage page)
        {
            var cursor = page.Next!;
            foreach (var node in page.Ended)
            {
                var (own, polled) = (cursor.Of(node), (_quietUpTo ?? watched.Positions).GetValueOrDefault(node));
                if (polled.Run == own.Position.Run && polled.Number > own.Position.Number)
                    cursor = cursor.With(node, own with { Position = polled });
            }
            return cursor;
        }

        public void Wake()
        {
            if (!_woken.TrySetResult()) return;
            _quietUpTo = watched.Positions;
            watched.ByLength[prefix.Length].Remove(prefix);
            if (watched.ByLength[prefix.Length].Count == 0) watched.ByLength.Remove(prefix.Length);
        }

        public void Dispose()
        {
            if (--Users == 0) Wake();
        }
    }

    internal sealed class Watched
    {
        public WrittenBucket Bucket { get; set; } = null!;

        public long UsedAt { get; set; }

        public bool IsOver { get; set; }

        /// <summary>How far each node's poll has come.</summary>
        public ImmutableDictionary<string, JournalPosition> Positions { get; set; } = ImmutableDictionary<string, JournalPosition>.Empty;

        /// <summary>By the length of the prefix, so that an entry costs a look-up for each length and not for each reader.</summary>
        public Dictionary<int, Dictionary<string, Watcher>> ByLength { get; } = [];

        public void WakeAll() =>
            ByLength.Values.SelectMany(static prefixes => prefixes.Values).ToList().ForEach(static each => each.Wake());

        public bool Wake(List<JournalEntry> entries)
        {
            var hasWoken = false;
            foreach (var (length, prefixes) in ByLength)
            {
                var byPrefix = prefixes.GetAlternateLookup<ReadOnlySpan<char>>();
                foreach (var entry in entries)
                {
                    if (entry.Key.Length < length || !byPrefix.TryGetValue(entry.Key.AsSpan(0, length), out var watcher)) continue;
                    watcher.Wake();
                    hasWoken = true;
                }
            }
            return hasWoken;
        }
    }
}
