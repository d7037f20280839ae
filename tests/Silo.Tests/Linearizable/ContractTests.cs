using System.Text;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Data;
using OrleansKv.Silo.Up;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Silo.Linearizable;

/// <summary>Linearizable buckets over HTTP and with the data commands, on a cluster with access keys.</summary>
public sealed class ContractTests(ContractTests.Nodes nodes) : IClassFixture<ContractTests.Nodes>
{
    private const string Increment = """{"increment":1}""";

    private UpApplication Up => nodes.Up;

    [Fact]
    public async Task Each_write_has_a_higher_revision_which_is_the_entity_tag()
    {
        var made = await Up.SucceedAsync("PUT names/keys/ada", "1", "If-None-Match: *");
        Assert.Equal($"\"{made.Revision}\"", made.Headers.ETag!.Tag);
        Assert.False(made.Headers.Contains("X-Kv-Context"));
        Assert.Equal(made.Revision, (await Up.SucceedAsync("HEAD names/keys/ada")).Revision);
        Assert.Equal(304, (await Up.SendAsync("GET names/keys/ada", null, $"If-None-Match: {made.Headers.ETag}")).Status);
        Assert.Contains($"\"eTag\":\"{made.Revision}\"", (await Up.SucceedAsync("GET /v1/cluster/locate/names/ada")).Body);
        Assert.Equal((412, "not-done"), (await Up.SendAsync("PUT names/keys/ada", "2", "If-None-Match: *")).Failure);
        HttpCalls.Answer[] writes =
        [
            made, await Up.SucceedAsync("PUT names/keys/ada", "2", $"If-Match: {made.Headers.ETag}"),
            await Up.SucceedAsync("POST names/keys/ada/touch?ttl=1h"), await Up.SucceedAsync("POST names/keys/ada", Increment),
            await Up.SucceedAsync("DELETE names/keys/ada"), await Up.SucceedAsync("PUT names/keys/ada", "1"),
        ];
        Assert.Equal("3", writes[3].Body);
        Assert.All(writes.Zip(writes.Skip(1)), static pair => Assert.True(pair.First.Revision < pair.Second.Revision));
        Assert.Equal((412, "not-done"), (await Up.SendAsync("DELETE names/keys/ada", null, $"If-Match: {made.Headers.ETag}")).Failure);
    }

    [Theory]
    [InlineData("PUT", "", "5")]
    [InlineData("POST", "", Increment)]
    [InlineData("POST", "/touch?ttl=1h", null)]
    [InlineData("DELETE", "", null)]
    public async Task A_repeat_with_an_idempotency_key_gets_the_first_answer(string method, string suffix, string? body)
    {
        var (key, id) = ($"names/keys/{Guid.NewGuid()}", $"Idempotency-Key: {new string('i', 64)}");
        var line = $"{method} {key}{suffix}";
        await Up.SucceedAsync($"PUT {key}", "1");
        var first = await Up.SucceedAsync(line, body, id);
        var later = await Up.SucceedAsync($"PUT {key}", "7");
        var repeat = await Up.SucceedAsync(line, body, id);
        Assert.Equal((first.Body, first.Revision), (repeat.Body, repeat.Revision));
        Assert.Equal((400, "not-done"), (await Up.SendAsync($"PUT {key}", "other", id)).Failure);
        Assert.Equal((400, "not-done"), (await Up.SendAsync(line, body, id + "i")).Failure);
        Assert.Equal(later.Revision, (await Up.SucceedAsync($"GET {key}")).Revision);
    }

