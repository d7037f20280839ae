using Xunit.Abstractions;

namespace OrleansKv.Silo.Up;

/// <summary>Whatever happens to the index files of a real process, the log decides what it answers.</summary>
[Trait("Part", "slow")]
public sealed class IndexFileTests : IAsyncLifetime, IDisposable
{
    private const string Rebuild = "Building the index";

    private readonly DataDirectory _data = new();
    private readonly ITestOutputHelper _output;
    private readonly LoneNode _node;
    private readonly KnownKeys _keys;

    public IndexFileTests(ITestOutputHelper output)
    {
        (_output, _node) = (output, new LoneNode(_data.Info.FullName));
        _keys = new KnownKeys(_node);
    }

    private string Index => Path.Combine(_data.Info.FullName, "index");

    public async Task InitializeAsync()
    {
        await _node.CreateAsync();
        await _keys.EachAsync(Enumerable.Range(0, KnownKeys.Count), key => _keys.PutAsync(key, 100));
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    public void Dispose() => _data.Dispose();

    [Fact]
    public async Task Index_files_that_are_deleted_cut_short_or_flipped_change_no_answer()
    {
        // The first two leave the rows that a start reads whole, so that a request meets the damage.
        (string Name, string Files, Action<string> Damage)[] faults =
        [
            ("flipped among the hashes", "*.sst", static file => Flip(file, 0.3)),
            ("flipped among the names", "*.sst", static file => Flip(file, 0.75)),
            ("cut short", "*.sst", Cut),
            ("deleted", "*.sst", File.Delete),
            ("flipped", "MANIFEST-*", static file => Flip(file, 0.5)),
            ("cut short", "MANIFEST-*", Cut),
            ("deleted", "CURRENT", File.Delete),
        ];
        foreach (var (name, pattern, damage) in faults)
        {
            _output.WriteLine($"{pattern} {name}");
            await _keys.ChangeAsync(200);
            await _node.StopAsync();
            var files = Directory.GetFiles(Index, pattern);
            Assert.NotEmpty(files);
            Array.ForEach(files, damage);
            await _node.StartAsync();
            await _keys.AssertIntactAsync();
            // A shorter manifest may describe an older index, which a replay brings up to date.
            if (pattern == "*.sst") await AwaitRebuildAsync();
        }
    }

    [Fact]
    public async Task An_index_that_is_deleted_under_load_is_rebuilt_even_if_the_rebuild_is_killed()
    {
        await _keys.ChangeAsync(500, () => new ChildProgram("rm", "-r", Index).SucceedAsync());
        // Enough for a flush, which misses the directory.
        await _keys.EachAsync(Enumerable.Range(0, 200), key => _keys.PutAsync(key, 100_000));
        await AwaitRebuildAsync();
        await _keys.AssertIntactAsync();
        await _keys.ChangeAsync(500, _node.KillAsync);
        Directory.Delete(Index, recursive: true);
        _node.Launch();
        await AwaitRebuildAsync();
        await _node.KillAsync();
        await _node.StartAsync();
        await _keys.AssertIntactAsync();
    }

    [Fact]
    public async Task An_index_from_before_deletes_and_compaction_brings_no_key_back()
    {
        const int Deleted = KnownKeys.Count / 2;
        await _node.StopAsync();
        var yesterday = Directory.GetFiles(Index).ToDictionary(static file => file, File.ReadAllBytes);
        await _node.StartAsync();
        await _keys.EachAsync(Enumerable.Range(0, Deleted), _keys.DeleteAsync);
        await _node.UntilAsync("the tombstones are reaped", async () => await _node.MetricAsync("kv_reaped_total") >= Deleted);
        await PutBackAsync();

        var segments = Directory.GetFiles(_data.Info.FullName, "*.log");
        await _node.UntilAsync("compaction removes the segments with the deletes", async () =>
        {
            await _keys.EachAsync(Enumerable.Range(Deleted, KnownKeys.Count - Deleted), key => _keys.PutAsync(key, 4_000));
            return !Array.Exists(segments, File.Exists);
        });
        await PutBackAsync();
        await AwaitRebuildAsync();

        async Task PutBackAsync()
        {
            await _node.KillAsync();
            Array.ForEach(Directory.GetFiles(Index), File.Delete);
            foreach (var (file, bytes) in yesterday) await File.WriteAllBytesAsync(file, bytes);
            await _node.StartAsync();
            await _keys.AssertIntactAsync();
        }
    }

    private static void Cut(string file)
    {
        using var stream = File.OpenWrite(file);
        stream.SetLength(stream.Length / 2);
    }

    private static void Flip(string file, double share)
    {
        var bytes = File.ReadAllBytes(file);
        bytes[(int)(bytes.Length * share)] ^= 1;
        File.WriteAllBytes(file, bytes);
    }

    private Task AwaitRebuildAsync() =>
        _node.UntilAsync("the index is rebuilt", () => Task.FromResult(_node.Log.Contains(Rebuild, StringComparison.Ordinal)));
}
