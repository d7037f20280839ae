using System.Text;
using OrleansKv.Replicas;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

/// <summary>What a start does with the index that it finds.</summary>
public sealed class IndexRecoveryTests
{
    private const int Keys = 60;

    /// <summary>Nothing is compacted, so that segments stay where tests look for them.</summary>
    private static readonly LogStoreOptions Options = LogStores.Eager with { CompactionLiveShare = 0 };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_start_reads_only_the_end_of_the_log(bool closes)
    {
        var directory = new FakeDirectory();
        var first = await LogStores.OpenAsync(directory, Options);
        await FillAsync(first);
        if (closes) await first.DisposeAsync();
        else await first.MaintainAsync();
        directory.Crash();

        await using var store = await LogStores.OpenAsync(directory, Options);
        Assert.InRange(store.Recovery.Segments - store.Recovery.CoveredSegments, 1, 3);
        Assert.InRange(store.Recovery.Records, 1, Keys / 2);
        await AssertKeysAsync(store);
    }

    [Theory]
    [InlineData("missing")]
    [InlineData("missing on a full disk")]
    [InlineData("damaged")]
    [InlineData("of another store")]
    [InlineData("of another format")]
    public async Task An_unusable_index_is_rebuilt_with_the_same_keys_digests_and_totals(string how)
    {
        var directory = await FilledAsync();
        await using (var store = await LogStores.OpenAsync(directory, Options))
            foreach (var (i, set) in LogStores.Ending.Index()) await (await store.RangeAsync()).WriteAsync(KeyOf(-1 - i), set);
        var other = directory.Copy();
        (other.Index.IsDamaged, other.Index.IsFull) = (how == "damaged", how == "missing on a full disk");
        if (how.StartsWith("missing", StringComparison.Ordinal)) other.Index.Delete();
        if (how == "of another store") other.Index.Flushed = (await FilledAsync()).Index.Flushed;
        if (how == "of another format")
        {
            using var engine = other.Index.Open();
            var marker = RowWriter.Key(RowKind.Marker, 0).ToArray();
            engine.Write([new(marker, [99, .. engine.Get(marker)![1..]])]);
            engine.Flush();
        }

        await using var kept = await LogStores.OpenAsync(directory, Options);
        await using var rebuilt = await LogStores.OpenAsync(other, Options);
        Assert.NotEqual(0, kept.Recovery.CoveredSegments);
        Assert.True(rebuilt.Recovery is { CoveredSegments: 0, HasLost: false }, $"{rebuilt.Recovery}");
        Assert.Equal((kept.Statistics, kept.Actor), (rebuilt.Statistics, rebuilt.Actor));
        var (one, two) = ((LogRangeStore)await kept.RangeAsync(), (LogRangeStore)await rebuilt.RangeAsync());
        Assert.Equal(await one.ListAsync(), await two.ListAsync());
        Assert.Equal(one.Keys.Buckets.ToHashSet(), two.Keys.Buckets.ToHashSet());
        await AssertKeysAsync(rebuilt);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(Keys)]
    public async Task An_index_ahead_of_the_log_is_rebuilt(int laterWrites)
    {
        var directory = await FilledAsync();
        var store = await LogStores.OpenAsync(directory, Options);
        var behind = directory.Copy();
        for (var key = 0; key < laterWrites; key++) await PutAsync(store, key, "later");
        await store.DisposeAsync();

        behind.Index.Flushed = directory.Index.Flushed;
        await using var again = await LogStores.OpenAsync(behind, Options);
        await AssertKeysAsync(again);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_index_of_a_copy_that_went_another_way_is_rebuilt(bool restarts)
    {
        var directory = await FilledAsync();
        var copy = directory.Copy();
        // Without a restart, the two logs differ in one letter of a key.
        await RemoveAsync(directory, 90);
        await RemoveAsync(copy, restarts ? [12, 18] : [12]);

        directory.Index.Flushed = copy.Index.Flushed;
        await using var again = await LogStores.OpenAsync(directory, Options);
        await AssertKeysAsync(again);

        async Task RemoveAsync(FakeDirectory from, params int[] keys)
        {
            await using (var store = await LogStores.OpenAsync(from, Options))
                foreach (var key in keys) await (await store.RangeAsync()).WriteAsync(KeyOf(key), VersionSet.Empty);
            if (restarts) await (await LogStores.OpenAsync(from, Options)).DisposeAsync();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rebuild_that_dies_at_any_step_loses_no_key_and_hides_no_damage(bool isDamaged)
    {
        var filled = await FilledAsync();
        if (isDamaged) await FlipLiveAsync(filled);
        filled.Index.Delete();
        for (var step = 0; ; step++)
        {
            var (directory, changes) = (filled.Copy(), 0);
            directory.Before = (at, _) => { if (at is not ("read" or "open") && changes++ >= step) throw new IOException("dead"); };
            await Record.ExceptionAsync(() => LogStores.OpenAsync(directory, Options));
            if (changes <= step) break;
            directory.Before = null;
            directory.Kill(static () => true);

            await using var store = await LogStores.OpenAsync(directory, Options);
            Assert.Equal(isDamaged ? (1, 1L) : (0, 0L), (store.Losses.Count, await CountDamagedAsync(store)));
        }
    }

    [Fact]
    public async Task The_snapshots_of_an_earlier_release_are_deleted_unread()
    {
        var directory = await FilledAsync();
        directory.Index.Delete();
        directory["index-0000000003.snapshot"] = directory["index-0000000004.snapshot.new"] = [1, 2, 3];
        await AssertKeysAsync(await LogStores.OpenAsync(directory, Options));
        directory.Crash();
        Assert.All(directory.Names, static name => Assert.NotNull(Segment.NumberOf(name)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_missing_segment_that_is_put_back_is_read_again(bool wasIndexLost)
    {
        var (directory, name) = (await FilledAsync(), Segment.NameOf(2));
        var bytes = directory[name];
        directory.Delete(name);
        if (wasIndexLost) directory.Index.Delete();
        await (await LogStores.OpenAsync(directory, Options)).DisposeAsync();

        directory[name] = bytes;
        await using var store = await LogStores.OpenAsync(directory, Options);
        await store.MaintainAsync();
        await AssertKeysAsync(store);
    }

    [Fact]
    public async Task A_key_that_the_flushed_index_has_as_damaged_counts_as_a_loss_after_a_crash()
    {
        var directory = await FilledAsync();
        await FlipLiveAsync(directory);
        var store = await LogStores.OpenAsync(directory, Options);
        for (var key = 1; key <= Keys; key++) await PutAsync(store, Keys + key, Value(key));
        Assert.Equal(1, await CountDamagedAsync(store));
        await store.MaintainAsync();
        directory.Crash();

        await using var again = await LogStores.OpenAsync(directory, Options);
        Assert.Equal((1, 1), (again.Recovery.DamagedKeys, again.Losses.Count));
    }

    [Fact]
    public async Task Damage_in_a_covered_segment_is_found_by_the_read_that_needs_it()
    {
        var directory = await FilledAsync();
        await FlipLiveAsync(directory);
        await using var store = await LogStores.OpenAsync(directory, Options);
        Assert.Equal((0, false), (store.Recovery.DamagedExtents, store.Recovery.NewEpoch));
        var epoch = store.Actor.Epoch;
        Assert.Equal(1, await CountDamagedAsync(store));
        Assert.True(store.Actor.Epoch > epoch);
        Assert.Equal(1, store.Statistics.DamagedRecords);
    }

    [Fact]
    public async Task Damage_in_a_covered_segment_is_found_by_compaction()
    {
        var directory = await FilledAsync();
        await FlipLiveAsync(directory);
        await using (var store = await LogStores.OpenAsync(directory, Options with { CompactionLiveShare = 0.9 }))
        {
            var epoch = store.Actor.Epoch;
            await store.MaintainAsync();
            Assert.True(store.Actor.Epoch > epoch);
            Assert.Equal(1, store.Statistics.DamagedRecords);
            Assert.Equal(1, await CountDamagedAsync(store));
            Assert.Contains("0000000002.log", directory.Names);
        }

        await using var again = await LogStores.OpenAsync(directory, Options);
        Assert.Equal(1, await CountDamagedAsync(again));
    }

    [Fact]
    public async Task Keys_of_a_covered_segment_that_is_gone_read_as_damaged()
    {
        var directory = await FilledAsync();
        directory.Delete("0000000002.log");
        for (var start = 0; start < 2; start++)
        {
            await using var store = await LogStores.OpenAsync(directory, Options);
            Assert.Equal((1, start == 0), (store.Recovery.MissingSegments, store.Recovery.NewEpoch));
            Assert.InRange(store.Recovery.DamagedKeys, 1, 8);
            Assert.Equal(store.Recovery.DamagedKeys, await CountDamagedAsync(store));
        }
    }

    [Fact]
    public async Task Keys_behind_the_end_of_a_covered_segment_that_was_cut_read_as_damaged()
    {
        var directory = await FilledAsync();
        directory["0000000002.log"] = directory["0000000002.log"][..2000];
        for (var start = 0; start < 2; start++)
        {
            await using var store = await LogStores.OpenAsync(directory, Options);
            Assert.Equal((start == 0 ? 1 : 0, start == 0), (store.Recovery.DamagedExtents, store.Recovery.NewEpoch));
            Assert.InRange(store.Recovery.DamagedKeys, 1, 6);
            Assert.Equal(store.Recovery.DamagedKeys, await CountDamagedAsync(store));
        }
    }

    [Fact]
    public async Task A_key_whose_record_was_moved_and_then_lost_reads_as_damaged_and_not_as_missing()
    {
        var directory = await FilledAsync();
        await using (var store = await LogStores.OpenAsync(directory, Options))
        {
            for (var key = 0; key < Keys; key++) await PutAsync(store, key, Value(key));
            await store.MaintainAsync();
            Assert.DoesNotContain("0000000002.log", directory.Names);
        }

        var newest = directory.Names.ElementAt(^2);
        await FlipAsync(directory, newest, "bucketkey"u8.ToArray());
        await using var again = await LogStores.OpenAsync(directory, Options);
        Assert.NotEqual(0, again.Recovery.CoveredSegments + again.Recovery.DamagedExtents);
        Assert.Equal(1, again.Recovery.DamagedKeys);
        Assert.Equal(1, await CountDamagedAsync(again));
    }

    private static string Value(int key) => $"value of key {key} " + new string('x', 300);

    private static async Task PutAsync(LogNodeStore store, int key, string value) =>
        await (await store.RangeAsync(key % 3)).PutAsync(KeyOf(key), value);

    private static ObjectKey KeyOf(int key) => LogStores.Key(key) with { Bucket = key % 2 == 0 ? "bucket" : "other" };

    private static async Task<string?> TryReadAsync(LogNodeStore store, int key)
    {
        try
        {
            return await (await store.RangeAsync(key % 3)).ValueAsync(KeyOf(key)) ?? "missing";
        }
        catch (RecordDamagedException)
        {
            return null;
        }
    }

    private static async Task FillAsync(LogNodeStore store)
    {
        for (var round = 0; round < 2; round++)
            for (var key = 0; key < Keys; key++)
                if (round == 0 || key % 5 != 0) await PutAsync(store, key, Value(key));
    }

    private static async Task AssertKeysAsync(LogNodeStore store)
    {
        for (var key = 0; key < Keys; key++) Assert.Equal(Value(key), await (await store.RangeAsync(key % 3)).ValueAsync(KeyOf(key)));
    }

    /// <summary>All other keys hold what they should.</summary>
    private static async Task<long> CountDamagedAsync(LogNodeStore store)
    {
        var damaged = 0;
        for (var key = 0; key < Keys; key++)
        {
            if (await TryReadAsync(store, key) is { } value) Assert.Equal(Value(key), value);
            else damaged++;
        }

        return damaged;
    }

    private static async Task<FakeDirectory> FilledAsync()
    {
        var directory = new FakeDirectory();
        await using var store = await LogStores.OpenAsync(directory, Options);
        await FillAsync(store);
        await store.MaintainAsync();
        return directory;
    }

    /// <summary>Changes a record that its key has no newer one of.</summary>
    private static Task FlipLiveAsync(FakeDirectory directory)
    {
        const string name = "0000000002.log";
        var texts = Enumerable.Range(0, Keys / 5).Select(static i => Encoding.UTF8.GetBytes($"value of key {5 * i} "));
        return FlipAsync(directory, name, texts.First(text => directory[name].AsSpan().IndexOf(text) > 0));
    }

    private static async Task FlipAsync(FakeDirectory directory, string name, byte[] text)
    {
        var bytes = directory[name];
        var at = bytes.AsSpan().IndexOf(text);
        Assert.True(at > 0, Encoding.UTF8.GetString(text));
        await (await directory.OpenAsync(name)).WriteAsync([new[] { (byte)(bytes[at] ^ 1) }], at);
    }
}
