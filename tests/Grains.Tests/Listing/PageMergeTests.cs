using OrleansKv.Coordination.Walks;

namespace OrleansKv.Listing;

/// <summary>Seeded properties of the merge, against replicas that each hold a random part of the keys in random versions.</summary>
public sealed class PageMergeTests
{
    private const int Seeds = 500;

    private static readonly string[] Names = ["a", "a\0", "aa", "b", "B", "z", "é", "\uFFFD", "😀", "0", "10", "9"];

    private static readonly PageMerge<Copy> Merge =
        new(static copy => copy.Name, static (a, b) => a.Version == b.Version, static (a, b) => a.Version > b.Version);

    [Fact]
    public void Pages_that_follow_the_bound_have_each_key_once_with_the_copies_of_all_replicas()
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var replicas = Enumerable.Range(0, random.Next(1, 6)).Select(_ => (IsHome: random.Next(3) > 0, Keys: KeysOf(random))).ToList();
            var expected = replicas.SelectMany(static replica => replica.Keys, static (replica, copy) => (replica.IsHome, Copy: copy))
                .GroupBy(static held => held.Copy.Name).OrderBy(static copies => copies.Key, StringComparer.Ordinal)
                .Select(static copies => new MergedKey<Copy>(
                    copies.MaxBy(static held => held.Copy.Version).Copy, copies.DistinctBy(static held => held.Copy.Version).Count() == 1,
                    copies.Count(), copies.Count(static held => held.IsHome)));

            var (merged, after) = (new List<MergedKey<Copy>>(), (string?)null);
            do
            {
                var (keys, bound) = Merge.Of(replicas.ConvertAll(each => PageOf(each.Keys, after, random.Next(1, 6), each.IsHome)));
                Assert.True(bound is null || string.CompareOrdinal(bound, after) > 0, $"Seed {seed} makes no progress.");
                merged.AddRange(keys.Values.OrderBy(static key => key.Copy.Name, StringComparer.Ordinal));
                after = bound;
            }
            while (after is not null);
            Assert.True(expected.SequenceEqual(merged), $"Seed {seed} merges other keys than the replicas hold.");
        }
    }

    private static List<Copy> KeysOf(Random random) =>
        [.. Names.Order(StringComparer.Ordinal).Where(_ => random.Next(3) > 0).Select(name => new Copy(name, random.Next(2)))];

    private static SortedPage<Copy> PageOf(List<Copy> keys, string? after, int max, bool isHome)
    {
        var rest = keys.FindAll(copy => string.CompareOrdinal(copy.Name, after) > 0);
        return new([.. rest.Take(max)], rest.Count <= max, isHome);
    }

    private readonly record struct Copy(string Name, int Version);
}
