using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Redis;
using OrleansKv.Services.Backup;
using OrleansKv.Silo.Linearizable;
using OrleansKv.Silo.Released;
using OrleansKv.Silo.Up;
using static OrleansKv.Silo.Backup.RestoreCluster;

namespace OrleansKv.Silo.Backup;

/// <summary><c>kv restore</c> into new clusters.</summary>
[Trait("Part", "slow")]
public sealed partial class RestoreRecoveryTests(RestoreCluster cluster) : IClassFixture<RestoreCluster>, IDisposable
{
    private static readonly string[] Keys = [.. Enumerable.Range(0, 30).Select(static i => $"k{i}")];

    private readonly DataDirectory _data = new();

    public void Dispose() => _data.Dispose();

    [Fact]
    public async Task Every_kind_is_restored_with_a_node_down_which_gets_its_keys_when_it_returns()
    {
        foreach (var kind in Kinds.Keys) await cluster.FillAsync(kind, kind, Keys);
        var file = await cluster.BackUpAsync();
        await using var up = await StartAsync(new UpSettings(3, 0, _data.Settings));
        await up.SucceedAsync("PUT ready", HttpCalls.Linearizable);
        await up.Cluster.KillAsync("node-3");
        foreach (var kind in Kinds.Keys) await KvAsync(up, $"restore {file} --bucket {kind}");
        await AssertAllThereAsync();
        await up.Cluster.RestartAsync("node-3");
        await AssertAllThereAsync();
        await KvAsync(up, "status --wait-healthy");
        await AssertAllThereAsync();

        async Task AssertAllThereAsync()
        {
            foreach (var kind in Kinds.Keys) Assert.Equal(await ReadAsync(cluster.Up, kind, Keys), await ReadAsync(up, kind, Keys));
        }
    }

    [Fact]
    public async Task A_returned_node_denies_no_key_while_its_hints_take_longer_than_the_time_to_catch_up()
    {
        const int count = 45_000;
        await cluster.FillAsync("many", "single");
        var rows = string.Concat(Enumerable.Range(0, count).Select(static i => $"k{i},{i:D100}\n").Prepend("id,x\n"));
        await KvAsync(cluster.Up, "import - --bucket many", input: new MemoryStream(Encoding.UTF8.GetBytes(rows)));
        var file = await cluster.BackUpAsync();
        var settings = new UpSettings(3, 0, _data.Settings)
        {
            Configure = static node => node with
            {
                Ring = node.Ring with { KeyRanges = 16 },
                Handoff = node.Handoff with { BytesPerSecond = 1 << 16, MaxSlowdown = 1 },
            },
        };
        await using var up = await UpApplication.StartAsync(settings, default);
        await up.SucceedAsync("PUT ready", HttpCalls.Linearizable);
        await up.Cluster.KillAsync("node-3");
        Assert.Contains("node-3 was down", await KvAsync(up, $"restore {file} --bucket many"));
        await up.Cluster.RestartAsync("node-3");
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (var i = 0; (long)(await up.SucceedAsync("GET /v1/cluster")).Json["summary"]!["hints"]! > 0; i += 20)
        {
            Assert.DoesNotContain("404", await ReadAsync(up, "many", Enumerable.Range(i, 20).Select(static key => $"k{key % count}")));
            await pace.WaitForNextTickAsync(patience.Token);
        }
    }

    [Fact]
    public async Task A_restore_says_what_it_waits_for_and_goes_on_when_a_node_has_restarted()
    {
        await cluster.Up.SucceedAsync("PUT all", """{"consistency":"strong","r":1,"w":"all"}""");
        await Task.WhenAll(Keys.Select(key => cluster.Up.SucceedAsync($"PUT all/keys/{key}", key)));
        var bytes = await File.ReadAllBytesAsync(await cluster.BackUpAsync());
        await using var up = await StartAsync(new UpSettings(3, 0, _data.Settings));
        var (pipe, said) = (new Pipe(new PipeOptions(pauseWriterThreshold: 0)), new LastLine());
        var restoring = KvAsync(up, "restore - --bucket all", input: pipe.Reader.AsStream(), said: said);
        await pipe.Writer.WriteAsync(bytes.AsMemory(0, bytes.Length / 2));
        await SaysAsync("Waiting for more of the backup");
        await up.Cluster.KillAsync("node-2");
        await pipe.Writer.WriteAsync(bytes.AsMemory(bytes.Length / 2));
        await pipe.Writer.CompleteAsync();
        await SaysAsync("node-2");
        await up.Cluster.RestartAsync("node-2");
        await restoring;
        Assert.Equal(Keys, await ReadAsync(up, "all", Keys));

        Task SaysAsync(string text) => Eventually.TrueAsync(() => Task.FromResult(said.Text.Contains(text)), () => $"{said} has {text}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Access_keys_come_back_on_request_beside_the_clusters_own_and_a_revoked_one_stays_revoked(bool ofDirectory)
    {
        var settings = new UpSettings(1, 0, _data.Settings) { HasKeys = true };
        await using var old = await UpApplication.StartAsync(settings, default);
        await old.SucceedAsync("PUT b/keys/k", "1");
        var shop = KeyText().Match(await KvAsync(old, "keys add shop --read b"));
        var backup = await cluster.BackUpAsync(ofDirectory ? $"--data {_data.Info.FullName}" : "--stream", old);
        await KvAsync(old, $"restore {backup}");
        await KvAsync(old, $"restore {backup} --access-keys");

        await using var open = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory));
        Assert.Contains("2 access keys were skipped", await KvAsync(open, $"restore {backup}"));
        Assert.Contains("Restored 2 access keys", await KvAsync(open, $"restore {backup} --access-keys"));
        await AnswersAsync(open, 401);
        await AnswersAsync(open, 200, shop.Value);

        using var data = new DataDirectory();
        await using var locked = await StartAsync(new UpSettings(1, 0, data.Settings) { HasKeys = true });
        await KvAsync(locked, "keys add shop --read other");
        Assert.Contains($"is called 'shop-{shop.Groups[1]}'", await KvAsync(locked, $"restore {backup} --access-keys"));
        foreach (var key in new[] { shop.Value, locked.Key! }) await AnswersAsync(locked, 200, key);
        // The backup's configured key is in no node's settings here.
        await AnswersAsync(locked, 401, old.Key);
        await locked.SucceedAsync($"DELETE /v1/keys/{shop.Groups[1]}");
        Assert.Contains("stays revoked", await KvAsync(locked, $"restore {backup} --access-keys"));
        await AnswersAsync(locked, 401, shop.Value);

        static Task AnswersAsync(UpApplication up, int status, string? key = null) => Eventually.TrueAsync(
            async () => (await up.SendAsync("GET b/keys/k", null, key is null ? [] : [$"Authorization: Bearer {key}"])).Status == status,
            $"the answer is {status}");
    }

