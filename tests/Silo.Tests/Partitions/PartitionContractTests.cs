using OrleansKv.Commands.Up;
using OrleansKv.Silo.Linearizable;
using OrleansKv.Silo.Up;
using static OrleansKv.Silo.Backup.RestoreCluster;
using static OrleansKv.Silo.Partitions.PartitionCalls;

namespace OrleansKv.Silo.Partitions;

/// <summary>Partitions over HTTP and with the data commands, on five nodes with access keys.</summary>
public sealed class PartitionContractTests(PartitionContractTests.Nodes nodes) : IClassFixture<PartitionContractTests.Nodes>
{
    private readonly string _room = $"room-{Guid.NewGuid():n}";

    private UpApplication Up => nodes.Up;

    private string Room => $"chat/partitions/{_room}";

    [Fact]
    public async Task All_keys_of_a_partition_have_the_same_replicas()
    {
        var ranges = await Task.WhenAll(new[] { "ada", "ada%2F", "ada%2F1", "ada%2Fx%2Fy" }.Select(RangeOfAsync));
        Assert.Single(ranges.Distinct());
        Assert.NotInRange((await Task.WhenAll(Enumerable.Range(0, 20).Select(i => RangeOfAsync($"ada{i}%2F1")))).Distinct().Count(), 0, 4);

        async Task<int> RangeOfAsync(string key) => (int)(await Up.SucceedAsync($"GET /v1/cluster/locate/plain/{key}")).Json["range"]!;
    }

