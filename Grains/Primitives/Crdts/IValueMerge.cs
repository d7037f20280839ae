using System.Text;

namespace OrleansKv.DataTypes;

/// <summary>
/// Merges values of one media type that were written without knowledge of each other, in buckets whose conflict policy is "merge". All
/// nodes must have the same. It must not depend on the order of values, on their grouping, on how often one is merged, nor on anything else
/// but the two values: <see cref="ValueMergeCheck"/> tells whether it does.
/// </summary>
public interface IValueMerge
{
    /// <summary>The media type of the values, such as <c>application/vnd.example.cart+json</c>. Its parameters are not looked at.</summary>
    string MediaType { get; }

    /// <summary>Merges two values. When it throws, both are kept as siblings. Called on several threads.</summary>
    /// <remarks>It must be quick: the writes of other keys wait meanwhile.</remarks>
    byte[] Merge(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right);
}

/// <summary>Checks a merge of one's own, in a test.</summary>
public static class ValueMergeCheck
{
    private const int Rounds = 1_000;
    private const int LongestText = 200;

    /// <summary>
    /// Merges samples, and what comes of them, in all orders of up to three, and at random. Returns what is wrong, one sentence each;
    /// nothing when the merge can be used.
    /// </summary>
    /// <param name="merge">The merge.</param>
    /// <param name="samples">Values as an application writes them, two at least that differ: the more alike they are, the more the check
    /// finds.</param>
    /// <param name="seed">Decides what is merged at random.</param>
    /// <exception cref="ArgumentException">There are fewer than two samples.</exception>
    public static ImmutableArray<string> Run(IValueMerge merge, IEnumerable<byte[]> samples, int seed = 1)
    {
        var values = samples.ToList();
        if (values.Count < 2) throw new ArgumentException("Two samples at least are needed.", nameof(samples));
        var (random, found) = (new Random(seed), new SortedSet<string>(StringComparer.Ordinal));
        for (var round = 0; round < Rounds && found.Count == 0; round++)
        {
            var (a, b, c) = (Any(), Any(), Any());
            try
            {
                var merged = merge.Merge(a, b);
                Expect(merged, merge.Merge(a, b), "It is not deterministic: the same two values were merged twice", a, b);
                Expect(merged, merge.Merge(b, a), "It is not commutative: the order of two values matters", a, b);
                Expect(merged, merge.Merge(merged, b), "It is not idempotent: a value that is merged again changes the result", a, b);
                var (left, right) = (merge.Merge(merged, c), merge.Merge(a, merge.Merge(b, c)));
                Expect(left, right, "It is not associative: of three values it matters which two are merged first", a, b, c);
                values.Add(merged);
            }
            catch (Exception exception)
            {
                found.Add($"It throws {exception.GetType().Name}: {exception.Message} The values: {Text(a)}; {Text(b)}; {Text(c)}.");
            }
        }

        return [.. found];

        byte[] Any() => values[random.Next(values.Count)];

        void Expect(byte[] one, byte[] other, string fault, params byte[][] of)
        {
            if (one.AsSpan().SequenceEqual(other)) return;
            found.Add($"{fault}. The values: {string.Join("; ", of.Select(Text))}. The results: {Text(one)}; {Text(other)}.");
        }
    }

    private static string Text(byte[] value)
    {
        var text = Encoding.UTF8.GetString(value);
        var shown = text.Contains('\uFFFD') || text.Any(char.IsControl) ? Convert.ToHexString(value) : text;
        return shown.Length <= LongestText ? shown : shown[..LongestText] + "...";
    }
}
