using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Data;

/// <summary>Access keys from the command line, against a cluster as <c>kv up --keys</c> starts it.</summary>
[Trait("Part", "long")]
public sealed class KeysCommandTests : IAsyncLifetime
{
    private readonly string _keyFile = Path.GetTempFileName();
    private UpApplication _up = null!;

    public async Task InitializeAsync() =>
        _up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory) { HasKeys = true }, CancellationToken.None);

    public async Task DisposeAsync()
    {
        await _up.DisposeAsync();
        File.Delete(_keyFile);
    }

    [Fact]
    public async Task A_key_is_made_used_and_withdrawn()
    {
        var nobody = await CommandRun.RunAsync(_up.Url, [], false, "ls");
        Assert.Equal(1, nobody.Code);
        Assert.Contains("KV_KEY", nobody.Error);

        var made = await RunAsync(_up.Key!, "keys", "add", "shop", "--read", "orders-*", "--write", "orders-*", "--expires", "90d");
        Assert.Equal(0, made.Code);
        var shop = made.Text.Trim();
        Assert.Equal(0, (await RunAsync(shop, "put", "orders-eu", "1", "2 apples")).Code);
        Assert.Equal("2 apples", (await RunAsync(shop, "get", "orders-eu", "1")).Text);
        foreach (var refused in new[] { "get users ada", "delete orders-eu 1", "ls orders-eu", "keys list", "hot", "status" })
            Assert.Equal((refused, 1), (refused, (await RunAsync(shop, refused.Split(' '))).Code));

        var list = await RunAsync(_up.Key!, "keys", "list");
        Assert.Matches("shop +[0-9a-f]{12} .* read, write orders-\\*", list.Text);
        Assert.Matches("configured .* never .* administer the cluster", list.Text);
        Assert.DoesNotContain(shop, list.Text);

        Assert.Equal(1, (await RunAsync(_up.Key!, "keys", "remove", "configured")).Code);
        Assert.Equal(3, (await RunAsync(_up.Key!, "keys", "remove", "nobody")).Code);
        Assert.Equal(0, (await RunAsync(_up.Key!, "keys", "remove", "shop")).Code);
        Assert.Equal(1, (await RunAsync(shop, "get", "orders-eu", "1")).Code);
        Assert.Equal(2, (await RunAsync("short", "keys", "list")).Code);
    }

    [Fact]
    public async Task The_first_key_is_the_same_after_a_restart_that_does_not_ask_for_keys()
    {
        using var data = new DataDirectory();
        string key;
        await using (var up = await UpApplication.StartAsync(new UpSettings(1, 0, data.Settings) { HasKeys = true }, CancellationToken.None))
            key = up.Key!;
        await using var again = await UpApplication.StartAsync(new UpSettings(1, 0, data.Settings), CancellationToken.None);
        Assert.Equal(key, again.Key);
        Assert.Equal(1, (await CommandRun.RunAsync(again.Url, [], false, "ls")).Code);
    }

    [Fact]
    public async Task An_export_or_import_without_a_right_names_it_and_changes_nothing()
    {
        using var directory = new DataDirectory();
        var file = Path.Combine(directory.Info.FullName, "nightly.jsonl");
        await RunAsync(_up.Key!, "bucket", "a", "conflict=merge", "type=set");
        await RunAsync(_up.Key!, "add", "a", "k", "x");
        await RunAsync(_up.Key!, "put", "b", "k", "v");
        Assert.Equal(0, (await RunAsync(_up.Key!, "export", "--file", file)).Code);
        var before = await File.ReadAllTextAsync(file);
        await RunAsync(_up.Key!, "add", "a", "k", "y");
        foreach (var (i, rights) in new[] { "--read * --delete *", "--list *", "--list a --read a" }.Index())
        {
            var key = (await RunAsync(_up.Key!, ["keys", "add", $"key{i}", .. rights.Split(' ')])).Text.Trim();
            foreach (var buckets in new string[][] { [], ["a", "b"] })
            {
                var refused = await RunAsync(key, ["export", .. buckets, "--file", file]);
                Assert.Contains("needs 'list' and 'read' on", refused.Error);
                Assert.Equal((1, before), (refused.Code, await File.ReadAllTextAsync(file)));
            }

            Assert.Equal(i == 2 ? 0 : 1, (await RunAsync(key, "export", "a")).Code);
            Assert.Contains("'write' on a", (await RunAsync(key, "import", file, "--keep-going")).Error);
            Assert.Equal("""["x","y"]""", (await RunAsync(_up.Key!, "get", "a", "k")).Text);
        }
    }

    private async Task<CommandRun.Result> RunAsync(string key, params string[] args)
    {
        await File.WriteAllTextAsync(_keyFile, key);
        return await CommandRun.RunAsync(_up.Url, [], false, [.. args, "--key-file", _keyFile]);
    }
}
