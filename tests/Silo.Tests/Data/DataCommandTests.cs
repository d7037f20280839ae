using System.Text;
using System.Text.Json;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Data;

/// <summary>The commands for data, against a cluster as <c>kv up</c> starts it.</summary>
public sealed class DataCommandTests : IAsyncLifetime
{
    private UpApplication _up = null!;

    public async Task InitializeAsync() =>
        _up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory), CancellationToken.None);

    public async Task DisposeAsync() => await _up.DisposeAsync();

    [Fact]
    public async Task A_key_is_written_read_replaced_and_deleted()
    {
        byte[] bytes = [0, 255, 13, 10, 27];
        Assert.Equal((0, ""), Ended(await RunAsync(bytes, "put", "b", "a/ü%")));
        var read = await RunAsync("get", "b", "a/ü%");
        Assert.Equal((0, ""), Ended(read));
        Assert.Equal(bytes, read.Bytes);

        Assert.Equal(0, (await RunAsync("put", "b", "a/ü%", "new", "--ttl", "1h", "--type", "text/plain")).Code);
        using (var shown = JsonDocument.Parse((await RunAsync("get", "b", "a/ü%", "--json")).Text))
        {
            var value = Assert.Single(shown.RootElement.GetProperty("values").EnumerateArray());
            Assert.Equal(("new", "text/plain"), (value.GetProperty("value").GetString(), value.GetProperty("contentType").GetString()));
            Assert.InRange(
                value.GetProperty("expires").GetDateTimeOffset(), DateTimeOffset.UtcNow + TimeSpan.FromMinutes(50), DateTimeOffset.UtcNow
                + TimeSpan.FromMinutes(61));
        }

        Assert.Equal(
            (5, "kv: b/a/ü% has a value already: nothing was written.\n"),
            Ended(await RunAsync("put", "b", "a/ü%", "late", "--if-absent")));
        Assert.Equal("new", (await RunAsync("get", "b", "a/ü%")).Text);
        Assert.Equal((0, ""), Ended(await RunAsync("delete", "b", "a/ü%")));
        Assert.Equal((3, "kv: b/a/ü% has no value.\n"), Ended(await RunAsync("get", "b", "a/ü%")));
        Assert.Equal(3, (await RunAsync("get", "b", "a/ü%", "--json")).Code);
        Assert.Equal(0, (await RunAsync("put", "b", "a/ü%", "first", "--if-absent")).Code);
    }

    [Fact]
    public async Task A_value_is_touched_where_the_last_write_is_kept()
    {
        await RunAsync("put", "b", "k", "v");
        Assert.Equal(1, (await RunAsync("touch", "b", "k", "--ttl", "1h")).Code);
        await RunAsync("bucket", "last", "conflict=lww");
        Assert.Equal((3, "kv: last/k has no value.\n"), Ended(await RunAsync("touch", "last", "k", "--ttl", "1h")));
        await RunAsync("put", "last", "k", "v");
        Assert.Equal((0, ""), Ended(await RunAsync("touch", "last", "k", "--ttl", "1h")));
        Assert.Contains("\"expires\"", (await RunAsync("get", "last", "k", "--json")).Text);
        Assert.Equal(2, (await RunAsync("touch", "last", "k")).Code);
    }

    [Fact]
    public async Task Siblings_are_shown_and_one_is_chosen_or_all_are_merged()
    {
        foreach (var value in new[] { "milk", "bread\u001b[31m" }) await PutBlindlyAsync("b/keys/cart", value);
        var shown = await RunAsync("get", "b", "cart");
        Assert.Equal((4, ""), (shown.Code, shown.Text));
        Assert.Contains("b/cart has 2 values", shown.Error);
        Assert.Contains(@"bread\x1b[31m", shown.Error);
        var refused = await RunAsync("put", "b", "cart", "mine");
        Assert.Equal(4, refused.Code);
        Assert.Contains("Nothing was written", refused.Error);

        // As it says: the commands can be copied.
        var keep = shown.Error.Split('\n').Single(static line => line.StartsWith("Keep one:"))["Keep one:".Length..].Trim().Split(' ')[1..];
        Assert.Equal(0, (await RunAsync([.. "get b cart --sibling".Split(' '), keep[4]])).Code);
        await PutBlindlyAsync("b/keys/cart", "meanwhile");
        Assert.Equal((0, ""), Ended(await RunAsync(keep)));
        Assert.Contains("meanwhile", (await RunAsync("get", "b", "cart")).Error);

        using var all = JsonDocument.Parse((await RunAsync("get", "b", "cart", "--json")).Text);
        Assert.Equal(
            0, (await RunAsync("put", "b", "cart", "all of it", "--context", all.RootElement.GetProperty("context").GetString()!)).Code);
        Assert.Equal("all of it", (await RunAsync("get", "b", "cart")).Text);
    }

    [Fact]
    public async Task A_terminal_gets_text_that_cannot_steer_it_and_bytes_only_if_it_wants_them()
    {
        await RunAsync("put", "b", "text", "two\nlines\u001b[2J");
        Assert.Equal("two\nlines\\x1b[2J\n", (await OnTerminalAsync("get", "b", "text")).Text);
        Assert.Equal("two\nlines\u001b[2J", (await OnTerminalAsync("get", "b", "text", "--raw")).Text);
        await RunAsync([255], "put", "b", "binary");
        var refused = await OnTerminalAsync("get", "b", "binary");
        Assert.Equal((1, ""), (refused.Code, refused.Text));
        Assert.Contains("The value is no text, but 1 bytes", refused.Error);
        Assert.DoesNotContain((await OnTerminalAsync("get", "b", "text", "--json")).Text, static c => c == '\u001b');
    }

    [Fact]
    public async Task Files_are_written_and_read()
    {
        using var directory = new DataDirectory();
        var (source, target) = (Path.Combine(directory.Info.FullName, "source"), Path.Combine(directory.Info.FullName, "target"));
        await File.WriteAllBytesAsync(source, [1, 0, 2]);
        Assert.Equal((0, ""), Ended(await RunAsync("put", "b", "file", "--file", source)));
        Assert.Equal((0, ""), Ended(await RunAsync("get", "b", "file", "--file", target)));
        Assert.Equal([1, 0, 2], await File.ReadAllBytesAsync(target));
        Assert.Equal(1, (await RunAsync("put", "b", "file", "--file", target + "x")).Code);
    }

    [Fact]
    public async Task Properties_of_a_bucket_are_changed_one_by_one()
    {
        Assert.Equal(0, (await RunAsync("bucket", "props", "ttl=90m", "CONFLICT=lww")).Code);
        var changed = await RunAsync("bucket", "props", "w=all", "--json");
        Assert.Equal("""{"n":3,"r":"quorum","w":"all","conflict":"lww","consistency":"eventual","ttl":"90m"}""" + "\n", changed.Text);
        Assert.Contains("\nttl          90m ", (await RunAsync("bucket", "props")).Text);
        Assert.EndsWith("\"ttl\":null}\n", (await RunAsync("bucket", "props", "ttl=none", "--json")).Text);
        foreach (
            var (change, problem) in new[] { ("ttl", "'ttl' is no property"), ("w=2.5", "w must be"), ("size=3", "'size' is not known") })
        {
            var refused = await RunAsync("bucket", "props", change);
            Assert.Equal(2, refused.Code);
            Assert.Contains(problem, refused.Error);
        }
    }

    [Fact]
    public async Task A_bucket_with_siblings_becomes_lww_only_with_yes()
    {
        foreach (var value in (string[])["milk", "bread"]) await PutBlindlyAsync("lists/keys/cart", value);
        var refused = await RunAsync("bucket", "lists", "conflict=lww");
        Assert.Equal(1, refused.Code);
        Assert.Contains("--yes", refused.Error);
        Assert.Contains("\"conflict\":\"lww\"", (await RunAsync("bucket", "lists", "conflict=lww", "--yes", "--json")).Text);
    }

    [Fact]
    public async Task A_change_of_kind_goes_on_without_a_node_that_is_named_as_dead()
    {
        // With w=1, one absent node could have acknowledged a write alone.
        Assert.Equal((0, ""), Ended(await RunAsync("bucket", "b", "w=1")));
        Assert.True(await _up.Cluster.KillAsync("node-3"));
        Assert.Contains("--dead", (await RunAsync("bucket", "b", "n=2")).Error);
        Assert.Contains("'node-9' is named as dead", (await RunAsync("bucket", "b", "n=2", "--dead", "node-3,node-9")).Error);
        Assert.Equal(2, (await RunAsync("bucket", "b", "--dead", "node-3")).Code);
        Assert.StartsWith("{\"n\":3,", (await RunAsync("bucket", "b", "--json")).Text);
        Assert.StartsWith("{\"n\":2,", (await RunAsync("bucket", "b", "n=2", "--dead", "node-3", "--json")).Text);
    }

    [Fact]
    public async Task The_status_shows_the_catalog_and_the_feature_level()
    {
        Assert.Equal((0, ""), Ended(await RunAsync("bucket", "b", "ttl=1h")));
        var shown = await RunAsync("status");
        Assert.Matches(@"\ncatalog: version [1-9]\d*, cluster identity [0-9a-f]{16}\nlevel:   feature level 3\n", shown.Text);
        using var json = JsonDocument.Parse((await RunAsync("status", "--json")).Text);
        Assert.EndsWith(
            "\"featureLevel\":3,\"latestFeatureLevel\":3,\"heldBackBy\":[],\"notUpgraded\":[],\"peerProof\":\"none\"}",
            json.RootElement.GetProperty("catalog").GetRawText());
    }

    [Fact]
    public async Task The_state_of_the_cluster_fits_on_a_screen()
    {
        var shown = await RunAsync("status");
        Assert.Equal((0, ""), Ended(shown));
        Assert.Contains("nodes: 3 up, 0 suspected, 0 down", shown.Text);
        Assert.Matches(@"\nnode-2  zone-2  up       33 % +\d+ +- +0 +\d+\n", shown.Text);
        Assert.Contains("plans:   nothing is under way", shown.Text);
        Assert.All(shown.Text.Split('\n'), static line => Assert.InRange(line.Length, 0, 80));
        using var json = JsonDocument.Parse((await RunAsync("status", "--json")).Text);
        Assert.Equal(
            (3, 0), (json.RootElement.GetProperty("nodes").GetArrayLength(), json.RootElement.GetProperty("plans").GetArrayLength()));
    }

    [Fact]
    public async Task The_status_names_a_raise_until_it_is_done()
    {
        Assert.Equal(0, (await RunAsync("bucket", "b", "n=1")).Code);
        Assert.Equal(0, (await RunAsync("put", "b", "k", "v")).Code);
        using var http = new HttpClient();
        using var patch = new StringContent("""{"n":3}""", Encoding.UTF8, "application/json");
        using var answer = await http.PatchAsync(new Uri(new Uri(_up.Url), "v1/buckets/b"), patch);

        Assert.Contains("plans:\n  b is rising to n=3", (await RunAsync("status")).Text);
        Assert.Equal(0, (await RunAsync("bucket", "b", "n=3")).Code);
        Assert.Contains("plans:   nothing is under way", (await RunAsync("status")).Text);
    }

    [Fact]
    public async Task An_import_brings_siblings_and_expiries_and_changes_nothing_the_second_time()
    {
        using var directory = new DataDirectory();
        var file = Path.Combine(directory.Info.FullName, "keys.jsonl");
        await File.WriteAllTextAsync(file, """
            {"bucket":"in","key":"one","value":"1","contentType":"text/plain"}
            {"bucket":"in","key":"two","siblings":[{"value":"a"},{"base64":"/w=="}]}
            {"bucket":"in","key":"till","value":"x","expires":"2030-01-01T00:00:00Z"}
            {"bucket":"in","key":"over","value":"x","expires":"2020-01-01T00:00:00Z"}
            """);
        await RunAsync("put", "in", "one", "old");
        var first = await RunAsync("import", file);
        Assert.Equal(0, first.Code);
        Assert.StartsWith("3 written, 1 expired, in ", first.Error);
        var before = await StateAsync();
        Assert.StartsWith("3 the same already", (await RunAsync("import", file)).Error.Replace("0 written, ", ""));
        Assert.Equal(before, await StateAsync());
        Assert.Contains("2030-01-01T00:00:0", before);
        Assert.Contains("in/two has 2 values", (await RunAsync("get", "in", "two")).Error);

        Assert.Contains(
            "1 kept as they were",
            (await RunAsync("key,value\none,other\nnew,x\n"u8.ToArray(), "import", "-", "--bucket", "in", "--if-absent")).Error);
        Assert.Equal("1", (await RunAsync("get", "in", "one")).Text);
        Assert.Equal("x", (await RunAsync("get", "in", "new")).Text);

        async Task<string> StateAsync() =>
            string.Concat(
            await Task.WhenAll(new[] { "one", "two", "till" }.Select(async key => (await RunAsync("get", "in", key, "--json")).Text)));
    }

    [Theory]
    [InlineData("@secret")]
    [InlineData("-hot water")]
    [InlineData("/h")]
    [InlineData("true")]
    public async Task A_value_is_taken_as_it_is_typed(string value)
    {
        Assert.Equal(0, (await RunAsync("put", "words", $"key {value}", value, "--json")).Code);
        Assert.Equal(value, (await RunAsync("get", "words", $"key {value}")).Text);
    }

    [Fact]
    public async Task A_word_behind_a_flag_is_a_value()
    {
        Assert.Equal(0, (await RunAsync("put", "flags", "beta", "--if-absent", "false")).Code);
        Assert.Equal("false", (await RunAsync("get", "flags", "beta")).Text);
        Assert.Equal(5, (await RunAsync("put", "flags", "beta", "--if-absent", "true")).Code);
    }

    [Fact]
    public async Task A_problem_ends_an_import_unless_it_is_to_go_on()
    {
        var file = "key;value\na;1\n;2\nb;3\nc;4;5\n"u8.ToArray();
        var stopped = await RunAsync(file, "import", "-", "--bucket", "stop");
        Assert.Equal(1, stopped.Code);
        Assert.Contains("kv: standard input, line 3, column 'key': the row has no key.", stopped.Error);
        Assert.DoesNotContain("line 5", stopped.Error);
        var whole = await RunAsync(file, "import", "-", "--bucket", "stop", "--keep-going");
        Assert.Equal(1, whole.Code);
        Assert.Contains("line 5, column 3: the row has more columns", whole.Error);
        Assert.Contains("2 not imported", whole.Error);
        Assert.Equal("3", (await RunAsync("get", "stop", "b")).Text);
    }

    private static (int Code, string Error) Ended(CommandRun.Result result) => (result.Code, result.Error);

    private async Task PutBlindlyAsync(string path, string value)
    {
        using var http = new HttpClient();
        using var content = new ByteArrayContent(Encoding.UTF8.GetBytes(value));
        (await http.PutAsync($"{_up.Url}/v1/buckets/{path}", content)).EnsureSuccessStatusCode();
    }

    private Task<CommandRun.Result> RunAsync(params string[] args) => RunAsync([], args);

    private Task<CommandRun.Result> RunAsync(byte[] input, params string[] args) =>
        CommandRun.RunAsync(_up.Url, input, isTerminal: false, args);

    private Task<CommandRun.Result> OnTerminalAsync(params string[] args) => CommandRun.RunAsync(_up.Url, [], isTerminal: true, args);
}
