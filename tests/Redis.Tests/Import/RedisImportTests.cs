using System.IO.Compression;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using OrleansKv.Infra;
using OrleansKv.Redis.Listener;
using static OrleansKv.Redis.Import.ImportTarget;

namespace OrleansKv.Redis.Import;

/// <summary>Imports of files that real servers wrote.</summary>
public sealed partial class RedisImportTests(ImportTarget target) : IClassFixture<ImportTarget>, IAsyncLifetime
{
    private const string Packed = "--hash-max-ziplist-value 99999 --zset-max-ziplist-value 99999 --list-compress-depth 1 "
        + "--list-max-ziplist-size 4 --maxmemory-policy allkeys-lfu";

    private const string Plain = "--hash-max-ziplist-entries 0 --zset-max-ziplist-entries 0 --set-max-intset-entries 0 "
        + "--rdbcompression no --rdbchecksum no --maxmemory-policy allkeys-lru";

    public Task InitializeAsync() => target.FlushAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData(Packed)]
    [InlineData(Plain)]
    public async Task A_dump_imports_equal_and_a_second_time_changes_nothing(string settings)
    {
        using var source = new SourceServer(settings);
        var file = source.Fill().Save();
        var said = await target.ImportEqualAsync(source, file);
        Assert.Matches("(?s)it is a stream.*1 HyperLogLog.*name=lib' is left out", said);
        Assert.Equal(settings == Plain, said.Contains("no checksum"));
        Assert.Contains("\n0 written", await target.ImportAsync(1, file));
    }

    [Theory]
    [InlineData("redis-server-6.2", "empty stream")]
    [InlineData("redis-server-8.8", "array empty fields1 fields99 stream vectors")]
    [InlineData("valkey-server-9.1", "empty fields1 fields99 stream")]
    public async Task A_gzipped_dump_of_another_release_imports_equal_from_a_pipe(string release, string unfit)
    {
        using var source = new SourceServer();
        var pipe = PipeReader.Create(File.OpenRead(RdbReaderTests.PathOf(release))).AsStream();
        await target.ImportEqualAsync(source.Fill(), "-", pipe, [.. unfit.Split(' ').Select(static name => $"unfit-{name}")]);
    }

    /// <summary>With KV_WRITE_BASELINE, this rewrites the files in Dumps.</summary>
    [CondaTheory, Trait("Part", "slow")]
    [InlineData("redis-server=6.2")]
    [InlineData("redis-server=7.2")]
    [InlineData("redis-server=7.4")]
    [InlineData("redis-server=8.6")]
    [InlineData("redis-server=8.8")]
    [InlineData("valkey-server=9.0")]
    [InlineData("valkey-server=9.1")]
    public async Task Each_release_imports_equal_by_file_by_snapshot_and_by_scan(string package)
    {
        var release = package.Replace('=', '-');
        var home = Path.Combine(RepositoryFiles.Root, "artifacts", "redis-servers", release);
        var program = Path.Combine(home, "bin", package.Split('=')[0]);
        if (!File.Exists(program))
            await new ChildProgram("micromamba", "create", "-qy", "-p", home, "-c", "conda-forge", package).SucceedAsync();
        foreach (var settings in new[] { "", Packed, Plain })
        {
            using var source = new SourceServer(settings, program);
            var file = source.Fill().Save();
            foreach (var arguments in new[] { file, source.Url, $"{source.Url} --scan" })
                Assert.DoesNotContain("no snapshot", await target.ImportEqualAsync(source, arguments));
            if (settings == "" && Environment.GetEnvironmentVariable("KV_WRITE_BASELINE") == "1"
                && RdbReaderTests.Releases.Contains(release))
                await File.WriteAllBytesAsync(RdbReaderTests.PathOf(release), Gzip(await File.ReadAllBytesAsync(file)));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_dry_run_names_exactly_the_keys_that_the_import_leaves_out(bool scans)
    {
        using var source = new SourceServer("--databases 32");
        var value = new string('v', MaxValueBytes);
        source.Run($"SET fits {value}; SET string {value}v; RPUSH full {value} {value}; RPUSH list {value}e");
        source.Run($"SET {new string('k', 1_025)} 1; SET {new string('\u00ff', 342)} 1; SELECT 19; SET last 1; SELECT 17; SET taken 1");
        source.Run($"SELECT 20; MSET {string.Join(' ', Enumerable.Range(10, 30).Select(static i => $"beyond{i} 1"))}");
        await KvAsync(0, $"put db17 k v --url {target.Cluster.Url}");
        await target.RunAsync("RPUSH list old");
        var from = scans ? $"{source.Url} --scan" : source.Save();

        var dry = await target.ImportAsync(1, $"{from} --dry-run");
        Assert.Contains("3 checked, 35 not imported", dry);
        Assert.Equal(":1", await target.RunAsync("DBSIZE"));
        var said = await target.ImportAsync(1, from);

        Assert.Equal(dry.Split('\n')[..35].Order(), said.Split('\n')[..35].Order());
        Assert.Equal(35, UnfitIn(said).Length);
        foreach (var reason in "string has 300,001;list has 300,001;takes 1,025;takes 1,026;0 to 19;not linearizable;\"\\xff\\xff".Split(';'))
            Assert.Contains(reason, said);
        Assert.Equal(":3; *1 $3 old; +OK; $1 1", await target.RunAsync("DBSIZE; LRANGE list 0 -1; SELECT 19; GET last"));
        using var http = new HttpClient();
        Assert.Contains("\"n\":3", await http.GetStringAsync($"{target.Cluster.Url}/v1/buckets/db19"));
    }

    [Fact]
    public async Task Functions_fail_an_import_unless_a_partial_one_is_asked_for()
    {
        using var source = new SourceServer();
        source.Run("SET a 1").Call("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 1 end)");
        foreach (var from in new[] { source.Save(), source.Url, $"{source.Url} --scan" })
        {
            await target.FlushAsync();
            Assert.Matches("lib' is left out.*Add --partial", await target.ImportAsync(1, $"{from} --dry-run"));
            Assert.Contains("1 written, 1 not imported", await target.ImportAsync(1, from));
            Assert.Matches("warning: .*lib' is left out", await target.ImportEqualAsync(source, $"{from} --partial"));
        }
    }

    [Theory]
    [InlineData("f7 810102030405060708 02 02  00", null)]
    [InlineData("f7 810102030405060708 02 01  02 00 01 00 00", null)]
    [InlineData("f7 810102030405060708 02 02  02 00 02 01 00", "outside of keys")]
    [InlineData("f7 810102030405060708 02 02  05 0178 00", "outside of keys")]
    [InlineData("f3 01 61626364 02 05 00", "attached to keys")]
    public async Task Data_of_a_module_fails_an_import_but_an_unused_module_does_not(string records, string? omitted)
    {
        var file = RdbReaderTests.FileOf("REDIS0013", $"{records}  00 016b 0176");
        var said = await target.ImportAsync(omitted is null ? 0 : 1, "-", new MemoryStream(file));
        if (omitted is null) Assert.DoesNotContain("left out", said);
        else Assert.Contains($"{omitted} is left out. Add --partial", said);
        Assert.Equal("$1 v", await target.RunAsync("GET k"));
        await target.ImportAsync(0, "- --partial", new MemoryStream(file));
    }

    [Fact]
    public async Task Without_a_cluster_a_dry_run_uses_the_default_limits()
    {
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using var source = new SourceServer();
        var line = $"import {source.Run("SETRANGE a 1048575 x; SETRANGE b 1048576 x").Save()} --url http://{closed.LocalEndPoint}";
        Assert.Matches("(?s)default limits.*key \"b\".*1 checked, 1 not", await KvAsync(1, $"{line} --dry-run"));
        Assert.Contains("No cluster answers", await KvAsync(6, line));
        Assert.Equal(new(new RedisOptions().BucketPrefix, new RedisOptions().Databases), DatabaseNames.Default);
    }

    [Fact]
    public async Task A_key_is_replaced_whole_unless_it_is_to_be_kept_and_an_expired_one_is_no_problem()
    {
        using var source = new SourceServer();
        var file = source.Run("DEBUG SET-ACTIVE-EXPIRE 0; HSET h new 1; SET s 1; XADD gone * a 1; PEXPIRE gone 1; DEBUG SLEEP 0.01").Save();
        await target.RunAsync("HSET h old 1; SET s 1 EX 9999");
        Assert.Contains("0 written, 2 kept as they were", await target.ImportAsync(0, $"{file} --if-absent"));
        Assert.Equal("*1 $3 old", await target.RunAsync("HKEYS h"));
        await target.ImportAsync(0, file);
        Assert.Equal("*1 $3 new; :-1; :2", await target.RunAsync("HKEYS h; TTL s; DBSIZE"));
    }

    [Fact]
    public async Task A_cut_or_damaged_file_changes_nothing()
    {
        using var source = new SourceServer();
        var file = source.Run("MSET a first b other").Save();
        var good = await File.ReadAllBytesAsync(file);
        byte[][] bad = [good[..5], good[..^1], good[..^9], [.. good[..^10], 0, .. good[^9..]], [.. good, .. good], Gzip(good)[..^1], []];
        foreach (var bytes in bad)
        {
            await File.WriteAllBytesAsync(file, bytes);
            Assert.Contains("damaged", await target.ImportAsync(1, $"{file} --keep-going"));
            if (bytes is not []) await target.ImportAsync(1, "-", PipeReader.Create(new MemoryStream(bytes)).AsStream());
        }

        Assert.Contains("--table do not apply", await target.ImportAsync(1, "- --table t", new MemoryStream(good)));
        Assert.Equal(":0", await target.RunAsync("DBSIZE"));
        await target.ImportEqualAsync(source, "-", new MemoryStream(Gzip(good)));
    }

    [Fact]
    public async Task The_commands_of_an_append_only_file_are_not_dropped_in_silence()
    {
        using var source = new SourceServer();
        source.Run("SET a 1; BGREWRITEAOF");
        var file = $"{source.Folder}/appendonlydir/appendonly.aof.1.base.rdb";
        await Eventually.TrueAsync(() => Task.FromResult(File.Exists(file)), "the base is written");
        await target.FlushAsync();
        Assert.Contains("add --partial", await target.ImportAsync(1, file));
        Assert.Equal(":0", await target.RunAsync("DBSIZE"));
        Assert.Contains(".incr.aof", await target.ImportEqualAsync(source, $"{file} --partial"));
        await target.FlushAsync();
        await File.AppendAllTextAsync(file, RespClient.Encode("DEL", "a"));
        Assert.Contains("has commands", await target.ImportAsync(1, file));
        Assert.Equal(":0", await target.RunAsync("DBSIZE"));
        Assert.Contains("has commands", await target.ImportAsync(1, $"{file} --keep-going"));
        Assert.Equal(":1", await target.RunAsync("DBSIZE"));
    }

    [Theory]
    [InlineData("db20", "'key':'k'", 0, 400)]
    [InlineData("db0", "'key':''", 0, 400)]
    [InlineData("db0", "'key':'k','expiresAt':0", 0, 400)]
    [InlineData("db0", "'key':'k','contentType':'text/plain'", 0, 400)]
    [InlineData("db0", "'key':'k'", MaxValueBytes + 1, 413)]
    public async Task A_node_refuses_a_whole_batch_that_has_a_bad_key(string bucket, string fields, int bytes, int status)
    {
        using var http = new HttpClient();
        var value = Convert.ToBase64String(new byte[bytes]);
        var body = $$"""{'bucket':'{{bucket}}','keys':[{'key':'good','value':''},{ {{fields}},'value':'{{value}}'}]}""".Replace('\'', '"');
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        var answer = await http.PostAsync($"{target.Cluster.Url}/v1/redis/keys", content);
        Assert.Equal((status, ":0"), ((int)answer.StatusCode, await target.RunAsync("DBSIZE")));
    }

    [Fact, Trait("Part", "slow")]
    public async Task An_import_outlasts_the_death_of_its_coordinator()
    {
        await using var cluster = await RedisCluster.StartAsync(3);
        using var source = new SourceServer();
        using var client = await cluster.ConnectAsync(2);
        var import = KvAsync(0, $"import {source.Run("DEBUG POPULATE 20000; SELECT 1; SET a 1").Save()} --url {cluster.Url}");
        await Eventually.TrueAsync(async () => await client.RunAsync("RANDOMKEY") is ['$', not '-', ..], "the import has begun");
        Assert.False(import.IsCompleted);
        Assert.True(await cluster.Up.Cluster.KillAsync("node-1"));
        await import;
        Assert.Equal(":20000; +OK; $1 1", await client.RunAsync("DBSIZE; SELECT 1; GET a"));
    }

    private static byte[] Gzip(byte[] bytes)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.SmallestSize)) gzip.Write(bytes);
        return packed.ToArray();
    }

    private sealed class CondaTheoryAttribute : TheoryAttribute
    {
        public CondaTheoryAttribute()
        {
            var folders = Environment.GetEnvironmentVariable("PATH")!.Split(Path.PathSeparator);
            if (!folders.Any(static folder => File.Exists(Path.Combine(folder, "micromamba")))) Skip = "It needs micromamba.";
        }
    }
}