    [Fact]
    public async Task Appends_that_race_get_consecutive_numbers_and_one_wins_an_expected_number()
    {
        var numbers = await Task.WhenAll(Enumerable.Range(0, 50).Select(i => Up.AppendAsync(Room, $"{i}")));
        Assert.Equal(Enumerable.Range(1, 50).Select(static number => (long)number), numbers.Order());
        var values = await ReadAsync(Up, "chat", numbers.Select(number => Uri.EscapeDataString(Entry(_room, number))));
        Assert.Equal(Enumerable.Range(0, 50).Select(static i => $"{i}"), values);

        var racers = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => Up.SendAsync($"POST {Room}?expect=50", "v")));
        Assert.Equal(Entry(_room, 51), (string?)Assert.Single(racers, static each => each.Status == 201).Json["key"]);
        Assert.Equal(9, racers.Count(static each => each.Failure == (412, "not-done") && (long?)each.Json["last"] == 51));
    }

    [Fact]
    public async Task A_repeated_append_gets_its_first_number_also_after_a_delete()
    {
        const string Id = "Idempotency-Key: first";
        Assert.Equal((1, 2, 1), (await Up.AppendAsync(Room, "a", Id), await Up.AppendAsync(Room), await Up.AppendAsync(Room, "a", Id)));
        await Up.SucceedAsync($"DELETE {Room}");
        Assert.Equal(1, await Up.AppendAsync(Room, "a", Id));
        Assert.Equal((400, "not-done"), (await Up.SendAsync($"POST {Room}", "other", Id)).Failure);
        Assert.Empty(await Up.KeysAsync("chat", $"prefix={_room}/"));
    }

    [Fact]
    public async Task No_number_is_used_twice_after_a_delete_an_expiry_or_a_deletion_by_prefix()
    {
        await Up.SucceedAsync($"POST {Room}/batch", Batch(3));
        await Up.SucceedAsync($"DELETE chat/keys/{Uri.EscapeDataString(Entry(_room, 3))}");
        Assert.Equal(4, await Up.AppendAsync($"{Room}?ttl=1s"));
        await Eventually.TrueAsync(async () => (await Up.KeysAsync("chat", $"prefix={_room}/")).Length == 2, "the entry has expired");
        await KvAsync(Up, $"delete-prefix chat {_room} --yes");
        Assert.Equal(5, await Up.AppendAsync(Room));
        Assert.Equal(Entries(_room, 5), await Up.KeysAsync("chat", $"prefix={_room}/"));
    }

    [Fact]
    public async Task Trimmed_keys_are_gone_at_once_for_every_read_and_their_space_returns()
    {
        await Up.SucceedAsync("PUT trimmed", PartitionCalls.Linearizable);
        await Up.SucceedAsync("POST trimmed/partitions/p/batch", Batch(1_000));
        await Up.SucceedAsync("PUT trimmed/keys/p", "the partition's name is its first key");
        await Up.SucceedAsync("PUT trimmed/keys/p-", "another partition");
        Assert.Equal(204, (await Up.SendAsync($"DELETE trimmed/partitions/p?to={Entry("p", 999)}")).Status);
        await Up.SucceedAsync($"PUT trimmed/keys/{Uri.EscapeDataString(Entry("p", 5))}", "again", "If-None-Match: *");

        string[] left = ["p-", .. Entries("p", 5, 999, 1_000)];
        Assert.Equal(left[1..], await Up.KeysAsync("trimmed", "prefix=p/"));
        Assert.Equal(left, (await KvAsync(Up, "ls trimmed")).Trim().Split('\n').Order(StringComparer.Ordinal));
        Assert.Equal(["404", "404"], await ReadAsync(Up, "trimmed", "p", Uri.EscapeDataString(Entry("p", 998))));
        await Eventually.TrueAsync(async () => (int?)(await Up.SucceedAsync("GET trimmed/usage")).Json["keys"] == 4, "the trim is swept");
        Assert.Equal(left[1..], await Up.KeysAsync("trimmed", "prefix=p/"));
    }

    [Fact]
    public async Task A_drop_starts_the_numbers_again()
    {
        await Up.SucceedAsync("PUT dropped", PartitionCalls.Linearizable);
        await Up.SucceedAsync("POST dropped/partitions/p/batch", Batch(5));
        await KvAsync(Up, "drop dropped --yes");
        await Up.SucceedAsync("PUT dropped", PartitionCalls.Linearizable);
        Assert.Equal(1, await Up.AppendAsync("dropped/partitions/p?expect=0"));
        Assert.Equal(Entries("p", 1), await Up.KeysAsync("dropped", "prefix=p/"));
    }

    [Fact]
    public async Task No_prefix_lists_a_head()
    {
        // In one of so many, the head lies where the name that a client could guess would.
        var partitions = Enumerable.Range(0, 100).Select(i => $"{_room}{i}").ToList();
        await Task.WhenAll(partitions.Select(partition => Up.AppendAsync($"chat/partitions/{partition}")));
        foreach (var partition in partitions) Assert.Empty(await Up.KeysAsync("chat", $"prefix=%00%EF%BF%BFhead%00{partition}/"));
    }

    [Fact]
    public async Task A_reader_waits_for_the_next_entry_or_until_its_time_is_up()
    {
        await Up.AppendAsync(Room);
        var query = $"prefix={_room}/&from={Entry(_room, 2)}&wait=";
        var waiting = Up.KeysAsync("chat", query + "50s");
        Assert.Empty(await Up.KeysAsync("chat", query + "1s"));
        Assert.False(waiting.IsCompleted);
        await Up.AppendAsync(Room);
        Assert.Equal(Entries(_room, 2), await waiting);
    }

    [Fact]
    public async Task A_page_shows_no_part_of_a_transaction()
    {
        var writers = Task.WhenAll(Enumerable.Range(0, 2).Select(async _ =>
        {
            var operations = "amz".Select(name => $$"""{"op":"increment","bucket":"chat","key":"{{_room}}/{{name}}","by":1}""");
            var body = $$"""{"operations":[{{string.Join(',', operations)}}]}""";
            for (var i = 0; i < 60; i++) await Up.SucceedAsync("POST /v1/transactions", body);
        }));
        do
        {
            var entries = (await Up.SucceedAsync($"GET chat/keys?prefix={_room}/&values=page")).Json["entries"]!.AsArray();
            Assert.True(entries.Count == 0 || entries.CountBy(static entry => $"{entry!["versions"]![0]!["value"]}").Single().Value == 3);
        }
        while (!writers.IsCompleted);
        await writers;
    }

    [Theory]
    [InlineData("GET chat/keys?reverse=true")]
    [InlineData("GET chat/keys?prefix=refused&from=refused/a")]
    [InlineData("GET whole/keys?prefix=refused/&to=refused/z")]
    [InlineData("GET chat/keys?prefix=refused/&reverse=maybe")]
    [InlineData("GET plain/keys?prefix=refused/&wait=1s")]
    [InlineData("POST plain/partitions/refused", "v")]
    [InlineData("POST whole/partitions/refused", "v")]
    [InlineData("POST chat/partitions/refused%2Fa", "v")]
    [InlineData("POST chat/partitions/refused?expect=-1", "v")]
    [InlineData("POST chat/partitions/refused?w=1", "v")]
    [InlineData("POST chat/partitions/refused", "v", "If-Match: *")]
    [InlineData("POST chat/partitions/refused/batch", """{"values":[]}""")]
    [InlineData("POST chat/partitions/refused/batch", """{"values":[{"value":"dg=="},{"value":"?"}]}""")]
    [InlineData("DELETE chat/partitions/refused?to=other/a")]
    [InlineData("DELETE whole/partitions/refused")]
    [InlineData("PUT new", """{"partitionBy":""}""")]
    [InlineData("PUT new", """{"partitionBy":"/","conflict":"merge","type":"set"}""")]
    public async Task A_request_that_cannot_work_gets_400_and_changes_nothing(string line, string? body = null, params string[] headers)
    {
        Assert.Equal(400, (await Up.SendAsync(line, body, headers)).Status);
        Assert.Equal(0, (int?)(await Up.SendAsync("POST chat/partitions/refused?expect=1", "v")).Json["last"]);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("linearizable", ""","consistency":"linearizable" """)]
    public async Task The_separator_changes_only_while_the_bucket_is_empty(string name, string more)
    {
        await Up.SucceedAsync($"PUT kind{name}", $$"""{"partitionBy":":"{{more}}}""");
        await Up.SucceedAsync($"PUT kind{name}", $$"""{"partitionBy":"/"{{more}}}""");
        await Up.SucceedAsync($"PUT kind{name}/keys/a%2Fb", "v");
        Assert.Equal(409, (await Up.SendAsync($"PUT kind{name}", $$"""{"partitionBy":":"{{more}}}""")).Status);
        Assert.Equal(409, (await Up.SendAsync($"PUT kind{name}", $$"""{"n":3{{more}}}""")).Status);
        Assert.Equal(["a/b"], await Up.KeysAsync($"kind{name}", "prefix=a/&reverse=true"));
    }

    [Fact]
    public async Task Each_request_needs_its_right()
    {
        (string Right, string Line, string? Body)[] requests =
            [("write", $"POST {Room}", "v"), ("list", $"GET chat/keys?prefix={_room}/&wait=1s", null), ("delete", $"DELETE {Room}", null)];
        foreach (var (right, _, _) in requests)
        {
            var key = "Authorization: Bearer " + (await KvAsync(Up, $"keys add only-{right} --{right} chat")).Split('\n')[0];
            foreach (var (needed, line, body) in requests)
                Assert.Equal((line, needed != right), (line, (await Up.SendAsync(line, body, key)).Status == 403));
        }
    }

    [Fact]
    public async Task A_full_bucket_refuses_appends_until_a_trim_has_made_room()
    {
        await Up.SucceedAsync("PUT small", """{"partitionBy":"/","consistency":"linearizable","quota":"1MiB"}""");
        var value = new string('v', 100_000);
        await Eventually.TrueAsync(async () => (await Up.SendAsync("POST small/partitions/p", value)).Status == 507, "the bucket is full");
        await Up.SucceedAsync("DELETE small/partitions/p");
        await Eventually.TrueAsync(async () => (await Up.SendAsync("POST small/partitions/p", value)).Status == 201, "it has room");
    }

    [Fact]
    public async Task The_commands_list_a_range_and_name_a_hot_partition()
    {
        await Up.SucceedAsync($"POST {Room}/batch", Batch(9));
        var listed = await KvAsync(Up, $"ls chat --prefix {_room}/ --from {Entry(_room, 2)} --to {Entry(_room, 8)} --reverse --limit 3");
        Assert.Equal(Entries(_room, 7, 6, 5), listed.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        await Eventually.TrueAsync(
            async () =>
            {
                await Task.WhenAll(Enumerable.Range(0, 100).Select(i => Up.SucceedAsync($"PUT plain/keys/hottest%2F{i}", "v")));
                return (await KvAsync(Up, "top")).Contains("hottest", StringComparison.Ordinal);
            },
            "the partition is named");
    }

    public sealed class Nodes : IAsyncLifetime
    {
        private readonly DataDirectory _data = new();

        internal UpApplication Up { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            Up = await StartAsync(new UpSettings(5, 0, _data.Settings) { HasKeys = true });
            await Up.SucceedAsync("PUT chat", PartitionCalls.Linearizable);
            await Up.SucceedAsync("PUT plain", """{"partitionBy":"/","conflict":"lww"}""");
            await Up.SucceedAsync("PUT whole", HttpCalls.Linearizable);
        }

        public async Task DisposeAsync()
        {
            await Up.DisposeAsync();
            _data.Dispose();
        }
    }
}
