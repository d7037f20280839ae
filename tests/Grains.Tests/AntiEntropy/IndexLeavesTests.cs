using System.Collections.Immutable;
using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Replicas;
using OrleansKv.Services.Indexes;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.AntiEntropy;

/// <summary>The leaves of the index, with <see cref="MerkleTree"/> as their model.</summary>
public sealed class IndexLeavesTests
{
    private static readonly ImmutableArray<int> AllLeaves = [.. Enumerable.Range(0, MerkleTree.Leaves)];

    [Fact]
    public void After_any_writes_and_changes_of_N_the_index_hashes_and_lists_like_the_model() =>
        Prop.ForAll(Gen.Choose(0, 1 << 30).ToArbitrary(), static seed => FollowsModel(new Random(seed))).QuickCheckThrowOnFailure();

    [Fact]
    public void The_root_is_that_of_earlier_releases()
    {
        var keys = NewRange();
        for (var i = 0; i < 2_000; i++) Set(keys, ("b", $"k{i}"), (uint)i);
        SetReplicas(keys, new("b", 3));
        Assert.Equal(0x1979_cb5e_8017_eff4UL, MerkleLevels.Of(keys, 2).Hash(0, 0));
    }

    [Fact]
    public void A_page_ends_early_among_many_keys_of_other_buckets()
    {
        var keys = NewRange(bufferBytes: 1 << 20);
        for (var i = 0; i < LeafListing.MaxPassed; i++) Set(keys, ("other", $"k{i}"), 2);
        Assert.Equal(MerkleTree.Leaves, new RangeScan(keys).ListLeaves(["b"], AllLeaves, 9).Leaves);
        Set(keys, ("other", "one more"), 2);
        Assert.Equal(MerkleTree.Leaves - 1, new RangeScan(keys).ListLeaves(["b"], AllLeaves, 9).Leaves);
    }

    private static void FollowsModel(Random random)
    {
        var (keys, model) = (NewRange(), new MerkleTree());
        for (var steps = random.Next(1_500); steps > 0; steps--)
        {
            var (key, digest) = (new ObjectKey($"b{random.Next(3)}", $"k{random.Next(400)}"), (uint)random.Next(5));
            Set(keys, key, digest == 0 ? null : digest);
            if (digest == 0) model.Remove(key);
            else model.Set(key, digest);
            if (random.Next(100) > 0) continue;
            var replicas = KeyValuePair.Create(key.Bucket, random.Next(1, 8));
            model.SetReplicas([replicas]);
            SetReplicas(keys, replicas);
        }

        for (var sharedBy = 1; sharedBy <= 7; sharedBy++)
        {
            Assert.Equal(model.Hash(sharedBy, 0, 0), MerkleLevels.Of(keys, sharedBy).Hash(0, 0));
            var (leaves, maxKeys) = (AllLeaves[random.Next(MerkleTree.Leaves)..].RemoveAll(_ => random.Next(4) == 0), 1 << random.Next(10));
            var expected = model.List(sharedBy, leaves, maxKeys);
            var page = new RangeScan(keys).ListLeaves([.. model.Buckets.Where(name => keys.ReplicasOf(name) >= sharedBy)], leaves, maxKeys);
            Assert.Equal(expected.Leaves, page.Leaves);
            Assert.Equal(expected.Keys.OrderBy(static key => key.Key), page.Keys);
        }
    }

    private static RangeKeys NewRange(int bufferBytes = 16 << 10) => new KeyIndex(new MemoryIndex(), bufferBytes)[0];

    private static void Set(RangeKeys keys, ObjectKey key, uint? digest) =>
        keys.Index.Change(() => keys.Set(key, digest is { } held ? ListedIndex.EntryOf(key, null, held, length: 1) : null));

    private static void SetReplicas(RangeKeys keys, KeyValuePair<string, int> replicas) =>
        Assert.True(keys.SetReplicasAsync([replicas]).AsTask().IsCompletedSuccessfully);
}
