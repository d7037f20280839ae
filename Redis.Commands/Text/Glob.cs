namespace OrleansKv.Redis.Commands.Text;

/// <summary>Redis' patterns: <c>*</c>, <c>?</c>, <c>[a-z]</c>, <c>[^a]</c> and <c>\</c>.</summary>
internal static class Glob
{
    /// <summary>As in Redis, only the empty pattern matches the empty text. KEYS and SCAN treat a lone <c>*</c> as no pattern.</summary>
    public static bool Matches(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text)
    {
        var steps = long.MaxValue;
        return Matches(pattern, text, ref steps);
    }

    /// <summary>Counts <paramref name="steps"/> down, by the product of the lengths at worst, and gives up below zero.</summary>
    public static bool Matches(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text, ref long steps)
    {
        if (text.IsEmpty) return pattern.IsEmpty;
        int at = 0, read = 0, afterStar = -1, starEnd = 0;
        while (--steps >= 0)
        {
            if (at < pattern.Length && pattern[at] == '*')
            {
                (afterStar, starEnd) = (++at, read);
                if (at == pattern.Length) return true;
                continue;
            }
            if (read == text.Length) return at == pattern.Length;
            var start = at;
            var isMatch = at < pattern.Length && MatchesOne(pattern, ref at, text[read++]);
            steps -= at - start;
            if (isMatch) continue;
            if (afterStar < 0) return false;
            // Only the last star takes more: it can take whatever an earlier one could.
            (at, read) = (afterStar, ++starEnd);
        }
        return false;
    }

    private static bool MatchesOne(ReadOnlySpan<byte> pattern, ref int at, byte letter)
    {
        var first = pattern[at++];
        if (first == '\\' && at < pattern.Length) return pattern[at++] == letter;
        if (first != '[') return first == '?' || first == letter;
        var isNegated = pattern[at..] is [(byte)'^', ..];
        if (isNegated) at++;
        var isListed = false;
        while (at < pattern.Length && pattern[at] != ']')
        {
            var (one, other, length) = pattern[at..] switch
            {
                [(byte)'\\', var escaped, ..] => (escaped, escaped, 2),
                [var from, (byte)'-', var to, ..] => (from, to, 3),
                _ => (pattern[at], pattern[at], 1),
            };
            // Redis on x86-64 compares signed bytes.
            isListed |= (sbyte)letter >= Math.Min((sbyte)one, (sbyte)other) && (sbyte)letter <= Math.Max((sbyte)one, (sbyte)other);
            at += length;
        }
        if (at < pattern.Length) at++;
        return isListed != isNegated;
    }
}
