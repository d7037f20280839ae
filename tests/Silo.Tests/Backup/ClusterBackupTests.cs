using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Headers;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Up;
using OrleansKv.DataTypes;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Up;
using OrleansKv.Storage.Postgres;
using OrleansKv.Versioning;

namespace OrleansKv.Silo.Backup;

/// <summary><c>kv backup FILE --url URL</c>.</summary>
public sealed partial class ClusterBackupTests : IDisposable
{
    private readonly DataDirectory _data = new();
    private readonly DataDirectory _backups = new();
    private readonly HttpClient _http = new();
    private readonly ConcurrentBag<string?> _passes = [];

    private string Target => Path.Combine(_backups.Info.FullName, "backup");

    public void Dispose()
    {
        _data.Dispose();
        _backups.Dispose();
        _http.Dispose();
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task A_backup_succeeds_only_when_it_is_whole_and_a_failed_one_changes_neither_the_file_nor_the_age()
    {
        await using var up = await StartAsync(new UpSettings(3, 0, _data.Settings));
        await FillAsync(up);
        Assert.Contains("could not be written", await RunAsync(1, new ClosedPipe(), "backup", "-", "--url", up.Url));
        Assert.Equal("", await LastBackupAsync(up));

        using var pipe = new MemoryStream();
        Assert.DoesNotContain("Warning", await RunAsync(0, pipe, "backup", "-", "--url", up.Url));
        Assert.Contains("43 records", await RunAsync(0, new MemoryStream(pipe.ToArray()), "backup", "-", "--verify"));
        Assert.Contains("cut off", await RunAsync(1, new MemoryStream(pipe.ToArray()[..^1]), "backup", "-", "--verify"));
        Assert.NotEqual("", await LastBackupAsync(up));

        await using (var flaky = await StartFlakyDoorAsync(up))
        {
            Assert.Contains("43 records", await RunAsync(0, "backup", Target, "--url", flaky.Urls.Single()));
            Assert.True(Guid.TryParse(Assert.Single(_passes.Distinct()), out _));
            var dead = flaky.Urls.Single();
            await flaky.StopAsync();
            Assert.Contains("No cluster answers", await RunAsync(1, "backup", Target, "--url", dead));
            await RunAsync(0, "backup", Target, "--url", dead, "--fallback-url", up.Url);
        }

        await PutAsync(up, "one", """{"n":1}""");
        await up.Cluster.KillAsync("node-3");
        var (good, age) = (await File.ReadAllBytesAsync(Target), await LastBackupAsync(up));
        Assert.Contains("'one' (n=1, w=1): node-3 did not answer", await RunAsync(1, "backup", Target, "--url", up.Url, "--wait", "1"));
        Assert.Equal(good, await File.ReadAllBytesAsync(Assert.Single(Directory.GetFiles(_backups.Info.FullName))));
        await RunAsync(0, "store", "check", Target);
        var watch = Stopwatch.StartNew();
        Assert.Contains("43 records", await RunAsync(1, "backup", Target, "--url", up.Url, "--allow-incomplete", "--wait", "4"));
        Assert.True(watch.Elapsed.TotalSeconds >= 4, "It did not wait for the node.");
        Assert.Contains("gaps, but none in 'b'", await RunAsync(0, "restore", Target, "--url", up.Url, "--bucket", "b"));
        Assert.Contains("is incomplete", await RunAsync(1, "restore", Target, "--url", up.Url, "--bucket", "one"));
        Assert.Contains("INCOMPLETE", await RunAsync(1, "backup", Target, "--verify"));
        Assert.Equal(age, await LastBackupAsync(up));

        var waiting = RunAsync(0, "backup", Target, "--url", up.Url);
        await up.Cluster.RestartAsync("node-3");
        Assert.Contains("43 records", await waiting);
    }

    [Fact]
    public async Task A_directory_with_a_catalog_is_not_that_of_a_new_cluster_without_one()
    {
        await using (var own = await StartAsync(new UpSettings(1, 0, _data.Settings)))
            await PutAsync(own, "b", "{}");
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        await using var other = builder.Build();
        other.MapGet("/v1/cluster", static () => """{"nodes":[{"node":"node-1"}],"catalog":{"identity":null,"featureLevel":3}}""");
        await other.StartAsync();
        Assert.Contains("another cluster", await RunAsync(1, "backup", Target, "--data", _data.Info.FullName, "--url", other.Urls.First()));
    }

    [Fact]
    public async Task The_directory_of_another_cluster_is_refused_although_its_nodes_have_the_same_names()
    {
        await using var other = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory));
        await PutAsync(other, "b", "{}");
        string[] command = ["backup", Target, "--data", _data.Info.FullName];
        await using (var own = await StartAsync(new UpSettings(1, 0, _data.Settings)))
        {
            await PutAsync(own, "b", "{}");
            Assert.Contains("another cluster", await RunAsync(1, [.. command, "--url", other.Url]));
            Assert.Contains("another cluster", await RunAsync(1, [.. command, "--port", $"{new Uri(other.Url).Port}"]));
            Assert.False(Path.Exists(Target));
            await RunAsync(0, [.. command, "--url", own.Url]);
            Assert.NotEqual("", await LastBackupAsync(own));
        }

