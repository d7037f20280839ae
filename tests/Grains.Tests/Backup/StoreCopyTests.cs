using System.Globalization;
using System.Text;
using OrleansKv.AntiEntropy;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Deletions;
using OrleansKv.Services.Backup;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.States;

namespace OrleansKv.Backup;

/// <summary>Copies of a store on the real file system that is written and compacted all the while.</summary>
public sealed class StoreCopyTests : IDisposable
{
    private const int Keys = 40;

    private readonly string _path = Directory.CreateTempSubdirectory("store-copy-").FullName;

    public void Dispose() => Directory.Delete(_path, recursive: true);

    [Fact]
    [Trait("Part", "long")]
    public Task A_copy_of_a_store_that_writes_and_compacts_is_whole_and_has_all_that_was_written_before() => CopyUnderLoadAsync(_path);

    [Fact]
    public void A_catalog_record_is_found_in_any_segment()
    {
        foreach (var i in Enumerable.Range(1, 5))
            File.WriteAllText(Path.Combine(_path, Segment.NameOf(i)), $"\"Cluster\":\"c{i}\",\"After\":0");
        Assert.Equal([1, 2, 3, 4, 5], Enumerable.Range(0, 7).Where(i => StoreCopy.HasCatalogOf(_path, $"c{i}")));
    }

