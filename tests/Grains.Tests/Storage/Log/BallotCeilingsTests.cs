using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Storage.Files;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

public sealed class BallotCeilingsTests
{
    private static readonly ObjectKey Key = LogStores.Key(0);

    [Fact]
    public async Task Only_a_ballot_above_all_of_its_bucket_is_known_to_be_higher()
    {
        await using var store = await LogStores.OpenAsync(new FakeDirectory());
        var range = (LogRangeStore)await store.RangeAsync();
        await range.WriteAsync(Key, RecordOf(7));
        await range.WriteAsync(LogStores.Key(1), RecordOf(5));
        await range.WriteAsync(Key with { Bucket = "other" }, RecordOf(100));

        Assert.False(range.HoldsLower(Key, 7));
        Assert.True(range.HoldsLower(Key, 8));
    }

    [Fact]
    public async Task A_missing_or_removed_key_holds_no_lower_ballot()
    {
        await using var store = await LogStores.OpenAsync(new FakeDirectory());
        var range = (LogRangeStore)await store.RangeAsync();
        Assert.False(range.HoldsLower(Key, 8));

        await range.WriteAsync(Key, RecordOf(7));
        await range.WriteAsync(Key, VersionSet.Empty);

        Assert.False(range.HoldsLower(Key, 8));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task No_restart_and_no_compaction_hides_a_ballot(int seed)
    {
        var (random, directory, held) = (new Random(seed), new FakeDirectory(), new Dictionary<ObjectKey, long>());
        var copied = 0L;
        // Ballots fall with each start, so that recovered records have the highest.
        for (var most = 1_000; most > 0; most -= 100)
        {
            await using var store = await LogStores.OpenAsync(directory, LogStores.Eager);
            var range = (LogRangeStore)await store.RangeAsync();
            for (var step = 0; step < 40; step++)
            {
                var key = LogStores.Key(random.Next(40));
                await range.WriteAsync(key, RecordOf(held[key] = most - random.Next(100)));
                if (random.Next(10) == 0) await store.MaintainAsync();
                Assert.True(range.HoldsLower(key, 1_001));
                Assert.DoesNotContain(held, each => range.HoldsLower(each.Key, each.Value));
            }
            copied += store.Statistics.CompactionBytes;
        }
        Assert.NotEqual(0, copied);
    }

    private static VersionSet RecordOf(long ballot) =>
        RegisterRecords.SetOf(new(ballot, default, ValueChecksum.Create([.. new byte[400]], null), RegisterRecords.Nothing));
}