        Assert.Contains("another cluster", await RunAsync(1, [.. command, "--url", other.Url]));
        Directory.Delete(Target, recursive: true);
        foreach (var (variable, expected, reason) in new[] { (other.Url, 1, "another cluster"), ("ftp://wrong", 2, "KV_URL must be") })
        {
            var job = new ChildProgram(["dotnet", typeof(KvCommandLine).Assembly.Location, .. command]);
            job.Environment["KV_URL"] = variable;
            var (code, _, error) = await job.RunAsync();
            Assert.Contains(reason, error);
            Assert.Equal((expected, false), (code, Path.Exists(Target)));
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_copy_whose_owner_cannot_be_checked_says_so_and_stopped_data_is_not_taken_for_a_running_cluster()
    {
        var data = Path.Combine(_backups.Info.FullName, "data");
        await using var other = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory) { HasKeys = true });
        string url;
        await using (var own = await StartAsync(new UpSettings(1, 0, _data.Settings) { HasKeys = true }))
        {
            url = own.Url;
            Assert.Contains("without checking", await RunAsync(0, "backup", data, "--data", _data.Info.FullName, "--url", url));
        }

        Assert.Contains("no node runs on it", await RunAsync(1, "backup", Target, "--data", data, "--url", other.Url));
        Assert.Contains("does not answer", await RunAsync(0, "backup", Target, "--data", data, "--url", url));
        string[] command = ["dotnet", typeof(KvCommandLine).Assembly.Location, "backup", Target + ".kvb", "--url", url];
        var (code, _, error) = await new ChildProgram(command) { Directory = _backups.Info.FullName }.RunAsync();
        Assert.Equal((1, true), (code, error.Contains("No cluster answers")));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Keys_that_are_damaged_on_all_replicas_are_named_and_a_write_or_a_restore_mends_them()
    {
        await using (var first = await StartAsync(new UpSettings(3, 0, _data.Settings)))
        {
            await PutAsync(first, "b", "{}");
            foreach (var key in new[] { "ada", "bob" }) await PutAsync(first, $"b/keys/{key}", "to be damaged");
            await PutAsync(first, "agreed", """{"consistency":"linearizable"}""");
            await PutAsync(first, "agreed/keys/eve", "to be damaged");
            await PutAsync(first, "other/keys/k", "1");
            await RunAsync(0, "backup", Target, "--url", first.Url);
        }

        foreach (var log in _data.Info.GetFiles("0*.log", SearchOption.AllDirectories))
        {
            var text = await File.ReadAllTextAsync(log.FullName, Encoding.Latin1);
            await File.WriteAllTextAsync(log.FullName, text.Replace("to be damaged", "is now broken"), Encoding.Latin1);
        }

        await RunAsync(0, "backup", Target + "-dir", "--data", _data.Info.FullName, "--port", $"{TestPorts.Free(1)}");
        await using var up = await StartAsync(new UpSettings(3, 0, _data.Settings));
        var said = await RunAsync(1, "backup", Target + "-rest", "--url", up.Url, "--allow-incomplete", "--wait", "5");
        Assert.All(["ada", "bob"], key => Assert.Contains($"The key '{key}' of 'b' is damaged", said));
        Assert.Contains("The key 'eve' of 'agreed' is damaged", said);
        await RunAsync(0, "restore", Target, "--url", up.Url, "--bucket", "agreed");
        await RunAsync(0, "restore", Target + "-dir", "--url", up.Url, "--bucket", "other");
        await RunAsync(0, "restore", Target, "--url", up.Url, "--bucket", "b", "--prefix", "bob");
        await PutAsync(up, "b/keys/ada", "new");
        Assert.Contains("4 records", await RunAsync(0, "backup", Target, "--url", up.Url));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task It_takes_an_administrator_and_has_the_hashes_of_access_keys_but_no_secret()
    {
        await using var up = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory) { HasKeys = true });
        await using var standby = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory) { HasKeys = true });
        var (key, linkKey) = (Target + ".key", Target + ".link");
        await File.WriteAllTextAsync(key, up.Key);
        await File.WriteAllTextAsync(linkKey, standby.Key);
        string[] door = ["--url", up.Url, "--key-file", key];
        await RunAsync(0, ["replicate", "add", "dr", "--to", standby.Url, "--buckets", "b", "--to-key-file", linkKey, .. door]);
        Assert.Contains("administrator's key", await RunAsync(1, "backup", Target, "--url", up.Url));
        await RunAsync(0, ["backup", Target, .. door]);
        await using var file = File.OpenRead(Target);
        var catalog = (await BackupReader.OpenAsync(file, Target, default)).Header.Catalog.Changes;
        Assert.Contains("\"Hash\":\"", catalog);
        Assert.All([up.Key!, standby.Key!, standby.Url], secret => Assert.DoesNotContain(secret, catalog));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_deletion_during_a_backup_that_is_not_of_one_moment_is_named()
    {
        await using var up = await StartAsync(new UpSettings(1, 0, _data.Settings));
        await PutAsync(up, "b", """{"conflict":"lww"}""");
        await PutAsync(up, "b/keys/k", "1");
        await using var door = await StartFlakyDoorAsync(up, () => RunAsync(0, "empty", "b", "--yes", "--no-wait", "--url", up.Url));
        Assert.Contains("Keys of 'b' were emptied", await RunAsync(0, "backup", Target, "--url", door.Urls.Single()));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Set_aside_writes_and_values_larger_than_a_page_are_in_it_once()
    {
        await using var up = await StartAsync(new UpSettings(1, 0, _data.Settings));
        await PutAsync(up, "b", """{"consistency":"linearizable"}""");
        await PutAsync(up, "b.set-aside", "{}");
        for (var i = 0; i < 3; i++) await PutAsync(up, "b.set-aside/keys/k", new string((char)('a' + i), 1_000_000));
        await using var door = await StartFlakyDoorAsync(up);
        await RunAsync(0, "backup", Target, "--url", door.Urls.Single());
        await using var file = File.OpenRead(Target);
        var pieces = await (await BackupReader.OpenAsync(file, Target, default)).ReadAsync(default).ToListAsync();
        Assert.Equal(3, Assert.Single(Assert.Single(pieces).Records()).Set.Siblings.Length);
        Assert.InRange(file.Length, 1, 100_000);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Values_that_have_their_type_from_the_default_properties_are_in_it()
    {
        var settings = new UpSettings(1, 0, StoreSettings.Memory)
        {
            Configure = static options =>
            {
                var counters = options.Coordination.DefaultBucket with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter };
                return options with { Coordination = options.Coordination with { DefaultBucket = counters } };
            },
        };
        await using var up = await UpApplication.StartAsync(settings, default);
        using var increment = new StringContent("""{"increment":5}""", Encoding.UTF8, "application/json");
        (await _http.PostAsync($"{up.Url}/v1/buckets/b/keys/k", increment)).EnsureSuccessStatusCode();
        Assert.Contains("Backed up 1 records", await RunAsync(0, "backup", Target, "--url", up.Url));
    }

    [Theory]
    [InlineData("- --data d")]
    [InlineData("f --data d --stream")]
    [InlineData("f --verify --port 1")]
    [InlineData("f --wait 0")]
    public Task Options_that_contradict_each_other_are_refused(string arguments) => RunAsync(2, ["backup", .. arguments.Split(' ')]);

    [Fact]
    [Trait("Part", "slow")]
    public async Task Postgres_stores_are_backed_up_right_after_a_start_with_a_node_down()
    {
        var server = new PostgresServer();
        await server.InitializeAsync();
        try
        {
            var settings = new UpSettings(3, 0, new StoreSettings(StoreKind.Postgres) { ConnectionString = server.ConnectionString });
            await using (var first = await StartAsync(settings)) await FillAsync(first);
            await using var up = await StartAsync(settings);
            Assert.Contains("43 records", await RunAsync(0, "backup", Target, "--url", up.Url));
            await up.Cluster.KillAsync("node-2");
            Assert.Contains("43 records", await RunAsync(0, "backup", Target, "--url", up.Url));
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_damaged_Postgres_row_fails_the_backup_although_the_index_lacks_it()
    {
        var server = await PostgresServer.StartPrivateAsync();
        try
        {
            const string Flip = """UPDATE "kv_node-1".records SET checksum = checksum # 1 WHERE bucket = 'b'""";
            var settings = new UpSettings(1, 0, new StoreSettings(StoreKind.Postgres) { ConnectionString = server.ConnectionString });
            await using (var first = await StartAsync(settings)) await PutAsync(first, "b/keys/k", "1");
            await server.ExecuteAsync(Flip);
            await using var up = await StartAsync(settings);
            Assert.Contains("The key 'k' of 'b' is damaged", await RunAsync(1, "backup", Target, "--url", up.Url, "--wait", "5"));
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    private static Task<UpApplication> StartAsync(UpSettings settings) => UpApplication.StartAsync(
        settings with { Configure = static options => options with { Ring = options.Ring with { KeyRanges = 16 } } }, default);

    private static Task<string> RunAsync(int exitCode, params string[] arguments) => RunAsync(exitCode, new MemoryStream(), arguments);

    private static async Task<string> RunAsync(int exitCode, Stream pipe, params string[] arguments)
    {
        using StringWriter output = new(), error = new();
        var code = await KvCommandLine.RunAsync(arguments, output, error, new DataConsole { Input = pipe, Output = pipe, Error = error });
        Assert.True(code == exitCode, $"Exit code {code}: {output}{error}");
        if (arguments is ["backup", "-", "--url", ..]) Assert.Equal("", $"{output}");
        return $"{output}{error}";
    }

    [GeneratedRegex(@"LastBackup[^:]*:(\d+)")]
    private static partial Regex LastBackup();

    /// <summary>The gauge is shared by all clusters of the test process, so this reads the catalog.</summary>
    private async Task<string> LastBackupAsync(UpApplication up) =>
        LastBackup().Match(await _http.GetStringAsync($"{up.Url}/v1/cluster/backup")).Groups[1].Value;

    /// <summary>A proxy that breaks one page off, damages one and refuses one.</summary>
    private async Task<WebApplication> StartFlakyDoorAsync(UpApplication up, Func<Task>? meanwhile = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        var (door, count) = (builder.Build(), 0);
        door.Run(async context =>
        {
            var (asked, number) = (context.Request, Interlocked.Increment(ref count));
            if (number == 2 && meanwhile is not null) await meanwhile();
            if (asked.Query.ContainsKey("range")) _passes.Add(asked.Headers["X-Kv-Backup-Pass"]);
            using var request = new HttpRequestMessage(new HttpMethod(asked.Method), $"{up.Url}{asked.Path}{asked.QueryString}");
            if (asked.ContentType is { } type) request.Content = new StreamContent(asked.Body) { Headers = { ContentType = new(type) } };
            using var answer = await _http.SendAsync(request);
            var body = await answer.Content.ReadAsByteArrayAsync();
            context.Response.StatusCode = number == 3 ? StatusCodes.Status502BadGateway : (int)answer.StatusCode;
            if (number == 5) body[^1] ^= 1;
            if (number == 7) context.Abort();
            else if (body.Length > 0) await context.Response.Body.WriteAsync(body);
        });
        await door.StartAsync();
        return door;
    }

    private async Task FillAsync(UpApplication up)
    {
        await PutAsync(up, "agreed", """{"consistency":"linearizable"}""");
        await PutAsync(up, "counts", """{"conflict":"merge","type":"counter"}""");
        await Task.WhenAll(Enumerable.Range(0, 40).Select(i => PutAsync(up, $"b/keys/é{i}", "1")));
        foreach (var path in new[] { "agreed/keys/k", "b/keys/short?ttl=1h", "b/keys/é0" }) await PutAsync(up, path, "2");
        (await _http.DeleteAsync($"{up.Url}/v1/buckets/b/keys/é1")).EnsureSuccessStatusCode();
        using var increment = new StringContent("""{"increment":5}""", Encoding.UTF8, "application/json");
        (await _http.PostAsync($"{up.Url}/v1/buckets/counts/keys/k", increment)).EnsureSuccessStatusCode();
    }

    private async Task PutAsync(UpApplication up, string path, string value)
    {
        using var content = new StringContent(value, new MediaTypeHeaderValue("application/json"));
        using var answer = await _http.PutAsync($"{up.Url}/v1/buckets/{path}", content);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }

    private sealed class ClosedPipe : MemoryStream
    {
        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            Length > 1_000 ? throw new IOException("Broken pipe", 32) : base.WriteAsync(buffer, cancellationToken);
    }
}