    [SharedMemoryFact]
    [Trait("Part", "slow")]
    public async Task It_is_so_too_where_files_cannot_be_linked_but_have_to_be_copied()
    {
        var elsewhere = Directory.CreateDirectory(Path.Combine(SharedMemoryFactAttribute.Path, Path.GetRandomFileName()));
        try
        {
            await CopyUnderLoadAsync(elsewhere.FullName);
        }
        finally
        {
            elsewhere.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task What_is_written_after_a_copy_does_not_change_it_and_another_call_brings_it_up_to_date()
    {
        await using var store = await LogStores.OpenAsync(new SystemStoreDirectory(Path.Combine(_path, "store")));
        var range = await store.RangeAsync();
        await range.PutAsync(LogStores.Key(1), "before");
        var copy = new StoreCopy(Path.Combine(_path, "store"), Path.Combine(_path, "copy"));
        copy.TakeAll();
        for (var i = 0; i < 100; i++) await range.PutAsync(LogStores.Key(1), "after");
        Assert.Equal("before", Assert.Single(await ReadAsync(Path.Combine(_path, "copy"))).Value);
        copy.TakeAll();
        Assert.Equal("after", Assert.Single(await ReadAsync(Path.Combine(_path, "copy"))).Value);
    }

    [Fact]
    public async Task A_copy_has_no_index_and_one_of_an_earlier_release_is_counted_with_its_snapshot_and_read_without_it()
    {
        const string Snapshot = "index-0000000001.snapshot";
        var (source, target) = (Path.Combine(_path, "store"), Path.Combine(_path, "copy"));
        await using (var store = await LogStores.OpenAsync(new SystemStoreDirectory(source)))
            await (await store.RangeAsync()).PutAsync(LogStores.Key(1), "v");
        await File.WriteAllTextAsync(Path.Combine(source, Snapshot), "OKVSSNAP");
        new StoreCopy(source, target).TakeAll();
        Assert.False((await LogStoreCheck.RunAsync(new SystemStoreDirectory(target))).IsDamaged);
        Assert.Equal("0000000001.log lock stamp", string.Join(' ', Directory.GetFileSystemEntries(target).Select(Path.GetFileName).Order()));

        File.Copy(Path.Combine(source, Snapshot), Path.Combine(target, Snapshot));
        Assert.Equal("v", Assert.Single(await ReadAsync(target)).Value);
        Assert.False((await LogStoreCheck.RunAsync(new SystemStoreDirectory(target))).IsDamaged);
        Assert.Equal(2, StoreCopy.FilesIn(target));
    }

    [Fact]
    public async Task More_keys_than_the_buffers_hold_are_read_once_each_in_the_order_of_the_log()
    {
        var directory = new SystemStoreDirectory(_path);
        var keys = Enumerable.Range(0, 30_000).Select(static i => LogStores.Key(i)).ToList();
        await using (var store = await LogStores.OpenAsync(directory, new LogStoreOptions()))
        {
            var range = await store.RangeAsync();
            foreach (var some in keys.Chunk(1_000))
                await Task.WhenAll(some.Select(async key => await range.WriteAsync(key, LogStores.SetOf("v"))));
        }

        using var known = new RestoredKeys();
        await using var reader = await StoreCopyReader.OpenAsync(directory);
        var pieces = await reader.ReadNewAsync(BackupPart.Values, known, DateTimeOffset.UnixEpoch).ToListAsync();
        var read = pieces.SelectMany(static piece => LooseRecords.TryRead(piece, out var sets) ? sets : []);
        Assert.Equal(keys, read.Select(static held => held.Key));
        Assert.Equal(keys.Count, known.Count);
        Assert.Empty(await reader.ReadNewAsync(BackupPart.Values, known, DateTimeOffset.UnixEpoch).ToListAsync());
    }

    [Fact]
    public async Task A_copy_whose_sync_fails_names_the_file()
    {
        if (!OperatingSystem.IsLinux()) return;
        await using var store = await LogStores.OpenAsync(new SystemStoreDirectory(Path.Combine(_path, "store")));
        var copy = new StoreCopy(Path.Combine(_path, "store"), Path.Combine(_path, "copy"));
        copy.TakeAll();
        // Linux refuses to sync this device.
        var segment = Assert.Single(Directory.GetFiles(Path.Combine(_path, "copy"), "*.log"));
        File.Delete(segment);
        File.CreateSymbolicLink(segment, "/dev/null");
        Assert.Contains(segment, Assert.Throws<IOException>(copy.Sync).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deleted_keys_that_the_node_had_yet_to_remove_are_not_read()
    {
        await using var store = await LogStores.OpenAsync(new SystemStoreDirectory(Path.Combine(_path, "store")));
        var (range, states) = (await store.RangeAsync(), await store.RangeAsync(NodeStates.FirstRange));
        foreach (var key in new[] { "old/1", "new/1" }) await range.PutAsync(("b", key), "v");
        var cutoff = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        var known = NodeStates.Serialize(new DeletionRecord { Deletions = [new("id", "b", DeletionScope.Prefix, "old/", cutoff)] });
        await states.PutAsync((SyncedWrites.States, "deletions/sweep/n1"), Encoding.UTF8.GetString(known));
        new StoreCopy(Path.Combine(_path, "store"), Path.Combine(_path, "copy")).TakeAll();
        Assert.Equal("new/1", Assert.Single(await ReadAsync(Path.Combine(_path, "copy"))).Key);
    }

    private async Task CopyUnderLoadAsync(string targets)
    {
        var source = Path.Combine(_path, "store");
        await using var store = await LogStores.OpenAsync(new SystemStoreDirectory(source), LogStores.Eager);
        var written = new int[Keys];
        using var stop = new CancellationTokenSource();
        var writing = WriteAsync(store, written, stop.Token);
        var compacted = 0;
        for (var round = 0; compacted < 5; round++)
        {
            var target = Path.Combine(targets, $"copy-{round}");
            var (before, files) = (written.ToArray(), Directory.GetFiles(source, "*.log"));
            var copy = new StoreCopy(source, target);
            copy.TakeClosed();
            copy.TakeAll();
            copy.Sync();
            if (files.Except(Directory.GetFiles(source, "*.log")).Any()) compacted++;
            // Fails on damage, as of a segment that is missing.
            var found = await ReadAsync(target);
            for (var key = 0; key < Keys; key++)
            {
                var number = int.Parse(found.GetValueOrDefault(LogStores.Key(key).Key, "0").Split(' ')[0], CultureInfo.InvariantCulture);
                Assert.True(number >= before[key], $"Copy {round} has write {number} of key {key}; {before[key]} was acknowledged before.");
            }

            Directory.Delete(target, recursive: true);
            Assert.False(writing.IsCompleted, $"{writing.Exception}");
        }

        await stop.CancelAsync();
        await writing;
    }

    private static Task WriteAsync(LogNodeStore store, int[] written, CancellationToken stop) => Task.Run(
        async () =>
        {
            var range = await store.RangeAsync();
            for (var i = 1; !stop.IsCancellationRequested; i++)
            {
                await range.PutAsync(LogStores.Key(i % Keys), $"{i} {new string('x', 200)}");
                Volatile.Write(ref written[i % Keys], i);
                if (i % 20 == 0) await store.MaintainAsync();
            }
        },
        CancellationToken.None);

    private static async Task<Dictionary<string, string>> ReadAsync(string directory)
    {
        await using var reader = await StoreCopyReader.OpenAsync(new SystemStoreDirectory(directory, isReadOnly: true));
        var sets = new List<KeyVersions>();
        await foreach (var records in reader.ReadAsync(BackupPart.Values, new Dictionary<ulong, uint>(), DateTimeOffset.UnixEpoch))
        {
            Assert.True(LooseRecords.TryRead(records, out var some));
            sets.AddRange(some);
        }

        Assert.Equal(0, reader.Damaged);
        return sets.ToDictionary(
            static held => held.Key.Key, static held => Encoding.UTF8.GetString(held.Set.Siblings.Single().Content.Value.AsSpan()));
    }
}
