using System.Globalization;

namespace OrleansKv.Partitions;

/// <summary>
/// The names in a partitioned bucket. A key's partition is its part before the first separator, or all of it. An entry's key is the
/// partition, the separator and its number. A partition's head is stored under a key that clients cannot use.
/// </summary>
internal static class PartitionNames
{
    /// <summary>Begins the key of each head. No bucket takes a client's key that begins so.</summary>
    public const string HeadMark = "\0\uFFFFhead\0";

    /// <summary>Begins the key of each page of a large Redis collection. No partition's name begins with the mark of heads.</summary>
    public const string PageMark = HeadMark + HeadMark;

    /// <summary>The mark is followed by the length of the collection's key, that key, and the page's id, in so many digits.</summary>
    public const int OwnerLengthDigits = 3, PageIdLength = 32;

    public const int MaxSeparatorLength = 8;

    /// <summary>Leaves room for the longest separator and a number within the limit of a key.</summary>
    public const int MaxPartitionBytes = 990;

    /// <summary>Keys with higher numbers are not entries. So keys that end in ticks or nanoseconds do not move the numbers.</summary>
    public const long MaxNumber = 999_999_999_999_999;

    public const int Digits = 20;

    /// <summary>True for heads and pages, which clients neither see nor name.</summary>
    public static bool IsHidden(ReadOnlySpan<char> key) => key.StartsWith(HeadMark, StringComparison.Ordinal);

    public static bool IsHead(ReadOnlySpan<char> key) => IsHidden(key) && !IsPage(key);

    public static bool IsPage(ReadOnlySpan<char> key) =>
        key.Length >= PageMark.Length + OwnerLengthDigits + PageIdLength && key.StartsWith(PageMark, StringComparison.Ordinal);

    /// <summary>The key whose collection a page belongs to; any other key itself.</summary>
    public static ReadOnlySpan<char> OwnerOf(ReadOnlySpan<char> key) =>
        IsPage(key) ? key[(PageMark.Length + OwnerLengthDigits)..^PageIdLength] : key;

    public static string HeadOf(string partition, string separator) => HeadMark + partition + separator;

    /// <summary>What the keys of a head's partition begin with.</summary>
    public static string PrefixOfHead(string head) => head[HeadMark.Length..];

    /// <summary>True for all keys of a head's partition, and for few others. The bare mark stands for all heads.</summary>
    public static bool MayBelongTo(string key, string head) =>
        head.AsSpan(HeadMark.Length) is var prefix && prefix.CommonPrefixLength(key) == Math.Min(prefix.Length, key.Length);

    /// <summary>What decides where a key lies on the ring. Without a separator, that is the whole key.</summary>
    public static ReadOnlySpan<char> PartitionOf(ReadOnlySpan<char> key, string? separator)
    {
        key = OwnerOf(key);
        if (separator is null) return key;
        // A partition may end in a part of the separator. So a head's is not cut at the first one.
        if (IsHead(key)) return key[HeadMark.Length..Math.Max(HeadMark.Length, key.Length - separator.Length)];
        return key.IndexOf(separator, StringComparison.Ordinal) is >= 0 and var end ? key[..end] : key;
    }

    public static string EntryOf(string prefix, long number) => prefix + number.ToString("D20", CultureInfo.InvariantCulture);

    /// <summary>The number of an entry's key; 0 for any other key.</summary>
    /// <param name="key">A key of the partition.</param>
    /// <param name="prefix">The partition and the separator.</param>
    public static long NumberOf(ReadOnlySpan<char> key, string prefix) =>
        key.Length == prefix.Length + Digits && !key[prefix.Length..].ContainsAnyExceptInRange('0', '9')
        && long.TryParse(key[prefix.Length..], NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= MaxNumber
            ? number
            : 0;
}
