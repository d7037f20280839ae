using System.Runtime.InteropServices;

namespace OrleansKv.Primitives.Versioning;

/// <summary>The write that has used an idempotency key.</summary>
/// <param name="Dot">The version that it made, which may have been replaced since.</param>
/// <param name="IsSame">False if it was another request.</param>
internal readonly record struct EarlierWrite(Dot Dot, bool IsSame);

/// <summary>
/// How a version set remembers its latest writes that had an idempotency key. A receipt names the key, the request and the version that it
/// made. It stays when that version is replaced, so a retry can be answered without a write.
/// </summary>
/// <remarks>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>Receipts are joined by union, and then cut to the latest <see cref="MaxCount"/> within <see cref="Window"/> of the context's
/// latest write. Both limits are constants and no clock is read, so replicas that have seen the same writes hold the same bytes.</item>
/// <item>A receipt's dot is in the set's context.</item>
/// <item>A receipt spreads only if its minter has stored the version, or begins a new epoch. So a context that has the dot without the
/// version proves that it was replaced.</item>
/// <item>Two replicas that cannot reach each other may each make a version of one request: twins. All replicas keep the same one, the
/// latest. So the receipt of the twin that stays is the last to be cut, and last-write-wins would choose it too.</item>
/// </list>
/// <para>They stay packed as they are stored: a read copies them and looks at none.</para>
/// </remarks>
internal static class WriteReceipts
{
    public const int MaxCount = 32;

    public const int BytesEach = 32;

    public static readonly TimeSpan Window = TimeSpan.FromMinutes(10);

    /// <summary>In a stored fingerprint: the version holds only this request's content, so a twin can take its place.</summary>
    private const uint HasTwins = 1;

    private static readonly long WindowTicks = (long)Window.TotalMilliseconds << HybridTimestamp.LogicalBits;

    public static bool IsWellFormed(ReadOnlySpan<byte> bytes) => bytes.Length % BytesEach == 0 && bytes.Length <= MaxCount * BytesEach;

    public static bool AreEqual(byte[]? left, byte[]? right) => left.AsSpan().SequenceEqual(right);

    /// <summary>For a set that leaves its cluster. The reader may be release 0.3.0, and retries do not follow it there.</summary>
    public static VersionSet WithoutReceipts(this VersionSet set) => set.Receipts is null ? set : set with { Receipts = null };

    /// <summary>The write that has used the id's key within the window; null if the set knows none.</summary>
    public static EarlierWrite? Find(VersionSet set, WriteId id, DateTimeOffset now)
    {
        EarlierWrite? found = null;
        var oldest = (now - Window).ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits;
        foreach (ref readonly var receipt in Read(set.Receipts))
        {
            if (receipt.Key != id.Key || receipt.At < oldest || DotOf(receipt, set.Context) is not { } dot) continue;
            var isSame = (receipt.Fingerprint | HasTwins) == (id.Fingerprint | HasTwins);
            // Of twins, the one that has stayed.
            if (found is not { IsSame: true } || (isSame && set.Find(dot) is not null)) found = new(dot, isSame);
        }

        return found;
    }

    /// <summary>The set with the receipt of the version that has just been made.</summary>
    /// <param name="set">The set after the write.</param>
    /// <param name="id">The write's id.</param>
    /// <param name="dot">Its version.</param>
    /// <param name="now">The replica's clock. A touch has an earlier timestamp.</param>
    /// <param name="conflict">The bucket's policy. Only siblings show twins, and a merged version holds other writes too.</param>
    public static VersionSet Add(VersionSet set, WriteId id, Dot dot, HybridTimestamp now, ConflictPolicy conflict)
    {
        var fingerprint = conflict == ConflictPolicy.Siblings ? id.Fingerprint | HasTwins : id.Fingerprint & ~HasTwins;
        var at = CausalContexts.Later(now, set.Context.LatestWrite).Value;
        var receipt = new Receipt(at, id.Key, dot.Counter, HashOf(dot.Actor), fingerprint);
        return set with { Receipts = Join(set.Receipts, MemoryMarshal.AsBytes([receipt]).ToArray(), set.Context) };
    }

