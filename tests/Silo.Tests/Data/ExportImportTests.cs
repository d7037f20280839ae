using System.Text;
using System.Text.Json;
using OrleansKv.Client;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Commands.Up;
using OrleansKv.DataTypes;
using OrleansKv.Node.Stores;

namespace OrleansKv.Silo.Data;

/// <summary>What can be stored comes back from an export, and an import that is refused costs nothing.</summary>
public sealed class ExportImportTests(ExportImportTests.Clusters clusters) : IClassFixture<ExportImportTests.Clusters>
{
    private static readonly string[] Names = [.. Entries.Texts.Where(static text => text != "\0"), new('é', 100)];

    private static readonly string[] Registers =
        ["null", "5", "1e400", "-0.0", "\"👍\\u0000\"", "[]", "[\"a\"]", "{}", "{\"a\":1}", new string('[', 55) + new string(']', 55)];

    [Theory]
    [InlineData(1, "jsonl", ".")]
    [InlineData(2, "csv", "..")]
    [InlineData(3, "csv", "-5")]
    [Trait("Part", "long")]
    public async Task Whatever_is_stored_is_exported_and_imported_again(int seed, string format, string name)
    {
        var random = new Random(seed);
        await using var from = new KvClient(new KvClientOptions { Endpoints = [new Uri(clusters.From.Url)] });
        await using var into = new KvClient(new KvClientOptions { Endpoints = [new Uri(clusters.Into.Url)] });
        string[] keys = [.. Entries.Texts.Where(static text => text is not ("" or "\0")), new('é', 512)];
        foreach (var type in new DataType?[] { null, DataType.Counter, DataType.Register, DataType.Set, DataType.Map })
        {
            var bucket = type is null ? name : $"{name}{type}".PadRight(64, '_');
            string[] properties = type is null ? ["ttl=1h"] : ["conflict=merge", $"type={type}".ToLowerInvariant()];
            Assert.Equal(0, (await RunAsync(clusters.From, [], ["bucket", bucket, .. properties])).Code);
            // The second round is imported over the values of the first.
            for (var round = 0; round < 2; round++)
            {
                foreach (var key in keys)
                {
                    await from.DeleteAsync(bucket, key);
                    if (type is { } known) await from.UpdateAsync(bucket, key, OperationOf(known, random, depth: 3));
                    else for (var i = random.Next(2); i >= 0; i--) await PutAsync(from, bucket, key, random);
                }

                var file = await RunAsync(clusters.From, [], "export", bucket, "--properties", "--format", format);
                var import = await RunAsync(clusters.Into, file.Bytes, "import", "-");
                Assert.True(file.Code == 0 && import.Code == 0, file.Error + import.Error);
                Assert.Equal(await from.GetBucketAsync(bucket), await into.GetBucketAsync(bucket));
                foreach (var key in keys)
                    Assert.Equal(TextsOf(await from.GetAsync(bucket, key)), TextsOf(await into.GetAsync(bucket, key)));
                Assert.StartsWith($"0 written, {keys.Length} the same", (await RunAsync(clusters.Into, file.Bytes, "import", "-")).Error);
            }
        }
    }

    [Fact]
    public async Task A_long_file_keeps_the_order_of_a_key_and_the_lines_of_its_errors()
    {
        var lines = Enumerable.Range(0, 2_000).Select(static i => $$"""{"key":"k{{i / 2}}","value":"v{{i}}"}""").ToList();
        lines[1_500] = """{"key":"k750","value":"v","expires":"9000-01-01T00:00:00Z"}""";
        var first = await ImportLinesAsync(lines, "--keep-going");
        Assert.Contains("line 1501,", first.Error, StringComparison.Ordinal);
        Assert.Contains("1,999 written, 1 not imported, 999 replaced", first.Error, StringComparison.Ordinal);

        lines[1_500] = "{";
        var second = await ImportLinesAsync(lines, "--if-absent");
        Assert.Contains("0 written, 750 the same already, 750 kept as they were, 1 not imported", second.Error, StringComparison.Ordinal);
        var last = await ImportLinesAsync(lines.Where(static (_, i) => i % 2 == 1), "--keep-going");
        Assert.Contains("0 written, 1,000 the same already", last.Error, StringComparison.Ordinal);

        Task<CommandRun.Result> ImportLinesAsync(IEnumerable<string> some, string flag) =>
            RunAsync(clusters.Into, Encoding.UTF8.GetBytes(string.Join('\n', some)), "import", "-", "--bucket", "long", flag);
    }

