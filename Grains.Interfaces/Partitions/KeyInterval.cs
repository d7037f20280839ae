using System.Text;

namespace OrleansKv.Partitions;

/// <summary>The order of keys in a partition: that of their UTF-8 bytes. Ordinal order differs from it for surrogate pairs.</summary>
internal sealed class Utf8Order : IComparer<string>
{
    public static Utf8Order Ascending { get; } = new();

    public static IComparer<string> Descending { get; } = Comparer<string>.Create(static (left, right) => Of(right, left));

    /// <summary>Whether a text has no character for which the two orders differ. Then they agree on it and any other text.</summary>
    public static bool IsOrdinal(ReadOnlySpan<char> text) => !text.ContainsAnyInRange('\uD800', '\uFFFF');

    public static int Of(ReadOnlySpan<char> left, ReadOnlySpan<char> right)
    {
        var same = left.CommonPrefixLength(right);
        return same == left.Length || same == right.Length ? left.Length - right.Length : RankOf(left[same]) - RankOf(right[same]);

        static int RankOf(char unit) => char.IsSurrogate(unit) ? unit + char.MaxValue : unit;
    }

    public static string Min(string left, string right) => Of(left, right) <= 0 ? left : right;

    public static string Max(string left, string right) => Of(left, right) >= 0 ? left : right;

    /// <summary>The first text behind all that begin with a prefix. The prefix must have a character below the highest.</summary>
    public static string EndOf(string prefix)
    {
        Rune.DecodeLastFromUtf16(prefix, out var last, out var units);
        var next = last.Value == 0xD7FF ? 0xE000 : last.Value + 1;
        return Rune.IsValid(next) ? prefix[..^units] + new Rune(next) : EndOf(prefix[..^units]);
    }

    public int Compare(string? x, string? y) => Of(x, y);
}

/// <summary>The keys from one on and before another, in <see cref="Utf8Order"/>, and the direction in which they are read.</summary>
[GenerateSerializer, Immutable, Alias("kv.KeyInterval")]
internal sealed record KeyInterval([property: Id(0)] string From, [property: Id(1)] string To, [property: Id(2)] bool IsReverse = false)
{
    public static KeyInterval Of(string prefix) => new(prefix, Utf8Order.EndOf(prefix));

    public IComparer<string> Order() => IsReverse ? Utf8Order.Descending : Utf8Order.Ascending;

    public bool Contains(string key) => Utf8Order.Of(key, From) >= 0 && Utf8Order.Of(key, To) < 0;

    /// <summary>Its part within other bounds. A null bound limits nothing.</summary>
    public KeyInterval Within(string? from, string? to) =>
        this with { From = Utf8Order.Max(From, from ?? From), To = Utf8Order.Min(To, to ?? To) };

    /// <summary>What is left to read after a key.</summary>
    public KeyInterval After(string? key) => key is null ? this : IsReverse ? Within(null, key) : Within(key + '\0', null);

    /// <summary>What has been read with a key. Null stands for the end.</summary>
    public KeyInterval UpTo(string? key) => key is null ? this : IsReverse ? Within(key, null) : Within(null, key + '\0');
}