    [Fact]
    public async Task A_Redis_database_comes_back_as_another_one()
    {
        var port = TestPorts.Free(1);
        await using var up = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory) { Redis = new() { Port = port } });
        using var redis = await RespClient.ConnectAsync(port);
        await redis.RunAsync("HSET h f v; SET t v EXAT 4000000000; SADD \xff a");
        var file = await cluster.BackUpAsync(of: up);
        await redis.RunAsync("DEL h t; SELECT 9; GET t");
        await KvAsync(up, $"restore {file} --bucket redis-0 --as redis-9");
        Assert.Equal("$1 v; :4000000000; *1 $1 a", await redis.RunAsync("HGET h f; EXPIRETIME t; SMEMBERS \xff"));
    }

    [Fact]
    public async Task A_link_sends_restored_keys_and_its_read_only_copy_is_left_out_of_a_restore()
    {
        await using var source = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory));
        await using var target = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory));
        foreach (var bucket in new[] { "names", "sent" }) await source.SucceedAsync($"PUT {bucket}", HttpCalls.Linearizable);
        await source.SucceedAsync("PUT names/keys/k", "1");
        await source.SucceedAsync("PUT sent/keys/own", "2");
        var file = await cluster.BackUpAsync(of: source);
        await KvAsync(source, $"replicate add west --to {target.Url} --buckets sent");
        await KvAsync(source, "replicate wait west");
        await KvAsync(source, $"restore {file} --bucket names --as sent --yes");
        await KvAsync(source, "replicate wait west");
        Assert.Equal(["1", "2"], await ReadAsync(target, "sent", "k", "own"));
        Assert.Contains("which the link 'west' fills", await KvAsync(target, $"restore {file} --yes", 1));
        Assert.Equal(["1"], await ReadAsync(target, "names", "k"));
    }

    [Theory]
    [MemberData(nameof(ReleasedDataTests.Releases), MemberType = typeof(ReleasedDataTests))]
    public async Task The_directories_of_an_earlier_release_are_restored_and_name_the_nodes_that_are_missing(string release)
    {
        await ReleasedDataTests.ExtractAsync(release, _data.Info.FullName);
        await using var up = await StartAsync(new UpSettings(5, 0, StoreSettings.Memory));
        var said = await RestoreAsync(nodes: 2, code: 1);
        Assert.Contains("no copy of these nodes: node-3, node-4, node-5", said);
        Assert.Contains("key ranges may lack acknowledged writes", said);
        Assert.DoesNotContain("missing", await RestoreAsync(nodes: 5, code: 0));
        await ReleasedDataTests.AssertKeysAsync(release, up);

        async Task<string> RestoreAsync(int nodes, int code)
        {
            var copies = _data.Info.GetDirectories("node-*").OrderBy(static each => each.Name).Take(nodes)
                .Select(static each => new { node = each.Name, directory = each.Name, files = StoreCopy.FilesIn(each.FullName) });
            var manifest = JsonSerializer.Serialize(new { format = 1, nodes = copies });
            await File.WriteAllTextAsync(Path.Combine(_data.Info.FullName, BackupManifest.FileName), manifest);
            return await KvAsync(up, $"restore {_data.Info.FullName}", code);
        }
    }

    [Fact]
    public async Task The_directory_of_a_node_that_has_left_is_not_restored()
    {
        await using var old = await StartAsync(new UpSettings(4, 0, _data.Settings));
        await old.SucceedAsync("PUT b/keys/k", "1");
        var former = await cluster.BackUpAsync($"--data {Path.Combine(_data.Info.FullName, "node-4")}", old);
        await KvAsync(old, "plan leave node-4 --now");
        var members = await cluster.BackUpAsync($"--data {_data.Info.FullName}", old);

        Assert.Contains("The copy of node-4 is left out", await KvAsync(old, $"restore {former} {members} --bucket b --as copy"));
        Assert.Equal(["1"], await ReadAsync(old, "copy", "k"));
    }

    [GeneratedRegex("orleanskv_([0-9a-f]+)_[0-9a-f]+")]
    private static partial Regex KeyText();

    /// <summary>Can be read while a command writes.</summary>
    private sealed class LastLine : StringWriter
    {
        public string Text { get; private set; } = "";

        public override void WriteLine(string? value) => base.WriteLine(Text = value ?? "");
    }
}
