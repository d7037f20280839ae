using OrleansKv.Access;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Replication;
using OrleansKv.Versioning;

namespace OrleansKv.Catalog;

public sealed class CatalogRuleTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 2, 3, 4, 5, TimeSpan.Zero);
    private static readonly BucketProperties Plain = new CoordinationOptions().DefaultBucket;
    private static readonly BucketProperties Linearizable = BucketLookup.Linearizable;

    private readonly List<CatalogRecord> _log = [];
    private CatalogState _state = CatalogState.Empty;

    [Fact]
    public void No_rule_changes_the_catalog_twice_and_a_snapshot_stands_for_the_records_before_it()
    {
        for (var seed = 0; seed < 20; seed++)
        {
            var (random, snapshots) = (new Random(seed), new List<CatalogRecord>());
            for (var step = 0; step < 30; step++)
            {
                var rule = AnyRule(random);
                Decide(rule(_state));
                Assert.True(rule(_state).Change is null, $"Seed {seed}, step {step}");
                snapshots.Add(_state.Snapshot());
            }

            var late = _log.Prepend(snapshots[random.Next(30)])
                .Aggregate(CatalogState.Empty, static (state, record) => state.Apply(record));
            Assert.Equal(_state.Snapshot().Changes, late.Snapshot().Changes);
        }

        Assert.InRange(_state.Version, 200, 600);
    }

    [Fact]
    public void A_record_after_a_gap_changes_nothing()
    {
        foreach (var name in new[] { "a", "b", "c" }) Set(name, Plain);
        Assert.Equal(["a"], CatalogState.Empty.Apply(_log[0]).Apply(_log[2]).Buckets.Keys);
    }

    [Fact]
    public void The_result_of_an_earlier_reservation_does_not_end_a_later_one()
    {
        Set("b", Linearizable);
        var first = _state.EntryOf("b");
        Decide(_state.EndReservation(first, isEmpty: false, 1));
        Assert.Empty(_state.Buckets);
        Set("b", Linearizable);
        Assert.Null(_state.EndReservation(first, isEmpty: true, 1).Change);
    }

    [Fact]
    public void A_drop_leaves_only_the_kind_of_a_linearizable_bucket_and_spares_later_properties()
    {
        Set("plain", Plain);
        Set("locks", Linearizable with { Changes = true });
        Decide(_state.EndReservation(_state.EntryOf("locks"), isEmpty: true, 1));
        Decide(_state.Delete([new("1", "plain", DeletionScope.Bucket, null, 9), new("2", "locks", DeletionScope.Bucket, null, 9)], 9));
        Assert.True(Assert.Single(_state.Buckets).Value.Properties is { Consistency: Consistency.Linearizable, Changes: false });
        Assert.Equal(KvErrorCode.BucketInUse, Set("locks", Plain)?.Code);
        Set("plain", Plain);
        Decide(_state.Delete([new("3", "plain", DeletionScope.Bucket, null, 8)], 9));
        Assert.Equal(10, new HybridTimestamp(_state.Buckets["plain"].Written).UnixMilliseconds);
    }

    [Fact]
    public void A_withdrawn_key_does_not_come_back_and_the_last_administrator_stays()
    {
        foreach (var name in new[] { "a", "b" }) Decide(_state.AddKey(Key(name), Now));
        Assert.Null(Decide(_state.WithdrawKey("a", Now)));
        Assert.NotNull(Decide(_state.WithdrawKey("b", Now)));
        Assert.NotNull(Decide(_state.AddKey(Key("a"), Now)));
    }

    [Fact]
    public void Buckets_with_properties_are_limited()
    {
        var others = Enumerable.Range(1, CatalogRules.MaxBuckets - 1).Select(static i => new BucketEntry($"{i}", Plain));
        _state = _state.Apply(new CatalogChange { Buckets = [.. others] }) with { Cluster = "cluster", Version = 1 };
        Assert.Null(Set("last", Plain));
        Assert.Equal(KvErrorCode.InvalidArgument, Set("more", Plain)?.Code);
        Assert.Null(Set("last", Plain with { Changes = true }));
    }

    [Fact]
    public void Access_keys_are_limited_and_those_that_expired_long_ago_make_room()
    {
        Decide(new CatalogChange { Keys = [.. Enumerable.Range(1, CatalogRules.MaxKeys - 1).Select(static i => Key($"{i}"))] });
        Assert.Null(Decide(_state.AddKey(Key("last") with { ExpiresAt = Now }, Now)));
        Assert.NotNull(Decide(_state.AddKey(Key("more"), Now.AddDays(30))));
        Assert.Null(Decide(_state.AddKey(Key("more"), Now.AddDays(31))));
        Assert.DoesNotContain("last", _state.Keys.Keys);
    }

    private static AccessKey Key(string name) => new(name, name, "hash", Now, null, [new AccessGrant(null, AccessRights.Administer)]);

    private Func<CatalogState, Ruling> AnyRule(Random random)
    {
        var (name, now, isOdd) = ($"{random.Next(20)}", _state.Version + 1, random.Next(2) == 1);
        var (entry, link) = (_state.EntryOf(name), _state.Links.GetValueOrDefault(name)?.Link.Version ?? 0);
        var copy = _state.Copies.GetValueOrDefault(name)?.Version ?? 0;
        return random.Next(9) switch
        {
            0 => state => state.SetBucket(entry, entry.Properties ?? Plain, isOdd ? Linearizable : Plain, now),
            1 => state => state.EndReservation(entry, isOdd, now),
            2 => state => state.Delete([new($"{now}", name, isOdd ? DeletionScope.Bucket : DeletionScope.Keys, null, now)], 100),
            3 => state => state.Finish(state.Deletions.Values, now),
            4 => state => state.Forget(now - 10),
            5 => state => state.AddKey(Key(name), Now),
            6 => state => state.WithdrawKey(name, Now),
            7 => state => state.SetLink(link, new(new(name, name, now, isOdd ? new LinkTarget(["https://west"]) : null, [name]), [])),
            _ => state => state.SetCopies([(copy, new BucketCopy(name, now, "generation"))]),
        };
    }

    private RequestError? Set(string bucket, BucketProperties wanted) =>
        Decide(_state.SetBucket(_state.EntryOf(bucket), _state.EntryOf(bucket).Properties ?? Plain, wanted, 1));

    private RequestError? Decide(Ruling ruling)
    {
        if (ruling.Change is not { } change) return ruling.Refusal;
        _log.Add(new CatalogRecord("cluster", _state.Version, _state.Version + 1, CatalogChange.Write(change)));
        _state = _state.Apply(_log[^1]);
        return null;
    }
}
