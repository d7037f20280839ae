using System.Text;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Listing;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>Merges that an application gives its nodes.</summary>
public sealed class ValueMergeTests
{
    private static readonly byte[][] Samples = [.. new[] { "a", "b", "a,b", "b,c", "" }.Select(Encoding.UTF8.GetBytes)];

    [Fact]
    public void The_check_finds_nothing_wrong_with_a_union_and_what_is_wrong_with_others()
    {
        Assert.Empty(ValueMergeCheck.Run(new Union(), Samples));
        Assert.StartsWith(
            "It is not commutative", ValueMergeCheck.Run(new Faulty(static (left, _) => left.ToArray()), Samples)[0],
            StringComparison.Ordinal);
        Assert.Contains(
            ValueMergeCheck.Run(new Faulty(Sum), Samples),
            static fault => fault.StartsWith("It is not idempotent", StringComparison.Ordinal));
        Assert.StartsWith(
            "It throws", ValueMergeCheck.Run(new Faulty(static (_, _) => throw new FormatException("odd")), Samples)[0],
            StringComparison.Ordinal);
        var calls = 0;
        Assert.Contains(
            ValueMergeCheck.Run(new Faulty((_, _) => [(byte)calls++]), Samples),
            static fault => fault.StartsWith("It is not deterministic", StringComparison.Ordinal));
        Assert.Throws<ArgumentException>(() => ValueMergeCheck.Run(new Union(), [Samples[0]]));
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task Concurrent_values_become_one_and_those_whose_merge_throws_or_that_have_none_stay_siblings()
    {
        await using var kv = await KvTestCluster.StartAsync(3, static options => options with
        {
            Merges = [new Union(), new Faulty(static (_, _) => throw new FormatException("odd"))],
            Coordination = options.Coordination with { MaxValueBytes = 30 },
        });
        var properties = new BucketProperties(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Merge, Consistency.Eventual);
        Assert.Null((await kv.Coordinator.PutBucketAsync("b", properties, CancellationToken.None)).Error);

        await PutAsync("union", Union.Type, ["milk", "bread", "eggs"]);
        Assert.Equal(["bread,eggs,milk"], await kv.ValuesAsync(new ObjectKey("b", "union")));
        var page = await kv.Grains.GetGrain<IListingGrain>(0).ListValuesAsync(new KeyListRequest("b"), CancellationToken.None);
        Assert.Equal("bread,eggs,milk", Encoding.UTF8.GetString(page.Keys.Single().Versions.Single().Value.AsSpan()));

        // Who has read the value replaces it: what it left out is gone.
        var context = (await kv.GetAsync(new ObjectKey("b", "union"))).Context;
        await PutAsync("union", Union.Type, ["eggs"], context);
        Assert.Equal(["eggs"], await kv.ValuesAsync(new ObjectKey("b", "union")));

        // Together they would be larger than a value may be.
        var (large, other) = (new string('a', 20), new string('b', 20));
        await PutAsync("large", Union.Type, [large, other]);
        Assert.Equal([large, other], await kv.ValuesAsync(new ObjectKey("b", "large")));

        await PutAsync("faulty", Faulty.Type, ["1", "2"]);
        await PutAsync("none", "text/plain", ["1", "2"]);
        Assert.Equal(["1", "2"], await kv.ValuesAsync(new ObjectKey("b", "faulty")));
        Assert.Equal(["1", "2"], await kv.ValuesAsync(new ObjectKey("b", "none")));

        async Task PutAsync(string key, string type, string[] values, string? seen = null)
        {
            foreach (var value in values)
            {
                var put = new PutRequest(new ObjectKey("b", key), [.. Encoding.UTF8.GetBytes(value)], type, seen, null, null, null);
                Assert.Null((await kv.Coordinator.PutAsync(put, CancellationToken.None)).Error);
            }
        }
    }

    private static byte[] Sum(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right)
    {
        var sum = left.ToArray().Concat(right.ToArray()).Sum(static each => each);
        return BitConverter.GetBytes(sum).Where(static each => each > 0).ToArray();
    }

    internal sealed class Union : IValueMerge
    {
        public const string Type = "application/x-union";

        public string MediaType => Type;

        public byte[] Merge(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) => Encoding.UTF8.GetBytes(string.Join(
            ',',
            $"{Encoding.UTF8.GetString(left.Span)},{Encoding.UTF8.GetString(right.Span)}"
                .Split(',', StringSplitOptions.RemoveEmptyEntries).Distinct().Order(StringComparer.Ordinal)));
    }

    private sealed class Faulty(Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>, byte[]> merge) : IValueMerge
    {
        public const string Type = "application/x-faulty";

        public string MediaType => Type;

        public byte[] Merge(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) => merge(left, right);
    }
}
