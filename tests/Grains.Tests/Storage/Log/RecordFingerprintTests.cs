using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Storage.Files;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

public sealed class RecordFingerprintTests
{
    private static readonly ObjectKey Key = LogStores.Key(0);

    [Fact]
    public async Task Equal_sets_have_equal_fingerprints_in_every_store_and_others_do_not()
    {
        await using var one = await LogStores.OpenAsync(new FakeDirectory());
        await using var other = await LogStores.OpenAsync(new FakeDirectory(), node: "n2");
        var set = LogStores.SetOf("value");
        var knowsMore = set with { Context = set.Context.With(new Dot(new Actor("n3", 1), 5), default) };

        var fingerprint = await FingerprintOfAsync(one, set);

        Assert.Null(RecordFingerprint.BallotOf(fingerprint));
        Assert.Equal(fingerprint, await FingerprintOfAsync(other, set));
        Assert.NotEqual(fingerprint, await FingerprintOfAsync(other, knowsMore));
    }

    [Fact]
    public async Task A_missing_or_removed_key_has_no_fingerprint()
    {
        await using var store = await LogStores.OpenAsync(new FakeDirectory());
        Assert.Equal(RecordFingerprint.Unknown, (await store.RangeAsync()).FindFingerprint(Key));
        Assert.Equal(7, RecordFingerprint.BallotOf(await FingerprintOfAsync(store, RecordOf(7))));
        Assert.Equal(RecordFingerprint.Unknown, await FingerprintOfAsync(store, VersionSet.Empty));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task No_restart_replay_or_compaction_changes_a_fingerprint(int seed)
    {
        var (random, directory, held) = (new Random(seed), new FakeDirectory(), new Dictionary<ObjectKey, ulong>());
        var copied = 0L;
        for (var start = 0; start < 10; start++)
        {
            if (start % 3 == 2) directory.Index.Delete();
            await using var store = await LogStores.OpenAsync(directory, LogStores.Eager);
            var range = await store.RangeAsync();
            for (var step = 0; step < 40; step++)
            {
                var key = LogStores.Key(random.Next(40));
                var set = random.Next(2) == 0 ? RecordOf(1 + random.Next(1_000)) : LogStores.SetOf(new string('v', random.Next(400)));
                await range.WriteAsync(key, set);
                held[key] = RecordFingerprint.Of(LogStores.Bytes(set).AsSpan(), set);
                if (random.Next(10) == 0) await store.MaintainAsync();
                Assert.Equal(held.Values, held.Keys.Select(range.FindFingerprint));
            }
            copied += store.Statistics.CompactionBytes;
        }
        Assert.NotEqual(0, copied);
    }

    private static async Task<ulong> FingerprintOfAsync(LogNodeStore store, VersionSet set)
    {
        var range = await store.RangeAsync();
        await range.WriteAsync(Key, set);
        return range.FindFingerprint(Key);
    }

    private static VersionSet RecordOf(long ballot) =>
        RegisterRecords.SetOf(new(ballot, default, ValueChecksum.Create([.. new byte[400]], null), RegisterRecords.Nothing));
}