    [Theory]
    [InlineData(400, "PUT names/keys/refused?w=1", "v")]
    [InlineData(400, "PUT names/keys/refused?w=all", "v")]
    [InlineData(400, "PUT names/keys/refused?w=local-quorum", "v")]
    [InlineData(400, "PUT names/keys/refused?sloppy=true", "v")]
    [InlineData(400, "PUT names/keys/refused?ttl=99999999d", "v")]
    [InlineData(400, "PUT names/keys/refused", "v", "X-Kv-Context: AAAA")]
    [InlineData(400, "POST names/keys/refused", """{"add":["a"]}""")]
    [InlineData(404, "POST names/keys/refused/touch?ttl=1h", null)]
    [InlineData(412, "PUT names/keys/refused", "v", "If-Match: *")]
    [InlineData(400, "PUT $decisions/keys/names", "v")]
    [InlineData(400, "DELETE $paxos%3Anames/keys/promise%2F0", null)]
    public async Task A_refused_write_says_that_it_was_not_done(int status, string line, string? body, params string[] headers)
    {
        Assert.Equal((status, "not-done"), (await Up.SendAsync(line, body, headers)).Failure);
        Assert.Equal((404, null), (await Up.SendAsync("GET names/keys/refused")).Failure);
    }

    [Theory]
    [InlineData(200, "names", HttpCalls.Linearizable)]
    [InlineData(409, "names", "{}")]
    [InlineData(409, "names", """{"consistency":"linearizable","n":2}""")]
    [InlineData(409, "plain", HttpCalls.Linearizable)]
    [InlineData(400, "new", """{"consistency":"linearizable","r":1}""")]
    [InlineData(400, "new", """{"consistency":"linearizable","conflict":"merge","type":"set"}""")]
    public async Task A_repeated_or_refused_choice_leaves_the_bucket_as_it_was(int status, string bucket, string properties)
    {
        var before = await Up.SucceedAsync($"GET {bucket}");
        Assert.Equal(status, (await Up.SendAsync($"PUT {bucket}", properties)).Status);
        Assert.Equal(before.Body, (await Up.SucceedAsync($"GET {bucket}")).Body);
    }

    [Fact]
    public async Task An_access_key_that_cannot_read_learns_no_number_and_no_revision()
    {
        var writer = $"Authorization: Bearer {(await RunAsync("keys add writer --write names")).Text.Trim()}";
        foreach (var (method, body) in new[] { ("PUT", "41"), ("POST", Increment) })
        {
            var answer = await Up.SendAsync($"{method} names/keys/secret", body, writer);
            Assert.Equal((204, null, null), (answer.Status, answer.Revision, answer.Headers.ETag));
        }

        Assert.Equal((403, "not-done"), (await Up.SendAsync("PUT names/keys/secret", "1", writer, "If-Match: *")).Failure);
        Assert.Equal("42", (await Up.SucceedAsync("GET names/keys/secret")).Body);
    }

    [Theory]
    [InlineData("jsonl")]
    [InlineData("csv")]
    public async Task An_export_makes_a_linearizable_bucket_and_a_second_import_changes_nothing(string format)
    {
        var (from, to) = ($"from-{format}", $"to-{format}");
        await FillAsync(Up, from);
        var file = (await RunAsync($"export {from} --properties --format {format}")).Text.Replace(from, to, StringComparison.Ordinal);
        var first = await RunAsync($"import - --format {format}", file);
        Assert.Contains("2 written, 1 bucket(s) configured", first.Text + first.Error);
        var second = await RunAsync($"import - --format {format}", file);
        Assert.Contains("0 written, 2 the same already", second.Text + second.Error);
        await AssertFilledAsync(Up, to);

        await Up.SucceedAsync($"DELETE {to}/keys/lease");
        var third = await RunAsync($"import - --format {format} --if-absent", file);
        Assert.Contains("1 written, 1 kept", third.Text + third.Error);
        await RunAsync($"import - --format {format}", file);
        await AssertFilledAsync(Up, to);
    }

    [Fact]
    public async Task An_import_refuses_siblings_instead_of_dropping_one()
    {
        var file = (await RunAsync("export plain")).Text.Replace("\"plain\"", "\"names\"", StringComparison.Ordinal);
        Assert.Contains("The key has siblings", (await RunAsync("import -", file, code: 1)).Error);
        Assert.Equal(404, (await Up.SendAsync("GET names/keys/siblings")).Status);
    }

