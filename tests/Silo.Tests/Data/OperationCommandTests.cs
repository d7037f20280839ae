using OrleansKv.Commands.Data.Import;
using OrleansKv.Commands.Up;
using OrleansKv.DataTypes;
using OrleansKv.Node.Stores;

namespace OrleansKv.Silo.Data;

/// <summary>The commands for values that merge by themselves, against a cluster as <c>kv up</c> starts it.</summary>
[Trait("Part", "long")]
public sealed class OperationCommandTests : IAsyncLifetime
{
    private UpApplication _up = null!;

    public async Task InitializeAsync() =>
        _up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory), CancellationToken.None);

    public async Task DisposeAsync() => await _up.DisposeAsync();

    [Fact]
    public async Task A_counter_goes_up_and_down()
    {
        Assert.Contains(
            "\ntype         counter   what the values are", (await RunAsync("bucket", "hits", "conflict=merge", "type=counter")).Text);
        Assert.Equal("5\n", (await RunAsync("increment", "hits", "home", "5")).Text);
        Assert.Equal("-2\n", (await RunAsync("increment", "hits", "home", "-7")).Text);
        Assert.Equal("-1\n", (await RunAsync("increment", "hits", "home")).Text);
        for (var i = 0; i < 2; i++)
            Assert.Equal(
                """{"bucket":"hits","key":"home","value":9}""" + "\n",
                (await RunAsync("increment", "hits", "home", "10", "--id", "order-7", "--json")).Text);
        Assert.Equal("9", (await RunAsync("get", "hits", "home")).Text);
        var refused = await RunAsync("increment", "hits", "home", "five");
        Assert.Equal(2, refused.Code);
        Assert.Contains("AMOUNT must be a whole number; it is 'five'.", refused.Error);
        Assert.Equal(1, (await RunAsync("put", "hits", "home", "5")).Code);
        Assert.Equal((0, ""), Ended(await RunAsync("delete", "hits", "home")));
        Assert.Equal(3, (await RunAsync("get", "hits", "home")).Code);
    }

    [Fact]
    public async Task A_map_is_read_in_parts_and_an_import_keeps_its_expiry()
    {
        const string operation = """{"update":{"n":{"increment":2},"tags":{"add":["a","b","c"]}}}""";
        await RunAsync("bucket", "from", "conflict=merge", "type=map", "ttl=1h");
        await RunAsync("bucket", "to", "conflict=merge", "type=map", "ttl=9h");
        await RunAsync("update", "from", "hour", operation);
        await RunAsync("update", "from", "ever", operation, "--ttl", "none");
        Assert.Contains("\"expires\":", (await RunAsync("update", "from", "day", operation, "--ttl", "1d", "--json")).Text);
        await RunAsync("update", "to", "day", operation, "--ttl", "none");
        await RunAsync("update", "to", "ever", operation);
        var file = System.Text.Encoding.UTF8.GetBytes((await RunAsync("export", "from")).Text);
        Assert.Equal(0, (await RunAsync(file, "import", "-", "--bucket", "to")).Code);
        foreach (var (key, hours) in new (string, double?)[] { ("hour", 1), ("day", 24), ("ever", null) })
        {
            var read = System.Text.Json.Nodes.JsonNode.Parse((await RunAsync("get", "to", key, "--json")).Text)!["values"]![0]!;
            Assert.Equal(hours, (DateTimeOffset?)read["expires"] - DateTimeOffset.UtcNow is { } left ? Math.Round(left.TotalHours) : null);
            Assert.Equal("2", (await RunAsync("get", "to", key, "--field", "n")).Text);
        }

        Assert.Equal("3", (await RunAsync("get", "to", "day", "--field", "tags", "--count")).Text);
        Assert.Equal("true", (await RunAsync("get", "to", "day", "--field", "tags", "--contains", "b")).Text);
        Assert.Equal(3, (await RunAsync("get", "to", "day", "--field", "n", "--field", "tags")).Code);
        Assert.Equal(2, (await RunAsync("get", "to", "day", "--count", "--contains", "b")).Code);
    }

    [Fact]
    public async Task A_set_takes_elements_and_gives_them_up()
    {
        await RunAsync("bucket", "tags", "conflict=merge", "type=set");
        Assert.Equal((0, ""), Ended(await RunAsync("add", "tags", "ada", "-hot", "é b", "x")));
        Assert.Equal((0, ""), Ended(await RunAsync("remove", "tags", "ada", "x", "none")));
        Assert.Equal("""["-hot","é b"]""", (await RunAsync("get", "tags", "ada")).Text);
        Assert.Equal(
            """{"bucket":"tags","key":"ada","value":null}""" + "\n",
            (await RunAsync("remove", "tags", "ada", "-hot", "é b", "--json")).Text);
        Assert.Equal(2, (await RunAsync("add", "tags", "ada")).Code);
        Assert.Equal(1, (await RunAsync("add", "plain", "ada", "x")).Code);
    }

    [Fact]
    public async Task Any_operation_is_taken_as_json()
    {
        await RunAsync("bucket", "users", "conflict=merge", "type=map");
        const string operation = """{"update":{"visits":{"increment":5},"home":{"update":{"city":{"assign":"London"}}}}}""";
        Assert.Equal((0, ""), Ended(await RunAsync("update", "users", "ada", operation)));
        Assert.Equal(
            (0, ""), Ended(await RunAsync("""{"update":{"tags":{"add":["a"]},"home":null}}"""u8.ToArray(), "update", "users", "ada")));
        Assert.Equal("""{"tags":["a"],"visits":5}""", (await RunAsync("get", "users", "ada")).Text);
        var refused = await RunAsync("update", "users", "ada", """{"update":{"tags":{"add":["a",2]}}}""");
        Assert.Equal((2, "kv: update.tags.add[1]: a text is expected, in quotation marks.\n"), Ended(refused));
    }

    [Theory]
    [InlineData("jsonl")]
    [InlineData("csv")]
    public async Task What_was_exported_is_imported_as_it_was(string format)
    {
        var many = Enumerable.Range(0, 2_500).Select(static i => $"element {i:0000}").ToArray();
        (string Type, string Operation)[] values =
        [
            ("counter", """{"increment":-5}"""), ("register", """{"assign":{"a":[1.50]}}"""), ("set", """{"add":["a","=1+1"]}"""),
            ("map", """{"update":{"visits":{"increment":5},"seven":{"assign":7},"home":{"update":{"tags":{"add":["é"]}}}}}"""),
        ];
        foreach (var (type, operation) in values)
        {
            foreach (var bucket in new[] { $"{format}-{type}", $"{format}-{type}-2" })
                await RunAsync("bucket", bucket, "conflict=merge", $"type={type}");
            await RunAsync("update", $"{format}-{type}", "k", operation);
            if (type == "set") foreach (var some in many.Chunk(900)) await RunAsync(["add", $"{format}-{type}", "many", .. some]);
            var file = await RunAsync("export", $"{format}-{type}", "--format", format);
            Assert.Equal(0, file.Code);
            var keys = type == "set" ? 2 : 1;
            string[] import = ["import", "-", "--bucket", $"{format}-{type}-2"];
            Assert.StartsWith($"{keys} written, in ", (await RunAsync(file.Bytes, import)).Error);
            Assert.Contains($"{keys} the same already", (await RunAsync(file.Bytes, import)).Error);
            foreach (var key in new[] { "k", "many" })
                Assert.Equal(
                    (await RunAsync("get", $"{format}-{type}", key)).Text, (await RunAsync("get", $"{format}-{type}-2", key)).Text);
            // Also the types of fields are those that they were.
            Assert.Equal(0, (await RunAsync("update", $"{format}-{type}-2", "k", operation)).Code);
            Assert.Equal(file.Text, (await RunAsync("export", $"{format}-{type}", "--format", format)).Text);
        }

        // A key with another value gets that of the file, or keeps its own.
        await RunAsync("increment", $"{format}-counter-2", "k", "100");
        var counters = await RunAsync("export", $"{format}-counter", "--format", format);
        Assert.Contains(
            "1 kept as they were", (await RunAsync(counters.Bytes, "import", "-", "--bucket", $"{format}-counter-2", "--if-absent")).Error);
        Assert.Equal("90", (await RunAsync("get", $"{format}-counter-2", "k")).Text);
        Assert.StartsWith("1 written", (await RunAsync(counters.Bytes, "import", "-", "--bucket", $"{format}-counter-2")).Error);
        Assert.Equal("-5", (await RunAsync("get", $"{format}-counter-2", "k")).Text);
    }

    [Theory]
    [InlineData("conflict=siblings", "The bucket has no type, and the file has values of the type 'counter'.")]
    [InlineData("type=set", "The bucket has values of the type 'set', and the file has values of the type 'counter'.")]
    public async Task An_import_deletes_nothing_that_it_cannot_replace(string property, string problem)
    {
        await RunAsync("bucket", "b", property == "type=set" ? "conflict=merge" : "ttl=none", property);
        await RunAsync(property == "type=set" ? "add" : "put", "b", "k", "old");
        var file =
            """{"bucket":"b","key":"k","value":"{\"increment\":5}","contentType":"application/vnd.orleanskv.operation+json"}"""u8.ToArray();
        var refused = await RunAsync(file, "import", "-");
        Assert.Equal(1, refused.Code);
        Assert.Contains(problem, refused.Error);
        Assert.Contains("old", (await RunAsync("get", "b", "k")).Text);
    }

    [Fact]
    public void A_large_value_is_cut_into_pieces_that_make_it_again()
    {
        var elements = Enumerable.Range(0, 3_000).Select(static i => $"{i}").ToArray();
        var fields = Enumerable.Range(0, 1_500).Select(static i => new FieldOperation($"f{i}", DataOperation.Increment(i))).ToList();
        fields.Insert(700, new("set", DataOperation.ChangeSet([.. elements], [])));
        fields.Add(new("text", DataOperation.Assign($"\"{new string('x', 500_000)}\"")));
        var pieces = OperationPieces.Of(DataOperation.ChangeMap([.. fields], [])).ToList();
        Assert.All(pieces, static piece =>
            Assert.InRange(piece.Fields.Sum(static field => Math.Max(1, field.Operation.Add.Length)), 1, 1_000));
        Assert.All(pieces, static piece => Assert.Equal(piece.Fields.Length, piece.Fields.DistinctBy(static field => field.Name).Count()));
        var made = pieces.SelectMany(static piece => piece.Fields).ToLookup(static field => field.Name, static field => field.Operation);
        Assert.Equal(elements, made["set"].SelectMany(static piece => piece.Add));
        Assert.Equal(fields.Select(static field => field.Name).Order(), made.Select(static field => field.Key).Order());
        Assert.All(made.Where(static field => field.Key != "set"), static field => Assert.Single(field));
    }

    private static (int Code, string Error) Ended(CommandRun.Result result) => (result.Code, result.Error);

    private Task<CommandRun.Result> RunAsync(params string[] args) => RunAsync([], args);

    private Task<CommandRun.Result> RunAsync(byte[] input, params string[] args) =>
        CommandRun.RunAsync(_up.Url, input, isTerminal: false, args);
}
