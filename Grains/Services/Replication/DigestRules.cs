using System.Buffers.Text;
using System.Globalization;
using System.Numerics;
using System.Text;
using OrleansKv.Replication;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Replication;

/// <summary>How two clusters tell whether they hold the same. Pure. The hashes are part of the protocol.</summary>
internal static class DigestRules
{
    /// <summary>A value that expires within this time counts as gone, because the other cluster may have removed it already.</summary>
    public static readonly TimeSpan ExpiryMargin = TimeSpan.FromSeconds(15);

    /// <summary>Tombstones, expired values and contexts do not count: each cluster forgets them in its own time.</summary>
    public static ValueDigest DigestOf(KeyVersions record, bool isLinearizable, DateTimeOffset at)
    {
        var (key, set) = record;
        if (set.Siblings.IsEmpty) return new(key.Key);
        var value = CellNames.IsBucket(key.Bucket) ? HashOfCell(key.Key, set, at) : HashOf(set.Live(at));
        var version = isLinearizable ? set.Siblings[0].Dot.Counter : HashOf(set.Siblings);
        return new(key.Key, value, (long)version, set.Siblings.Max(static each => each.Written.Value));
    }

    public static ulong SumOf(IEnumerable<ValueDigest> keys) => keys.Where(static each => each.Value != 0)
        .Aggregate(0UL, static (sum, each) => sum + KeyHash.Mix(KeyHash.Of("", each.Key) ^ each.Value));

    /// <summary>The keys of both pages, as far as the target's reaches.</summary>
    public static IEnumerable<KeyPair> Pair(DigestPage source, DigestPage target)
    {
        var others = target.Keys.DistinctBy(static each => each.Key).ToDictionary(static each => each.Key);
        foreach (var own in source.Keys.Where(each => IsUpTo(each.Key, target.UpTo)))
            yield return new(own, others.Remove(own.Key, out var other) ? other : new(own.Key));
        foreach (var other in others.Values) yield return new(new(other.Key), other);
    }

    public static bool IsUpTo(string key, string? end) => end is null || string.CompareOrdinal(key, end) <= 0;

    private static ulong HashOf(ImmutableArray<VersionedValue> versions) => versions.Aggregate(0UL, static (sum, each) => sum
        + KeyHash.Mix(KeyHash.Mix(KeyHash.Of(each.Dot.Actor.Node, "") + each.Dot.Actor.Epoch + each.Dot.Counter) + each.Content.Checksum));

    /// <summary>By what it shows, because each cluster sums up a cell's history in versions of its own.</summary>
    private static ulong HashOfCell(string name, VersionSet set, DateTimeOffset at)
    {
        try
        {
            var (bytes, lifetime) = Cells.Shown(name, set, first: null, at.ToUnixTimeMilliseconds());
            return bytes.IsEmpty ? 0 : KeyHash.Mix((ulong)(lifetime.ExpiresAt ?? 1)) + Crc32C.Append(uint.MaxValue, bytes.Span);
        }
        catch (InvalidDataException)
        {
            // Readers get an error, so it differs from every sound cell.
            return ulong.MaxValue;
        }
    }
}

/// <summary>A key in both clusters.</summary>
internal readonly record struct KeyPair(ValueDigest Source, ValueDigest Target)
{
    public string Key => Source.Key;

    public bool Differs => Source.Value != Target.Value;
}

/// <summary>
/// Where a comparison goes on. It cuts the ring into equal slices, and takes the keys of each by name. Numbers of key ranges are powers of
/// two, so in any cluster a slice is a few whole ranges, or a part of one.
/// </summary>
internal sealed record SlicePlace(int Slices, int Slice, string? After)
{
    private const int MaxRangesPerSlice = 16;

    public static SlicePlace Start(int keyRanges) => new(Math.Max(1, keyRanges / MaxRangesPerSlice), 0, null);

    /// <summary>Null if the text is none.</summary>
    public static SlicePlace? Read(string text) => text.Split('.') is [var all, var one, var name] && Base64Url.IsValid(name)
        && int.TryParse(all, CultureInfo.InvariantCulture, out var slices) && int.TryParse(one, CultureInfo.InvariantCulture, out var slice)
        ? new(slices, slice, name.Length == 0 ? null : Encoding.UTF8.GetString(Base64Url.DecodeFromChars(name)))
        : null;

    public string Write() => $"{Slices}.{Slice}.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(After ?? ""))}";

    public bool Fits(int keyRanges) => BitOperations.IsPow2(Slices) && Slices <= KeySpace.MaxKeyRanges
        && keyRanges / Slices <= MaxRangesPerSlice && Slice >= 0 && Slice < Slices;

    public IEnumerable<int> RangesAmong(int keyRanges) =>
        Enumerable.Range((int)((long)Slice * keyRanges / Slices), Math.Max(1, keyRanges / Slices));

    /// <summary>The place after a page; null at the end.</summary>
    public SlicePlace? Past(DigestPage page) =>
        page.UpTo is not null ? this with { After = page.UpTo } : Slice + 1 < Slices ? new(Slices, Slice + 1, null) : null;
}
