using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index.Engines;
using static OrleansKv.Storage.Index.TestRows;

namespace OrleansKv.Storage.Index;

public sealed class RocksIndexTests : IDisposable
{
    private const int Rows = 1_000;

    private readonly string _root = Directory.CreateTempSubdirectory("kv-index-").FullName;

    private string Folder => Path.Combine(_root, IndexDirectory.Name);

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void A_read_that_may_not_block_answers_only_from_the_shared_cache()
    {
        Save(_root, 1);
        using var index = RocksIndex.Open(_root);

        Assert.False(index.TryGet(Key(0), out _));
        Assert.Equal(Value(1), index.Get(Key(0)));
        Assert.True(index.TryGet(Key(0), out var value));
        Assert.Equal(Value(1), value);
        Assert.False(index.TryGet(Key(500), out _));
        // The filter answers for keys that are not there.
        Assert.InRange(Enumerable.Range(500, 100).Count(i => index.TryGet([.. Key(i), 0], out var none) && none is null), 90, 100);
        Assert.InRange(RocksLibrary.UsedBytes, 1, IndexMemory.LimitBytes);
        // An open index deletes obsolete files in the background. A FileInfo answers both questions from one look.
        var files = Directory.GetFiles(Folder).Select(static path => new FileInfo(path));
        Assert.InRange(files.Sum(static file => file.Exists ? file.Length : 0), 1, 100_000);
    }

    [Theory]
    [InlineData("deleted", 1)]
    [InlineData("cut", 5)]
    [InlineData("flipped", 5)]
    [InlineData("old", 1)]
    [InlineData("foreign", 1)]
    public void A_damaged_file_gives_an_earlier_state_or_an_error_and_clearing_mends_it(string damage, int places) =>
        Damage(damage, places);

    [Theory]
    [Trait("Part", "slow")]
    [InlineData("cut")]
    [InlineData("flipped")]
    public void Damage_in_many_places_never_gives_wrong_rows(string damage) => Damage(damage, 120);

    [Fact]
    public void An_index_that_is_in_use_is_not_taken_for_damaged()
    {
        Save(_root, 1);
        using (RocksIndex.Open(_root)) Assert.Throws<StoreUnavailableException>(() => RocksIndex.Open(_root));

        using var index = RocksIndex.Open(_root);
        Assert.Equal(Value(1), index.Get(Key(0)));
    }

    [SmallDiskFact]
    public async Task On_a_full_disk_reads_go_on_and_writes_resume_when_there_is_room()
    {
        using var disk = SmallDisk.TryMount()!;
        var version = 1;
        using (var index = RocksIndex.Open(disk.Root))
        {
            index.Write(Batch(Rows, version));
            disk.Fill();
            Assert.Throws<StoreFullException>(() =>
            {
                for (; version < 1_000; version++) index.Write(Batch(Rows, version + 1));
            });
            Assert.Throws<StoreFullException>(index.Flush);
            Assert.Equal(Text(Batch(Rows, version)), Text(All(index)));

            disk.Free();
            await Eventually.TrueAsync(() => Task.FromResult(Record.Exception(index.Flush) is not StoreFullException), "a flush works");
            index.Write(Batch(1, version));
        }

        using var again = RocksIndex.Open(disk.Root);
        Assert.Equal(Text(Batch(Rows, version)), Text(All(again)));
    }

    [SmallDiskFact]
    public void An_index_opens_on_a_full_disk_and_takes_writes_once_there_is_room()
    {
        using var disk = SmallDisk.TryMount()!;
        // First without a database, then with one.
        for (var version = 0; version < 2; version++)
        {
            disk.Fill();
            using var index = RocksIndex.Open(disk.Root);
            var cursor = All(index);
            Assert.Throws<StoreFullException>(() => index.Write(Batch(Rows, 9)));

            disk.Free();
            index.Write(Batch(Rows, version + 1));
            Assert.Equal(Text(Batch(version * Rows, version)), Text(cursor));
            index.Write([]);
            index.Flush();
            Assert.Equal(Text(Batch(Rows, version + 1)), Text(All(index)));
        }
    }

    [SmallDiskFact]
    public void An_index_that_is_deleted_to_make_room_reports_damage()
    {
        using var disk = SmallDisk.TryMount()!;
        Save(disk.Root, 1);
        disk.Fill();
        using var index = RocksIndex.Open(disk.Root);

        Directory.Delete(Path.Combine(disk.Root, IndexDirectory.Name), recursive: true);
        disk.Free();

        Assert.Throws<IOException>(() => index.Write(Batch(1, 2)));
    }

