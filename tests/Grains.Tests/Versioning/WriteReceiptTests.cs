using OrleansKv.AntiEntropy;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;

namespace OrleansKv.Versioning;

public sealed class WriteReceiptTests
{
    private readonly TestReplica _a = new("a"), _b = new("b"), _c = new("c");

    [Fact]
    public void A_hot_key_keeps_only_its_latest_receipts()
    {
        var hot = new TestReplica("a", ConflictPolicy.LastWriteWins);
        for (var key = 1UL; key <= 5_000; key++) hot.Put("v", key);
        Assert.InRange(BytesOf(hot.Set).Length, 1_024, 1_124);
        Assert.True(Knows(hot, "v", 5_000 - 31));
        Assert.False(Knows(hot, "v", 5_000 - 32));
    }

    [Fact]
    public void A_receipt_counts_for_the_window_and_goes_with_the_next_write_after_it()
    {
        var context = _a.Put("v", key: 1);
        _a.Time.Now += WriteReceipts.Window - TimeSpan.FromSeconds(1);
        context = _a.Put("w", context);
        Assert.True(Knows(_a, "v", 1));
        _a.Time.Now += TimeSpan.FromSeconds(2);
        Assert.False(Knows(_a, "v", 1));
        _a.Put("x", context);
        Assert.Null(_a.Set.Receipts);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(0, 1)]
    [InlineData(0, 0)]
    public void Twins_become_one_version_that_either_context_replaces(int aheadA, int aheadB)
    {
        _a.Time.Now += TimeSpan.FromSeconds(aheadA);
        _b.Time.Now += TimeSpan.FromSeconds(aheadB);
        CausalContext[] contexts = [_a.Put("v", key: 1), _b.Put("v", key: 1)];
        Assert.Single(TestReplica.Converge(_a, _b).Siblings);
        _a.Put("w", contexts[0]);
        _b.Put("w", contexts[1]);
        Assert.Equal(["w", "w"], [.. _a.Values, .. _b.Values]);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(0, 1)]
    public void A_twin_that_returns_does_not_revive_a_replaced_value(int aheadA, int aheadB)
    {
        _a.Time.Now += TimeSpan.FromSeconds(aheadA);
        _b.Time.Now += TimeSpan.FromSeconds(aheadB);
        _a.Put("v", key: 1);
        _b.Put("w", _b.Put("v", key: 1));
        TestReplica.Converge(_a, _b);
        Assert.Equal(["w"], _a.Values);
    }

    [Fact]
    public void Different_writes_that_met_no_receipt_under_one_key_both_stay()
    {
        _a.Put("v", key: 1);
        _b.Put("w", key: 1);
        TestReplica.Converge(_a, _b);
        Assert.Equal(["v", "w"], _a.Values);
    }

    [Fact]
    public void In_any_order_of_merges_each_write_keeps_exactly_one_version_and_all_replicas_the_same_bytes()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var (random, written) = (new Random(seed), new SortedSet<string>());
            TestReplica[] replicas = [new("a"), new("b"), new("c"), new("d")];
            for (var step = 0; step < 30; step++)
            {
                var (replica, key) = (replicas[random.Next(4)], (ulong)random.Next(5));
                replica.Time.Now += TimeSpan.FromMilliseconds(random.Next(3));
                if (random.Next(2) == 0) replica.Merge(replicas[random.Next(4)].Set);
                else if (!Knows(replica, $"{key}", key))
                {
                    replica.Put($"{key}", key);
                    written.Add($"{key}");
                }
            }

            var bytes = BytesOf(TestReplica.Converge(replicas));
            Assert.All(replicas, replica => Assert.Equal(bytes, BytesOf(replica.Set)));
            Assert.Equal(written, replicas[0].Values);
        }
    }

    [Fact]
    public void Receipts_are_stored_but_do_not_leave_the_cluster()
    {
        _a.Put("v", key: 1);
        Assert.True(VersionSetCodec.TryRead(BytesOf(_a.Set), out var stored) && VersionSets.AreEqual(_a.Set, stored));
        using var sent = new MemoryStream();
        LooseRecords.Write([new KeyVersions(("b", "k"), _a.Set)], sent);
        Assert.DoesNotContain(Convert.ToHexString(_a.Set.Receipts!), Convert.ToHexString(sent.ToArray()));

        // A set that comes back without them takes none away.
        _c.Merge(_a.Set.WithoutReceipts());
        Assert.Same(_a.Set, VersionSets.Sync(_a.Set, _c.Set));
        Assert.True(VersionSets.AreEqual(_a.Set, VersionSets.Sync(_c.Set, _a.Set)));
    }

    [Fact]
    public void A_first_value_that_expires_is_not_reaped_early_if_it_has_a_receipt()
    {
        var (dot, _) = _a.Write(ValueChecksum.Create([1], null, expiresAt: 5), CausalContext.Empty);
        Assert.True(IsReapedEarly(_a.Set));
        Assert.False(IsReapedEarly(WriteReceipts.Add(_a.Set, new(1, 2), dot, default, ConflictPolicy.Siblings)));

        static bool IsReapedEarly(VersionSet set) =>
            IndexedKey.Of(("b", "k"), RecordCodec.DigestOf(0, ("b", "k"), set), set).Is(KeyTraits.ReplacedNothing);
    }

    private static bool Knows(TestReplica replica, string value, ulong key) =>
        WriteReceipts.Find(replica.Set, new(key, TestReplica.Content(value).Checksum), replica.Time.GetUtcNow()) is { IsSame: true };

    private static byte[] BytesOf(VersionSet set)
    {
        var bytes = new byte[VersionSetCodec.MaxLengthOf(set)];
        return bytes[..VersionSetCodec.Write(set, bytes)];
    }
}
