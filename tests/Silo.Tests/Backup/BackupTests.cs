using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Runtime.Versioning;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Up;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;

namespace OrleansKv.Silo.Backup;

/// <summary><c>kv backup</c> and <c>kv restore</c>.</summary>
public sealed class BackupTests : IDisposable
{
    private readonly DataDirectory _old = new();
    private readonly DataDirectory _new = new();
    private readonly DataDirectory _backups = new();
    private readonly HttpClient _http = new();
    private readonly StringWriter _output = new();
    private readonly StringWriter _error = new();

    public void Dispose()
    {
        foreach (var directory in new[] { _old, _new, _backups }) directory.Dispose();
        _http.Dispose();
    }

    [Fact]
    public async Task A_backup_of_three_running_nodes_is_restored_into_two_with_buckets_siblings_deletions_and_expiries()
    {
        string expiry;
        await using (var up = await UpApplication.StartAsync(new UpSettings(3, 0, _old.Settings), CancellationToken.None))
        {
            await PutBucketAsync(up, "two", """{"n": 2, "r": 1, "w": 2, "conflict": "lww"}""");
            foreach (var value in new[] { "older", "newer" }) await PutAsync(up, "two/keys/k", value);
            foreach (var value in new[] { "one", "two" }) await PutAsync(up, "b/keys/k", value);
            await PutAsync(up, "b/keys/gone", "x");
            await PutAsync(up, "b/keys/short?ttl=1h", "soon over");
            (await _http.DeleteAsync(UrlOf(up, "b/keys/gone"))).EnsureSuccessStatusCode();
            expiry = await ExpiryAsync(up);
            Assert.Equal(0, await RunAsync("backup", Backup("first"), "--data", _old.Info.FullName, "--port", PortOf(up)));
            await PutBucketAsync(up, "wide", """{"n": 3, "w": 3}""");
            Assert.Equal(0, await RunAsync("backup", Backup("second"), "--data", _old.Info.FullName, "--port", PortOf(up)));
            var manifest = BackupManifest.Read(new DirectoryInfo(Backup("first")));
            Assert.Equal(["node-1", "node-2", "node-3"], manifest.Nodes.Select(static node => node.Node));
            Assert.Equal(128, manifest.Cluster!.Value.GetProperty("keyRanges").GetInt32());
            Assert.DoesNotContain("No cluster", _output.ToString());
        }

        await using var fewer = await UpApplication.StartAsync(new UpSettings(2, 0, _new.Settings), CancellationToken.None);
        Assert.Equal(1, await RunAsync("restore", Backup("second"), "--port", PortOf(fewer)));
        Assert.Contains("The bucket 'wide' cannot be restored", _error.ToString());
        Assert.Equal(HttpStatusCode.NotFound, (await _http.GetAsync(UrlOf(fewer, "two/keys/k"))).StatusCode);

        Assert.Equal(0, await RunAsync("restore", Backup("first"), "--port", PortOf(fewer)));
        Assert.Contains("Restored 4 keys", _output.ToString());
        Assert.Contains("\"n\":2,\"r\":1,\"w\":2,\"conflict\":\"lww\"", await _http.GetStringAsync(UrlOf(fewer, "two")));
        Assert.Equal("newer", await _http.GetStringAsync(UrlOf(fewer, "two/keys/k")));
        Assert.Equal(HttpStatusCode.MultipleChoices, (await _http.GetAsync(UrlOf(fewer, "b/keys/k"))).StatusCode);
        var gone = await _http.GetAsync(UrlOf(fewer, "b/keys/gone"));
        Assert.Equal((HttpStatusCode.NotFound, true), (gone.StatusCode, gone.Headers.Contains("X-Kv-Context")));
        Assert.Equal(expiry, await ExpiryAsync(fewer));

        // Again, beside what was written since.
        await PutAsync(fewer, "two/keys/k", "newest");
        var before = await TagsAsync(fewer);
        Assert.Equal(0, await RunAsync("restore", Backup("first"), "--port", PortOf(fewer)));
        Assert.Equal(before, await TagsAsync(fewer));

        // As several machines would, each of which backs up its own node.
        var each = new[] { "node-1", "node-2", "node-3" };
        foreach (var node in each)
            Assert.Equal(0, await RunAsync("backup", Backup(node), "--data", Path.Combine(Backup("first"), node), "--port", PortOf(fewer)));
        Assert.Equal(0, await RunAsync(["restore", .. each.Select(Backup), "--yes", "--port", PortOf(fewer)]));
        Assert.Equal(before, await TagsAsync(fewer));

        // A lost end that was padded looks like a write that was under way.
        var log = Directory.GetFiles(Path.Combine(Backup("node-1"), "node-1"), "*.log").Max()!;
        var bytes = await File.ReadAllBytesAsync(log);
        var end = bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        foreach (var padding in new byte[] { 0xA5, 0 })
        {
            bytes.AsSpan(end - 200, 200).Fill(padding);
            await File.WriteAllBytesAsync(log, bytes);
            _error.GetStringBuilder().Clear();
            Assert.Equal(1, await RunAsync("restore", Backup("node-1"), "--port", PortOf(fewer)));
            Assert.Contains("the last writes of node-1 may be missing", _error.ToString());
        }

        // The copies of the other nodes have the key too, but something is not as it should be.
        Damage("older");
        Assert.Equal(0, await RunAsync("restore", Backup("first"), "--port", PortOf(fewer)));
        Damage("newer");
        Assert.Equal(1, await RunAsync("restore", Backup("first"), "--port", PortOf(fewer)));
        Assert.Contains("damaged records were left out", _error.ToString());
    }