    [Fact]
    public void A_scratch_index_deletes_its_own_directory_and_abandoned_ones()
    {
        var abandoned = Path.Combine(_root, ScratchIndex.Prefix + "killed");
        DurableFiles.CreateDirectory(abandoned, isPrivate: true);
        Save(abandoned, 1);
        using (var first = ScratchIndex.Open(_root))
        {
            first.Write(Batch(1, 1));
            using (var second = ScratchIndex.Open(_root)) Assert.Empty(Text(All(second)));
            first.Flush();
            Assert.NotEqual(abandoned, Assert.Single(Directory.GetDirectories(_root)));
        }

        Assert.Empty(Directory.GetFileSystemEntries(_root));
    }

    [Fact]
    public void A_scratch_index_is_in_memory_where_no_directory_can_be_made()
    {
        File.WriteAllText(Folder, "");

        Assert.IsType<MemoryIndex>(ScratchIndex.Open(Folder));
    }

    /// <summary>Each version overwrites fewer rows, so every table has some that show.</summary>
    private static void Save(string root, params int[] versions)
    {
        using var index = RocksIndex.Open(root);
        foreach (var version in versions)
        {
            index.Write(Batch(Rows / (version % 10), version));
            index.Flush();
        }
    }

    private static KeyValuePair<byte[], byte[]?>[] StateAt(int version) =>
        version == 0 ? [] : [.. Batch(Rows / version, version), .. StateAt(version - 1).Skip(Rows / version)];

    private Dictionary<string, byte[]> ReadFiles() => Directory.GetFiles(Folder)
        .Where(static file => new FileInfo(file).Length > 0).ToDictionary(static file => file, File.ReadAllBytes);

    private void Damage(string damage, int places)
    {
        Save(_root, 11);
        Save(_root, 12, 13);
        var foreign = ReadFiles();
        Directory.Delete(Folder, recursive: true);
        Save(_root, 1);
        var old = ReadFiles();
        Save(_root, 2, 3);
        var (files, random, noticed) = (ReadFiles(), new Random(1), 0);
        var states = Enumerable.Range(0, 4).Select(StateAt).ToArray();
        foreach (var (name, bytes) in files.SelectMany(file => Enumerable.Repeat(file, file.Key.Contains("OPTIONS") ? 1 : places)))
        {
            foreach (var file in damage == "old" ? old.Concat(files) : files) File.WriteAllBytes(file.Key, file.Value);
            // Half of the places are near the end, where a table has its metadata.
            var at = bytes.Length - 1 - random.Next(random.Next(2) == 0 ? bytes.Length : Math.Min(bytes.Length, 2_000));
            var damaged = damage switch
            {
                "cut" => bytes[..at],
                "flipped" => [.. bytes[..at], (byte)(bytes[at] ^ (1 << random.Next(8))), .. bytes[(at + 1)..]],
                "old" => old.GetValueOrDefault(name),
                "foreign" => foreign.GetValueOrDefault(name),
                _ => null,
            };
            if (damaged is null) File.Delete(name);
            else File.WriteAllBytes(name, damaged);

            using var index = RocksIndex.Open(_root);
            if (!IsUnharmed(index)) noticed++;
            index.Clear();
            Assert.Empty(Directory.GetFiles(Folder));
        }

        Assert.InRange(noticed, 3, int.MaxValue);
        Save(_root, 1);
        using var mended = RocksIndex.Open(_root);
        Assert.Equal(Text(states[1]), Text(All(mended)));

        bool IsUnharmed(RocksIndex index)
        {
            var possible = states.ToList();
            var reads = Enumerable.Range(0, Rows / 20).Select(i => (Action)(() =>
            {
                var value = index.TryGet(Key(20 * i), out var cached) ? cached : index.Get(Key(20 * i));
                possible.RemoveAll(state => !state.ElementAtOrDefault(20 * i).Value.AsSpan().SequenceEqual(value));
            }));
            var failures = reads.Append(() => possible.RemoveAll(state => !Text(state).SequenceEqual(Text(All(index)))))
                .Select(static read => Record.Exception(read)).OfType<Exception>().ToList();
            Assert.All(failures, static failure => Assert.IsType<IOException>(failure));
            Assert.NotEmpty(possible);
            return failures.Count == 0 && possible.Contains(states[^1]);
        }
    }
}
