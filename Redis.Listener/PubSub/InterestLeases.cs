// A node publishes only to the nodes that have a subscriber. It learns that from each of them, under a lease. These invariants hold:
//
// 1. A message skips a node only while the publisher has a lease from it, which counts from before the publisher asked.
// 2. A node confirms a subscription to a new name only after each lease that it has given is revoked, or has run out.
// 3. A publisher drops an answer that was under way during a revocation.
//
// So a subscriber gets every message that is published after its confirmation, as far as the two nodes reach each other.

using System.Collections.Concurrent;
using System.Text;

namespace OrleansKv.Redis.Listener.PubSub;

/// <summary>The leases that this node holds as a publisher, and those that it has given.</summary>
internal sealed class InterestLeases(IBroadcast broadcast, TimeProvider time)
{
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(1);

    /// <summary>While a node's clients keep subscribing, few of them have to wait for a revocation.</summary>
    private static readonly TimeSpan PauseAfterRevocation = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<string, Held> _held = new(StringComparer.Ordinal);
    private readonly Dictionary<string, TimeSpan> _givenUntil = new(StringComparer.Ordinal);
    private Task _revoking = Task.CompletedTask;

    /// <summary>The first words of the two commands between nodes. The second word is the sender.</summary>
    public static byte[] AskWord { get; } = [.. "kv-interest"u8];

    public static byte[] RevokeWord { get; } = [.. "kv-subscribed"u8];

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>What a node is to be sent now. It asks the node in the background.</summary>
    public Interest Of(string node)
    {
        var (held, now) = (_held.GetOrAdd(node, static _ => new()), Now);
        long revocations;
        Interest known;
        lock (held.Lock)
        {
            known = now < held.Until ? held.Interest : Interest.All;
            if (now < held.AsksAt) return known;
            (held.AsksAt, revocations) = (now + (Lease / 2), held.Revocations);
        }

        _ = AskAsync(node, held, now, revocations);
        return known;
    }

    /// <summary>Notes a lease. Call it under the table's lock, with the read of the interest.</summary>
    public void Give(byte[] node) => _givenUntil[Encoding.UTF8.GetString(node)] = Now + Lease;

    /// <summary>Serves another node's revocation.</summary>
    public void Drop(byte[] node)
    {
        var held = _held.GetOrAdd(Encoding.UTF8.GetString(node), static _ => new());
        lock (held.Lock) (held.Revocations, held.Until, held.AsksAt) = (held.Revocations + 1, TimeSpan.Zero, Now + PauseAfterRevocation);
    }

    /// <summary>
    /// Call it under the table's lock, after a subscription. It completes when no publisher relies on an interest that lacks the names.
    /// Another connection may have added one of them a moment ago.
    /// </summary>
    public Task RevokeAsync(bool hasNewName)
    {
        if (!hasNewName || _givenUntil.Count == 0) return _revoking;
        KeyValuePair<string, TimeSpan>[] given = [.. _givenUntil.Where(each => each.Value > Now)];
        _givenUntil.Clear();
        // Not under the lock.
        var revoking = Task.Run(() => Task.WhenAll(given.Select(each => RevokeAsync(each.Key, each.Value))));
        return _revoking = Task.WhenAll(_revoking, revoking);
    }

    private async Task RevokeAsync(string node, TimeSpan until)
    {
        var sending = broadcast.SendAsync(node, [RevokeWord, Encoding.UTF8.GetBytes(broadcast.Node)]);
        var runningOut = Task.Delay(TimeSpan.FromTicks(Math.Max(0, (until - Now).Ticks)), time);
        if (await Task.WhenAny(sending, runningOut) != sending || (await sending).Counts.IsEmpty) await runningOut;
    }

    private async Task AskAsync(string node, Held held, TimeSpan askedAt, long revocations)
    {
        var answer = await broadcast.SendAsync(node, [AskWord, Encoding.UTF8.GetBytes(broadcast.Node)]);
        if (answer is not { Counts.IsEmpty: false, Names.Items: { } words }) return;
        var interest = Interest.Read(words);
        lock (held.Lock)
            if (held.Revocations == revocations && askedAt + Lease > held.Until) (held.Interest, held.Until) = (interest, askedAt + Lease);
    }

    private sealed class Held
    {
        public Lock Lock { get; } = new();

        public Interest Interest { get; set; } = Interest.All;

        public TimeSpan Until { get; set; }

        public TimeSpan AsksAt { get; set; }

        public long Revocations { get; set; }
    }
}