    [Theory]
    [InlineData("siblings", "conflict=siblings", "a", "b", "b")]
    [InlineData("lww", "conflict=lww", "a", "b", "b")]
    [InlineData("linearizable", "consistency=linearizable", "a", "b", "b")]
    [InlineData("counter", "conflict=merge type=counter", """{"increment":5}""", """{"increment":2}""", "2")]
    [InlineData("set", "conflict=merge type=set", """{"add":["a"]}""", """{"add":["b"]}""", """["b"]""")]
    [InlineData("register", "conflict=merge type=register", """{"assign":5}""", """{"assign":2}""", "2")]
    [InlineData("map", "conflict=merge type=map", """{"update":{"a":{"assign":1}}}""", """{"update":{"b":{"assign":2}}}""", """{"b":2}""")]
    public async Task The_last_row_of_a_key_wins_and_is_counted(string kind, string properties, string first, string last, string stored)
    {
        var (bucket, contentType) = ($"twice-{kind}", first == "a" ? "text/plain" : DataText.OperationMediaType);
        Assert.Equal(0, (await RunAsync(clusters.Into, [], ["bucket", bucket, .. properties.Split(' ')])).Code);
        var file = JsonSerializer.SerializeToUtf8Bytes(
            Enumerable.Range(0, 203).Select(i => new { bucket, key = $"k{i % 200}", value = i < 200 ? first : last, contentType }));

        var dry = await RunAsync(clusters.Into, file, "import", "-", "--dry-run");
        Assert.StartsWith("Dry run: 0 written, 203 checked, 3 would replace an earlier row", dry.Error);
        Assert.Equal(3, (await RunAsync(clusters.Into, [], "get", bucket, "k0")).Code);
        Assert.StartsWith("203 written, 3 replaced an earlier row", (await RunAsync(clusters.Into, file, "import", "-")).Error);
        Assert.Equal(stored, (await RunAsync(clusters.Into, [], "get", bucket, "k0")).Text);
    }

    [Fact]
    public async Task A_row_counts_as_replacing_only_if_it_replaced_another_row()
    {
        string[] import = ["import", "-", "--bucket", "absent"];
        var kept = await RunAsync(clusters.Into, "key,value\nk,a\nk,b\n"u8.ToArray(), [.. import, "--if-absent"]);
        Assert.StartsWith("1 written, 1 kept as they were, 1 skipped as duplicate(s) of an earlier row, in", kept.Error);
        Assert.Equal("a", (await RunAsync(clusters.Into, [], "get", "absent", "k")).Text);
        var expired = await RunAsync(clusters.Into, "key,value,expires\nk,c,\nk,d,2001-01-01T00:00:00Z\n"u8.ToArray(), import);
        Assert.StartsWith("1 written, 1 expired, in", expired.Error);
    }

    [Fact]
    public async Task One_page_of_a_listing_is_imported_only_on_request()
    {
        await RunAsync(clusters.From, "id\n1\n2\n3\n"u8.ToArray(), "import", "-", "--bucket", "paged");
        using var http = new HttpClient { BaseAddress = new Uri(clusters.From.Url) };
        var page = await http.GetByteArrayAsync("/v1/buckets/paged/keys?values=page&limit=2");
        Assert.Equal(1, (await RunAsync(clusters.Into, page, "import", "-", "--bucket", "paged")).Code);
        var import = await RunAsync(clusters.Into, page, "import", "-", "--bucket", "paged", "--partial");
        Assert.Equal(0, import.Code);
        Assert.StartsWith("kv: warning: standard input: The dump is partial: its 'next'", import.Error);
        Assert.Contains($"{JsonElement.Parse(page).GetProperty("keys").GetArrayLength()} written", import.Error);
    }

    [Fact]
    public async Task A_field_changes_from_any_type_to_any_other()
    {
        object[] values =
        [
            new { increment = 5 }, new { assign = 7 }, new { assign = long.MaxValue }, new { assign = "x" },
            new { add = new[] { "a", "b" } }, new { assign = new[] { new string('z', 513) } },
            new { assign = new[] { "a", "c" } }, new { update = new { a = new { increment = 1 } } }, new { assign = new { a = 2, b = 3 } },
        ];
        var pairs = values.SelectMany(_ => values, static (first, second) => new[] { first, second }).Index().ToList();
        await RunAsync(clusters.Into, [], "bucket", "retype", "conflict=merge", "type=map");
        for (var step = 0; step < 2; step++)
        {
            var map = new { update = pairs.ToDictionary(static pair => $"{pair.Index:00}", pair => pair.Item[step]) };
            Assert.StartsWith("1 written", (await ImportAsync("retype", LineOf(map))).Error);
            var line = JsonElement.Parse((await RunAsync(clusters.Into, [], "export", "retype")).Bytes);
            Assert.Equal(JsonSerializer.Serialize(map), line.GetProperty("value").GetString());
        }
    }

