using System.Text;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Silo.Data;

public sealed class DeletionCommandTests
{
    [Fact]
    public Task Keys_go_only_after_a_yes_and_can_be_imported_again() => DeleteAndImportAsync(new UpSettings(1, 0, StoreSettings.Memory));

    [Fact]
    [Trait("Part", "slow")]
    public async Task Postgres_stores_delete_too_and_remember_it_after_a_restart()
    {
        var server = new PostgresServer();
        await server.InitializeAsync();
        try
        {
            var settings = new UpSettings(3, 0, new StoreSettings(StoreKind.Postgres) { ConnectionString = server.ConnectionString });
            await DeleteAndImportAsync(settings);
            await using var up = await UpApplication.StartAsync(settings, CancellationToken.None);
            Assert.Equal(3, (await CommandRun.RunAsync(up.Url, [], false, "deletions", "shop")).Text.Count('\n'));
            var listed = await CommandRun.RunAsync(up.Url, [], false, "ls", "shop");
            Assert.Equal((0, ""), (listed.Code, listed.Text));
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    private static async Task DeleteAndImportAsync(UpSettings settings)
    {
        await using var up = await UpApplication.StartAsync(settings, CancellationToken.None);
        foreach (var key in new[] { "a/1", "b/1" }) await RunAsync("put", "shop", key, "v");
        var export = await RunAsync("export", "shop");

        Assert.Equal(2, (await RunAsync("empty", "shop")).Code);
        Assert.Equal(2, (await RunAsync("delete-prefix", "shop", "", "--yes")).Code);
        Assert.Equal(2, (await RunAsync("delete-prefix", "shop", "--yes")).Code);
        foreach (var no in new[] { "", "\n", "no\n" }) Assert.Equal(1, (await AnswerAsync(no, "drop", "shop")).Code);
        var asked = await AnswerAsync("y\n", "delete-prefix", "shop", "a/");
        Assert.Matches("^Delete the keys of 'shop' that begin with 'a/' .*Removing copies: 100%", asked.Error);
        Assert.Equal("b/1\n", (await RunAsync("ls", "shop")).Text);

        Assert.Contains("\"state\":\"done\"", (await RunAsync("drop", "shop", "--yes", "--json")).Text);
        Assert.Equal("", (await RunAsync("ls")).Text);
        Assert.Equal(0, (await CommandRun.RunAsync(up.Url, export.Bytes, false, "import", "-")).Code);
        Assert.Equal("v", (await RunAsync("get", "shop", "a/1")).Text);
        await RunAsync("empty", "shop", "--yes", "--no-wait");
        Assert.Equal("", (await RunAsync("ls", "shop")).Text);
        Assert.Equal(3, (await RunAsync("deletions", "shop")).Text.Count('\n'));

        Task<CommandRun.Result> RunAsync(params string[] args) => CommandRun.RunAsync(up.Url, [], false, args);

        Task<CommandRun.Result> AnswerAsync(string answer, params string[] args) =>
            CommandRun.RunAsync(up.Url, Encoding.UTF8.GetBytes(answer), true, args);
    }
}
