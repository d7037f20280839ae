using System.Text.Json;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;

namespace OrleansKv.Silo.Data;

public sealed class WatchCommandTests
{
    [Fact]
    public async Task A_watch_prints_a_line_for_each_change_and_resumes_and_the_feed_survives_an_export()
    {
        await using var up = await UpApplication.StartAsync(new UpSettings(1, 0, StoreSettings.Memory), CancellationToken.None);
        foreach (var key in new[] { "a/\e[1m", "b/1" }) await RunAsync("put", "shop", key, "two\nlines");
        var off = await RunAsync("watch", "shop");
        Assert.Equal(1, off.Code);
        Assert.Contains("changes", off.Error);
        Assert.Equal(2, (await RunAsync("bucket", "shop", "changes=maybe")).Code);
        await RunAsync("bucket", "shop", "changes=true");
        await RunAsync("bucket", "shop", "ttl=1h");

        var first = await RunAsync("watch", "shop", "--prefix", "a/", "--values", "--once");
        Assert.Equal((0, "put\ta/\\x1b[1m\ttwo\\nlines\n"), (first.Code, first.Text));
        await RunAsync("delete", "shop", "a/\e[1m");
        var next = await RunAsync("watch", "shop", "--prefix", "a/", "--json", "--once", first.Error.Trim().Split(' ')[^1]);
        Assert.StartsWith("""{"key":"a/\u001B[1m","deleted":true,"cursor":""", next.Text);

        var export = await RunAsync("export", "shop", "--properties");
        Assert.DoesNotContain("changes", (await RunAsync("bucket", "shop", "changes=false", "--json")).Text);
        await CommandRun.RunAsync(up.Url, export.Bytes, false, "import", "-");
        Assert.True(JsonElement.Parse((await RunAsync("bucket", "shop", "--json")).Text).GetProperty("changes").GetBoolean());

        Task<CommandRun.Result> RunAsync(params string[] args) => CommandRun.RunAsync(up.Url, [], false, args);
    }

    [Fact]
    public async Task A_watch_of_a_wrong_address_fails() =>
        Assert.Equal(6, (await CommandRun.RunAsync($"http://127.0.0.1:{TestPorts.Free()}", [], false, "watch", "shop")).Code);
}