    [Fact]
    public async Task A_backup_goes_to_a_directory_of_its_own_and_names_what_is_missing()
    {
        Assert.Equal(1, await RunAsync("backup", Backup("b"), "--data", _old.Info.FullName));
        Assert.Contains($"There is no log store in {_old.Info.FullName}", _error.ToString());
        Assert.Contains("PostgreSQL", _error.ToString());
        await MakeStoreAsync("node-1");
        await File.WriteAllTextAsync(Path.Combine(_backups.Info.FullName, "file"), "");
        Assert.Equal(1, await RunAsync("backup", _backups.Info.FullName, "--data", _old.Info.FullName));
        Assert.Contains($"{_backups.Info.FullName} is not empty", _error.ToString());
        Assert.Equal(1, await RunAsync("backup", Backup("file"), "--data", _old.Info.FullName));
        Assert.Contains($"{Backup("file")} is not a directory", _error.ToString());
        Assert.Equal(2, await RunAsync("backup"));
        Assert.Equal(2, await RunAsync("restore"));
        Assert.Equal(2, await RunAsync("restore", "x", "--port", "0"));
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task Data_that_the_running_cluster_does_not_use_is_backed_up_only_if_it_is_named()
    {
        await MakeStoreAsync("data/node-1");
        await using var up = await UpApplication.StartAsync(new UpSettings(1, 0, StoreSettings.Memory), CancellationToken.None);
        await PutAsync(up, "b/keys/k", "named");
        Assert.Equal(0, await BackUpAsync("by-port", "", "--port", PortOf(up)));
        Assert.Equal(0, await BackUpAsync("by-variable", up.Url));
        foreach (var file in new[] { "by-port", "by-variable" }) Assert.Equal(0, await RunAsync("backup", Backup(file), "--verify"));
        Assert.Equal(2, _output.ToString().Split(": 1 records of").Length - 1);
        Assert.Equal(1, await BackUpAsync("b", $"http://127.0.0.1:{TestPorts.Free()}"));
        Assert.Equal(2, await BackUpAsync("b", "ftp://wrong"));
        Assert.False(Path.Exists(Backup("b")));

        Assert.Equal(0, await RunAsync("backup", Backup("b"), "--data", Path.Combine(_old.Info.FullName, "data"), "--port", PortOf(up)));
        Assert.Contains("No cluster that uses this data answers", _output.ToString());

        async Task<int> BackUpAsync(string name, string variable, params string[] options)
        {
            string[] command = ["dotnet", typeof(KvCommandLine).Assembly.Location, "backup", Backup(name), .. options];
            var job = new ChildProgram(command) { Directory = _old.Info.FullName };
            job.Environment["KV_URL"] = variable;
            var (code, _, _) = await job.RunAsync();
            return code;
        }
    }

    [Fact]
    public async Task Records_that_a_busy_cluster_refuses_are_sent_again_and_wrong_ones_are_not()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        await using var cluster = builder.Build();
        var answers = new Queue<int>([503, 507, 200, 400]);
        cluster.MapPost("/v1/cluster/restore", () => Results.Text("{}", statusCode: answers.Dequeue()));
        await cluster.StartAsync();
        using var client = new RestoreClient(new Door(new Uri(cluster.Urls.Single())));
        await client.SendAsync([1], CancellationToken.None);
        Assert.Single(answers);
        await Assert.ThrowsAsync<CommandException>(() => client.SendAsync([1], CancellationToken.None));
    }

    [Fact]
    public async Task A_backup_that_was_interrupted_or_lacks_a_file_is_not_taken_for_a_whole_one()
    {
        await MakeStoreAsync("node-1");
        await MakeStoreAsync("node-2");
        // Nothing runs, on whatever port that nobody listens at.
        var port = TestPorts.Free().ToString(CultureInfo.InvariantCulture);
        Assert.Equal(0, await RunAsync("backup", Backup("b"), "--data", _old.Info.FullName, "--port", port));
        Assert.Contains("Backed up 2 nodes", _output.ToString());
        Assert.Contains($"No cluster that uses this data answers on port {port}", _output.ToString());
        Assert.Equal(1, await RunAsync("restore", Backup("b"), "--port", port));
        Assert.Contains($"No cluster answers on port {port}", _error.ToString());

        File.Delete(Directory.GetFiles(Path.Combine(Backup("b"), "node-2"), "*.log")[0]);
        Assert.Equal(1, await RunAsync("restore", Backup("b"), "--port", port));
        Assert.Matches(@"of node node-2 it has \d files, and should have \d", _error.ToString());
        File.Delete(Path.Combine(Backup("b"), BackupManifest.FileName));
        Assert.Equal(1, await RunAsync("restore", Backup("b"), "--port", port));
        Assert.Contains("is no whole backup: it has no backup.json", _error.ToString());
    }