    /// <summary>The receipts of both that a set with this context keeps; null for none.</summary>
    public static byte[]? Join(byte[]? left, byte[]? right, CausalContext context)
    {
        if (left is null && right is null) return null;
        ReadOnlySpan<Receipt> mine = Read(left), theirs = Read(right);
        Span<Receipt> latest = stackalloc Receipt[MaxCount];
        var (l, r, first) = (mine.Length - 1, theirs.Length - 1, MaxCount);
        while (first > 0 && (l >= 0 || r >= 0))
        {
            var order = l < 0 ? -1 : r < 0 ? 1 : mine[l].CompareTo(theirs[r]);
            var next = order >= 0 ? mine[l] : theirs[r];
            if (next.At < context.LatestWrite.Value - WindowTicks) break;
            latest[--first] = next;
            if (order >= 0) l--;
            if (order <= 0) r--;
        }

        var kept = MemoryMarshal.AsBytes(latest[first..]);
        return kept.IsEmpty ? null : kept.SequenceEqual(left) ? left : kept.SequenceEqual(right) ? right : kept.ToArray();
    }

    /// <summary>Whether a writer has seen a twin of a sibling. It has then seen that write.</summary>
    public static bool HasSeenTwin(VersionSet set, Dot sibling, CausalContext seen) =>
        TwinsOf(set.Receipts, set.Context, sibling) is { } twins && HasSeenAny(seen, twins);

    /// <summary>The siblings of a join, without those that have a later twin, or a twin that one side knows to be replaced.</summary>
    public static ImmutableArray<VersionedValue> WithoutTwins(
        ImmutableArray<VersionedValue> siblings, byte[]? receipts, CausalContext context, VersionSet left, VersionSet right)
    {
        var kept = siblings;
        foreach (var sibling in siblings)
        {
            if (TwinsOf(receipts, context, sibling.Dot) is not { } twins) continue;
            if (HasLater(twins, sibling) || HasReplaced(left, twins, sibling.Dot) || HasReplaced(right, twins, sibling.Dot))
                kept = kept.Remove(sibling);
        }

        // Only where a twin has itself replaced what had replaced the other.
        return kept.IsEmpty ? siblings : kept;
    }

    private static bool HasLater(List<Twin> twins, VersionedValue sibling) =>
        twins.Exists(twin => (twin.At, twin.Dot).CompareTo((sibling.Written.Value, sibling.Dot)) > 0);

    /// <summary>A side that has not seen the sibling cannot have withdrawn a twin in its favor.</summary>
    private static bool HasReplaced(VersionSet side, List<Twin> twins, Dot sibling) =>
        !side.Context.Contains(sibling) && HasSeenAny(side.Context, twins) && twins.TrueForAll(twin => side.Find(twin.Dot) is null);

    private static bool HasSeenAny(CausalContext seen, List<Twin> twins) => twins.Exists(twin => seen.Contains(twin.Dot));

    /// <summary>The other versions that were made of the same request; null for none.</summary>
    private static List<Twin>? TwinsOf(byte[]? bytes, CausalContext context, Dot dot)
    {
        List<Twin>? twins = null;
        var receipts = Read(bytes);
        foreach (ref readonly var own in receipts)
        {
            if (own.Counter != dot.Counter || (own.Fingerprint & HasTwins) == 0 || own.Actor != HashOf(dot.Actor)) continue;
            foreach (ref readonly var other in receipts)
            {
                if (other.Key == own.Key && other.Fingerprint == own.Fingerprint && other != own && DotOf(other, context) is { } twin)
                    (twins ??= []).Add(new Twin(other.At, twin));
            }
        }

        return twins;
    }

    /// <summary>Null if the context has been pruned of the actor.</summary>
    private static Dot? DotOf(Receipt receipt, CausalContext context)
    {
        foreach (var entry in context.Vector)
            if (entry.Counter >= receipt.Counter && HashOf(entry.Actor) == receipt.Actor) return new(entry.Actor, receipt.Counter);
        foreach (var dot in context.Dots)
            if (dot.Counter == receipt.Counter && HashOf(dot.Actor) == receipt.Actor) return dot;
        return null;
    }

    private static uint HashOf(Actor actor) => (uint)KeyHash.Mix(KeyHash.Of(actor.Node, "") + actor.Epoch);

    private static ReadOnlySpan<Receipt> Read(byte[]? bytes) => MemoryMarshal.Cast<byte, Receipt>(bytes.AsSpan());

    private readonly record struct Twin(long At, Dot Dot);

    /// <summary>The stored form, little-endian. The actor is a hash of one in the context.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Receipt(long At, ulong Key, ulong Counter, uint Actor, uint Fingerprint)
    {
        public int CompareTo(Receipt other) =>
            (At, Key, Counter, Actor, Fingerprint).CompareTo((other.At, other.Key, other.Counter, other.Actor, other.Fingerprint));
    }
}
