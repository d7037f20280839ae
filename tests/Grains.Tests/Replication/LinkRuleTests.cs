using System.Text;
using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Primitives.Replication;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Services.Replication;
using OrleansKv.Versioning;

namespace OrleansKv.Replication;

public sealed class LinkRuleTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, default);
    private static readonly ClusterLink Link = new("west", "id", 1, new(["https://localhost"]), ["b"]);
    private static readonly BucketProperties Bucket =
        new(1, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);
    private static readonly VersionedValue Value = new(new Dot(new Actor("n", 1), 1), new(1), ValueChecksum.Create([1, 10, 2], null));
    private static readonly VersionSet Set = new(CausalContext.Empty.With(Value.Dot, Value.Written), [Value]);

    [Theory]
    [InlineData("https://kv.example/prefix", false, true)]
    [InlineData("http://localhost:1", false, true)]
    [InlineData("http://[::1]:1", false, true)]
    [InlineData("http://kv.example", true, true)]
    [InlineData("http://kv.example", false, false)]
    [InlineData("https://ada:secret@kv.example", true, false)]
    [InlineData("https://kv.example?secret", true, false)]
    [InlineData("ftp://kv.example", true, false)]
    [InlineData("", true, false)]
    public void A_target_has_https_unless_it_is_local_or_http_is_allowed(string url, bool allowsHttp, bool isValid)
    {
        var reason = LinkRules.Check("west", new([url], AllowsHttp: allowsHttp), ["b"]);
        Assert.Equal(isValid, reason is null);
        Assert.DoesNotContain("secret", reason ?? "");
    }

    [Theory]
    [InlineData(64, 16, 64, true)]
    [InlineData(65, 1, 1, false)]
    [InlineData(1, 17, 1, false)]
    [InlineData(1, 1, 65, false)]
    [InlineData(0, 1, 1, false)]
    [InlineData(1, 0, 1, false)]
    [InlineData(1, 1, 0, false)]
    public void A_link_has_limits(int name, int urls, int buckets, bool isValid) => Assert.Equal(
        isValid,
        LinkRules.Check(
            new('a', name), new([.. Enumerable.Repeat("https://localhost", urls)]), [.. Enumerable.Repeat("b", buckets)]) is null);

    [Fact]
    public void A_damaged_batch_is_refused_or_has_its_records_unchanged()
    {
        var bytes = (LinkBatch.Of(BatchKind.Data, Link, Bucket) with { Records = [new(("b", "k"), Set), new(("b", "l"), Set)] }).Write();
        Assert.Equal(2, LinkBatch.Read(bytes)!.Records!.Count);
        for (var bit = 0; bit < 8 * bytes.Length; bit++)
        {
            byte[] damaged = [.. bytes];
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.All(LinkBatch.Read(damaged)?.Records ?? [],
                static each => Assert.True(VersionSets.AreEqual(Set, each.Set) && each.Set.Verify()));
        }

        string[] others = ["", "null\n", "{}\n", """{"format":1,"kind":2,"linkId":"a","linkName":"a","deletions":[null]}""" + "\n"];
        Assert.All(others, static text => Assert.Null(LinkBatch.Read(Encoding.UTF8.GetBytes(text))));
    }

    [Fact]
    public void A_record_must_be_sound_and_of_the_bucket_of_its_batch()
    {
        KeyVersions[] invalid =
        [
            new(("other", "k"), Set), new(("$buckets", "b"), Set), new(("$data:b", "k\0c"), Set), new(("b", ""), Set),
            new(("b", "k"), Set with { Context = CausalContext.Empty }), new(("b", "k"), Set with { Siblings = [Value, Value] }),
            new(("b", "k"), Set with { Siblings = [Value with { Content = Value.Content with { Checksum = 1 } }] }),
            new(("b", "k"), Set with { Siblings = [Value with { Content = ValueChecksum.Create([], null, long.MaxValue) }] }),
        ];
        Assert.Null(RecordMerger.Check("b", Bucket, new(("b", "k"), Set)));
        Assert.All(invalid, static record => Assert.NotNull(RecordMerger.Check("b", Bucket, record)));
    }

    [Theory]
    [InlineData(long.MaxValue, true)]
    [InlineData(-1, false)]
    public void A_linearizable_record_may_expire_as_late_as_a_Redis_command_says(long expiry, bool isValid)
    {
        var set = Set with { Siblings = [Value with { Content = ValueChecksum.Create([], null, expiry) }] };

        Assert.Equal(isValid, RecordMerger.Check("b", BucketLookup.Linearizable, new(("b", "k"), set)) is null);
    }

    [Fact]
    public void Tables_agree_in_any_order_and_a_removed_link_stays_removed()
    {
        var (random, gone) = (new Random(1), Link with { Name = "gone", Id = "gone" });
        ReplicationState[] news =
        [
            .. Enumerable.Range(1, 5).Select(i => new ReplicationState
            {
                Links = [Link with { Version = i }, i == 5 ? gone with { Version = i, Target = null, Buckets = [] } : gone],
                Checkpoints = [new("id", "b", Start, Start) { UpTo = Start.AddDays(i % 3), MadeAt = Start.AddDays(i) },
                    new("gone", "b", Start, Start)],
            }),
        ];
        for (var round = 0; round < 50; round++)
        {
            var table = new ReplicationTable(new());
            table.SetLinks([Link with { Version = 5 }]);
            random.Shuffle(news);
            foreach (var each in news) table.Learn(each);
            Assert.Equal((5, Start.AddDays(5)), (Assert.Single(table.Links).Version, Assert.Single(table.State.Checkpoints).MadeAt));
        }
    }

    [Fact]
    public void Tombstones_wait_for_seven_days_and_no_longer()
    {
        var (table, limit) = (new ReplicationTable(new()), Start.AddDays(7));
        table.SetLinks([Link]);
        var at = new Checkpoint("id", "b", Start, Start) { UpTo = Start, CompleteAt = Start };
        table.Learn(new() { Links = [Link], Checkpoints = [at] });
        Assert.Equal((TimeSpan.FromDays(7), Link), (table.Backlogs(limit)["b"], table.FindActive(at, limit)));
        Assert.Empty(table.Backlogs(limit.AddTicks(1)));
        Assert.Null(table.FindActive(at, limit.AddTicks(1)));
    }
}