    [Fact]
    public Task A_backup_is_restored_to_other_key_ranges_with_its_revisions() => RestoreAsync(StoreSettings.Memory);

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_backup_is_restored_to_postgres_stores()
    {
        var server = new PostgresServer();
        await server.InitializeAsync();
        try
        {
            await RestoreAsync(new StoreSettings(StoreKind.Postgres) { ConnectionString = server.ConnectionString });
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    private static async Task RestoreAsync(StoreSettings store)
    {
        using DataDirectory data = new(), backup = new();
        using var output = new StringWriter();
        long? revision;
        await using (var old = await UpApplication.StartAsync(new UpSettings(1, 0, data.Settings).WithKeyRanges(32), default))
        {
            await FillAsync(old, "saved");
            revision = (await old.SucceedAsync("GET saved/keys/number")).Revision;
            await CommandAsync("backup", backup.Info.FullName, "--data", data.Info.FullName, "--port", $"{new Uri(old.Url).Port}");
        }

        await CommandAsync("store", "check", backup.Info.FullName);
        Assert.Matches(@"\n *keys:? +3\n", output.ToString());
        await using var up = await UpApplication.StartAsync(new UpSettings(3, 0, store).WithKeyRanges(16), default);
        string[] restore = ["restore", backup.Info.FullName, "--port", $"{new Uri(up.Url).Port}"];
        await CommandAsync(restore);
        Assert.Contains("Restored 3 keys and the properties of 1 buckets", output.ToString());
        Assert.Equal(revision, (await up.SucceedAsync("GET saved/keys/number")).Revision);
        await AssertFilledAsync(up, "saved");
        await CommandAsync(restore);
        var changed = await up.SucceedAsync("GET saved/keys/number");
        Assert.Equal(("2", true), (changed.Body, changed.Revision > revision));

        async Task CommandAsync(params string[] line) => Assert.True(await KvCommandLine.RunAsync(line, output, output) == 0, $"{output}");
    }

    private static async Task FillAsync(UpApplication up, string bucket)
    {
        await up.SucceedAsync($"PUT {bucket}", HttpCalls.Linearizable);
        await up.SucceedAsync($"POST {bucket}/keys/number", Increment);
        await up.SucceedAsync($"PUT {bucket}/keys/lease?ttl=1h", "held");
        await up.SucceedAsync($"PUT {bucket}/keys/gone", "old");
        await up.SucceedAsync($"DELETE {bucket}/keys/gone");
    }

    /// <summary>Also increments the number.</summary>
    private static async Task AssertFilledAsync(UpApplication up, string bucket)
    {
        Assert.Equal(["lease", "number"], (await up.ListAsync($"{bucket}/keys")).Select(static key => (string?)key).Order());
        Assert.DoesNotContain("$", (await up.SucceedAsync("GET /v1/buckets")).Body);
        Assert.True((await up.SucceedAsync($"GET {bucket}/keys/lease")).Headers.Contains("X-Kv-Expires"));
        Assert.Equal("2", (await up.SucceedAsync($"POST {bucket}/keys/number", Increment)).Body);
    }

    private async Task<CommandRun.Result> RunAsync(string line, string input = "", int code = 0)
    {
        string[] arguments = [.. line.Split(' '), "--key-file", Up.KeyFile!];
        var result = await CommandRun.RunAsync(Up.Url, Encoding.UTF8.GetBytes(input), false, arguments);
        Assert.True(result.Code == code, result.Error);
        return result;
    }

    public sealed class Nodes : IAsyncLifetime
    {
        private readonly DataDirectory _data = new();

        internal UpApplication Up { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            Up = await UpApplication.StartAsync(new UpSettings(3, 0, _data.Settings) { HasKeys = true }.WithKeyRanges(16), default);
            await Up.SucceedAsync("PUT names", HttpCalls.Linearizable);
            foreach (var value in new[] { "1", "2" }) await Up.SucceedAsync("PUT plain/keys/siblings", value);
        }

        public async Task DisposeAsync()
        {
            await Up.DisposeAsync();
            _data.Dispose();
        }
    }
}