    [Fact]
    public async Task A_slash_after_a_directory_changes_nothing()
    {
        await MakeStoreAsync("node-1");
        var port = TestPorts.Free().ToString(CultureInfo.InvariantCulture);
        var node = Path.Combine(_old.Info.FullName, "node-1");
        Assert.Equal(0, await RunAsync("backup", Backup("b") + "/", "--data", node + "/", "--port", port));
        var copy = BackupManifest.Read(new DirectoryInfo(Backup("b"))).Nodes.Single();
        Assert.Equal(new BackupNode("node-1", "node-1", 1, 0), copy with { Bytes = 0, Tail = null });
        Assert.True(Directory.Exists(Path.Combine(Backup("b"), "node-1")));
    }

    [Fact]
    public async Task A_node_that_was_removed_from_a_cluster_of_processes_is_left_out()
    {
        foreach (var node in new[] { "node-1", "node-2", "node-3" }) await MakeStoreAsync(node);
        await File.WriteAllTextAsync(Path.Combine(_old.Info.FullName, "nodes.list"), "node-1 1\nnode-3 3 Kv__Node__Weight=2\n");
        var port = TestPorts.Free().ToString(CultureInfo.InvariantCulture);
        Assert.Equal(0, await RunAsync("backup", Backup("b"), "--data", _old.Info.FullName, "--port", port));
        Assert.Equal(["node-1", "node-3"], BackupManifest.Read(new DirectoryInfo(Backup("b"))).Nodes.Select(static node => node.Node));
    }

    [Fact]
    [UnsupportedOSPlatform("windows")]
    public async Task A_backup_is_private_and_one_that_fails_leaves_nothing()
    {
        await MakeStoreAsync("node-1");
        var port = TestPorts.Free().ToString(CultureInfo.InvariantCulture);
        Assert.Equal(0, await RunAsync("backup", Backup("b"), "--data", _old.Info.FullName, "--port", port));
        Assert.All(
            Directory.GetFileSystemEntries(_backups.Info.FullName, "*", SearchOption.AllDirectories),
            static path => Assert.Equal(0, (int)File.GetUnixFileMode(path) & 0b111_111));

        // Its copy takes the manifest's place, so the last step fails.
        await MakeStoreAsync(BackupManifest.FileName);
        Assert.Equal(1, await RunAsync("backup", Backup("c"), "--data", _old.Info.FullName, "--port", port));
        Assert.False(Path.Exists(Backup("c")));
    }

    private static string PortOf(UpApplication up) => new Uri(up.Url).Port.ToString(CultureInfo.InvariantCulture);

    private static string UrlOf(UpApplication up, string path) => $"{up.Url}/v1/buckets/{path}";

    private string Backup(string name) => Path.Combine(_backups.Info.FullName, name);

    private Task<int> RunAsync(params string[] arguments) => KvCommandLine.RunAsync(arguments, _output, _error);

    private async Task PutBucketAsync(UpApplication up, string bucket, string properties)
    {
        using var content = new StringContent(properties, new MediaTypeHeaderValue("application/json"));
        (await _http.PutAsync(UrlOf(up, bucket), content)).EnsureSuccessStatusCode();
    }

    private async Task PutAsync(UpApplication up, string path, string value)
    {
        using var content = new StringContent(value);
        (await _http.PutAsync(UrlOf(up, path), content)).EnsureSuccessStatusCode();
    }

    private async Task<string> ExpiryAsync(UpApplication up) =>
        (await _http.GetAsync(UrlOf(up, "b/keys/short"))).Headers.GetValues("X-Kv-Expires").Single();

    private async Task<string[]> TagsAsync(UpApplication up) =>
        await Task.WhenAll(
            new[] { "two/keys/k", "b/keys/k", "b/keys/short" }
                .Select(async path => $"{(await _http.GetAsync(UrlOf(up, path))).Headers.ETag}"));

    /// <summary>Flips a bit of a value in the copy of one node that has it.</summary>
    private void Damage(string value)
    {
        foreach (var file in Directory.GetFiles(Backup("first"), "*.log", SearchOption.AllDirectories))
        {
            var bytes = File.ReadAllBytes(file);
            var at = bytes.AsSpan().LastIndexOf(System.Text.Encoding.UTF8.GetBytes(value));
            if (at < 0) continue;
            bytes[at] ^= 1;
            File.WriteAllBytes(file, bytes);
            return;
        }

        Assert.Fail($"No node has {value}.");
    }

    private async Task MakeStoreAsync(string path)
    {
        var (directory, node) = (new SystemStoreDirectory(Path.Combine(_old.Info.FullName, path)), Path.GetFileName(path));
        var options = new LogStoreOptions();
        var store = await LogNodeStore.OpenAsync(directory, node, options, TimeProvider.System, new Random(), NullLogger.Instance);
        await store.DisposeAsync();
    }
}