    [Theory]
    [InlineData("set")]
    [InlineData("map")]
    [InlineData("register")]
    [InlineData("bytes")]
    public async Task A_refused_line_leaves_the_key_as_it_was(string type)
    {
        var (tooLong, tooLarge) = (new string('z', 513), new string('z', 1_048_577));
        var tooMany = Enumerable.Range(0, 1_100).Select(static i => $"{i}").ToArray();
        object[] lines = type switch
        {
            "set" => [.. new string[][] { ["a", "b"], [tooLong], [.. tooMany, tooLong], tooMany, [] }.Select(add => LineOf(new { add }))],
            "map" =>
            [
                LineOf(new { update = new { a = new { increment = 1 }, b = new { assign = 1 } } }),
                LineOf(new { update = new { a = new { assign = 2 }, z = new { assign = tooLarge } } }),
                LineOf(new { update = new { a = new { increment = (1L << 53) + 1 }, b = new { assign = 2 } } }),
                LineOf(new { update = new { a = new { add = tooMany.Append(tooLong) } } }),
            ],
            "register" => [LineOf(new { assign = 1 }), LineOf(new { assign = tooLarge })],
            _ =>
            [
                new { key = "k", value = "old" },
                new { key = "k", siblings = new[] { new { value = "a" }, new { value = tooLarge } } },
                new { key = "k", siblings = new object[] { new { value = "a" }, new { value = "b", expires = "2999-01-01T00:00:00Z" } } },
                new { key = "k", siblings = tooMany.Take(101).Select(static value => new { value }) },
                new { bucket = type, properties = new { conflict = "lww" } },
            ],
        };
        if (type != "bytes") await RunAsync(clusters.Into, [], "bucket", type, "conflict=merge", $"type={type}");
        Assert.Equal(0, (await ImportAsync(type, lines[0])).Code);
        var before = (await RunAsync(clusters.Into, [], "export", type, "--properties")).Text;
        foreach (var line in lines.Skip(1))
        {
            Assert.Equal(1, (await ImportAsync(type, line)).Code);
            Assert.Equal(before, (await RunAsync(clusters.Into, [], "export", type, "--properties")).Text);
        }
    }

    private static object LineOf(object operation) =>
        new { key = "k", value = JsonSerializer.Serialize(operation), contentType = DataText.OperationMediaType };

    private static T Any<T>(Random random, params T[] choices) => choices[random.Next(choices.Length)];

    private static KvOperation OperationOf(DataType type, Random random, int depth) => type switch
    {
        DataType.Counter => KvOperation.Increment(Any(random, 0, -1, 5, -(1L << 53), 1L << 53)),
        DataType.Register => KvOperation.AssignJson(Any(random, Registers)),
        DataType.Set => KvOperation.Add(random.GetItems(Names, 3)),
        _ => KvOperation.UpdateMap(map =>
        {
            var types = Enum.GetValues<DataType>().Where(inner => depth > 1 || inner != DataType.Map).ToArray();
            foreach (var name in new[] { "a", Any(random, Names) }.Distinct())
                map.Update(name, OperationOf(Any(random, types), random, depth - 1));
        }),
    };

    private static Task<KvWriteResult> PutAsync(KvClient client, string bucket, string key, Random random)
    {
        var bytes = new byte[key == "a" ? 1_048_576 : random.Next(9)];
        if (random.Next(2) == 0) random.NextBytes(bytes);
        else if (key != "a") bytes = Encoding.UTF8.GetBytes(Any(random, Entries.Texts));
        return client.PutAsync(bucket, key, bytes, new KvPutOptions
        {
            ContentType = Any(random, null, "text/plain;a=\"b\"", "=x;-1", DataText.OperationMediaType, Entry.PropertiesType),
            Ttl = Any<TimeSpan?>(random, null, TimeSpan.Zero, TimeSpan.FromDays(12), TimeSpan.FromDays(36_500)),
        });
    }

    private static IEnumerable<string> TextsOf(KvGetResult read) => read.Siblings.Select(static value =>
        $"{Encoding.Latin1.GetString(value.Bytes.Span)} {value.ContentType} {(value.ExpiresAt - DateTimeOffset.UtcNow)?.TotalHours:0}")
        .Order(StringComparer.Ordinal);

    private static Task<CommandRun.Result> RunAsync(UpApplication cluster, byte[] input, params string[] args) =>
        CommandRun.RunAsync(cluster.Url, input, isTerminal: false, args);

    private Task<CommandRun.Result> ImportAsync(string bucket, object line) =>
        RunAsync(clusters.Into, JsonSerializer.SerializeToUtf8Bytes(line), "import", "-", "--bucket", bucket);

    /// <summary>Two clusters of one node.</summary>
    public sealed class Clusters : IAsyncLifetime
    {
        internal UpApplication From { get; private set; } = null!;

        internal UpApplication Into { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            var settings = new UpSettings(1, 0, StoreSettings.Memory)
            {
                Configure = static node => node with
                {
                    DataTypes = node.DataTypes with { MaxElements = 1_000 },
                    Coordination = node.Coordination with { MaxTtl = TimeSpan.FromDays(36_500) },
                },
            };
            From = await UpApplication.StartAsync(settings, CancellationToken.None);
            Into = await UpApplication.StartAsync(settings, CancellationToken.None);
        }

        public async Task DisposeAsync()
        {
            await From.DisposeAsync();
            await Into.DisposeAsync();
        }
    }
}
