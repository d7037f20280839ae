using OrleansKv.Replicas;
using OrleansKv.Services.Backup;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.States;
using OrleansKv.Versioning;

namespace OrleansKv.Backup;

public sealed class StoreCopyReaderTests
{
    private static readonly DateTimeOffset Expiry =
        DateTimeOffset.FromUnixTimeMilliseconds(LogStores.Ending[1].Siblings[0].Content.ExpiresAt!.Value);

    [Fact]
    public async Task Buckets_come_first_and_keys_that_have_ended_last_and_what_was_removed_or_is_the_nodes_own_never()
    {
        var directory = await FilledAsync();
        Assert.Equal(["b"], await KeysAsync(directory, BackupPart.Buckets, Expiry));
        Assert.Equal(["expiring", "value"], await KeysAsync(directory, BackupPart.Values, Expiry.AddMilliseconds(-1)));
        Assert.Equal(["value"], await KeysAsync(directory, BackupPart.Values, Expiry));
        Assert.Equal(["deleted"], await KeysAsync(directory, BackupPart.Ended, Expiry.AddMilliseconds(-1)));
        Assert.Equal(["deleted", "expiring"], await KeysAsync(directory, BackupPart.Ended, Expiry));
    }

    [Fact]
    public async Task What_another_copy_had_just_so_is_not_read_again()
    {
        var known = new Dictionary<ulong, uint>();
        Assert.Equal(["value"], await KeysAsync(await FilledAsync(), BackupPart.Values, Expiry, known));
        Assert.Empty(await KeysAsync(await FilledAsync(), BackupPart.Values, Expiry, known));
        Assert.Equal(["value"], await KeysAsync(await FilledAsync("other"), BackupPart.Values, Expiry, known));
    }

    [Fact]
    public async Task A_damaged_record_is_counted_and_left_out_and_another_copy_still_brings_its_key()
    {
        var directory = await FilledAsync();
        var bytes = directory["0000000001.log"];
        bytes[bytes.AsSpan().IndexOf("some value"u8)] ^= 1;
        directory["0000000001.log"] = bytes;
        var known = new Dictionary<ulong, uint>();
        Assert.Empty(await KeysAsync(directory, BackupPart.Values, Expiry, known, damaged: 1));
        Assert.Equal(["value"], await KeysAsync(await FilledAsync(), BackupPart.Values, Expiry, known));
    }

    [Fact]
    public async Task A_missing_segment_is_counted_unless_the_node_has_noticed_it_before()
    {
        var directory = new FakeDirectory();
        await using (var store = await LogStores.OpenAsync(directory))
            for (var i = 0; i < 40; i++) await (await store.RangeAsync()).PutAsync(LogStores.Key(i), new string('x', 300));
        directory.Delete("0000000002.log");
        await using (var reader = await StoreCopyReader.OpenAsync(directory)) Assert.Equal(1, reader.Damaged);
        await (await LogStores.OpenAsync(directory)).DisposeAsync();
        await using (var reader = await StoreCopyReader.OpenAsync(directory)) Assert.Equal(0, reader.Damaged);
    }

    [Fact]
    public async Task Records_on_their_way_are_refused_with_any_byte_flipped_or_missing()
    {
        await using var reader = await StoreCopyReader.OpenAsync(await FilledAsync());
        var pieces = await reader.ReadAsync(BackupPart.Values, new Dictionary<ulong, uint>(), Expiry.AddDays(-1)).ToListAsync();
        var records = Assert.Single(pieces);
        Assert.True(LooseRecords.TryRead(records, out var sets));
        Assert.Equal(2, sets.Count);
        for (var at = 0; at < records.Length; at++)
        {
            records[at] ^= 0x20;
            Assert.False(LooseRecords.TryRead(records, out _), $"flipped at {at}");
            records[at] ^= 0x20;
        }

        Assert.False(LooseRecords.TryRead(records.AsSpan(0, records.Length - 1), out _));
        Assert.False(LooseRecords.TryRead(records.AsSpan(8), out _));
    }

    [Fact]
    public async Task A_directory_without_a_store_is_refused_in_words()
    {
        var refusal = await Assert.ThrowsAsync<StoreUnusableException>(async () => await StoreCopyReader.OpenAsync(new FakeDirectory()));
        Assert.Contains("no segments", refusal.Message);
    }

    private static async Task<FakeDirectory> FilledAsync(string value = "some value")
    {
        var directory = new FakeDirectory();
        await using var store = await LogStores.OpenAsync(directory, LogStores.Small with { SegmentBytes = 64 * 1024 });
        var range = await store.RangeAsync();
        await range.WriteAsync(new ObjectKey("$buckets", "b"), LogStores.SetOf("{}"));
        await range.WriteAsync(new ObjectKey("b", "value"), LogStores.SetOf(value));
        await range.WriteAsync(new ObjectKey("b", "deleted"), LogStores.Ending[0]);
        await range.WriteAsync(new ObjectKey("b", "expiring"), LogStores.Ending[1]);
        await range.WriteAsync(new ObjectKey("b", "removed"), LogStores.SetOf("x"));
        await range.WriteAsync(new ObjectKey("b", "removed"), VersionSet.Empty);
        await (await store.RangeAsync(NodeStates.FirstRange)).WriteAsync(new ObjectKey("$states", "ring"), LogStores.SetOf("{}"));
        return directory;
    }

    private static async Task<string[]> KeysAsync(
        FakeDirectory directory, BackupPart part, DateTimeOffset now, Dictionary<ulong, uint>? known = null, int damaged = 0)
    {
        await using var reader = await StoreCopyReader.OpenAsync(directory);
        var keys = new List<string>();
        await foreach (var records in reader.ReadAsync(part, known ?? [], now))
        {
            Assert.True(LooseRecords.TryRead(records, out var sets));
            keys.AddRange(sets.Select(static held => held.Key.Key));
        }

        Assert.Equal(damaged, reader.Damaged);
        return [.. keys.Order(StringComparer.Ordinal)];
    }
}
