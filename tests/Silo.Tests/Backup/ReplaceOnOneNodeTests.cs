using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OrleansKv.Commands.Up;
using OrleansKv.DataTypes;
using OrleansKv.Node.Stores;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Redis;
using OrleansKv.Services.Backup;
using OrleansKv.Silo.Linearizable;
using OrleansKv.Silo.Up;
using static OrleansKv.Silo.Backup.ReplaceTests;
using static OrleansKv.Silo.Backup.RestoreCluster;

namespace OrleansKv.Silo.Backup;

/// <summary>One node with access keys, Redis, a merge and small limits, whose front door lets a test interfere with requests.</summary>
public sealed class ReplaceNode : IAsyncLifetime
{
    internal const int MaxElements = 600, MaxSiblings = 4;

    private readonly DataDirectory _data = new(), _files = new();

    internal UpApplication Up { get; private set; } = null!;

    internal int RedisPort { get; } = TestPorts.Free(1);

    /// <summary>Takes the requests of a restore, if it is set.</summary>
    internal Func<HttpContext, RequestDelegate, Task>? Interfere { get; set; }

    public async Task InitializeAsync()
    {
        var settings = new UpSettings(1, 0, _data.Settings)
        {
            HasKeys = true,
            Redis = new() { Port = RedisPort },
            Configure = static node => node with
            {
                Ring = node.Ring with { KeyRanges = 16 },
                Merges = [new Letters()],
                DataTypes = node.DataTypes with { MaxElements = MaxElements },
                Versioning = node.Versioning with { MaxSiblings = MaxSiblings },
            },
        };
        Up = await UpApplication.StartAsync(settings, default, door => door.Use((HttpContext context, RequestDelegate next) =>
            Interfere is { } interfere && context.Request.Query.ContainsKey("step") ? interfere(context, next) : next(context)));
    }

    public async Task DisposeAsync()
    {
        await Up.DisposeAsync();
        _data.Dispose();
        _files.Dispose();
    }

    internal string NewPath() => Path.Combine(_files.Info.FullName, Path.GetRandomFileName());

    internal async Task<string> BackUpAsync(UpApplication? of = null)
    {
        var path = NewPath();
        await KvAsync(of ?? Up, $"backup {path} --stream");
        return path;
    }

    private sealed class Letters : IValueMerge
    {
        public string MediaType => "application/json";

        public byte[] Merge(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) => [.. left.ToArray().Union(right.ToArray()).Order()];
    }
}

/// <summary>The cases of <c>kv restore --replace</c> that need no replicas.</summary>
[Trait("Part", "long")]
public sealed partial class ReplaceOnOneNodeTests(ReplaceNode node) : IClassFixture<ReplaceNode>, IDisposable
{
    private UpApplication Up => node.Up;

    public void Dispose() => node.Interfere = null;

    [Fact]
    public async Task A_Redis_database_goes_back_with_all_types_and_their_expiries()
    {
        using var redis = await RespClient.ConnectAsync(node.RedisPort);
        await redis.RunAsync($"AUTH {Up.Key}; SET s v EXAT 4000000000; HSET h f v; RPUSH l a b; SADD \xff a; ZADD z 1 a; SET same v");
        await redis.RunAsync("EXPIREAT h 4100000000");
        const string Read =
            "GET s; HGETALL h; LRANGE l 0 -1; SMEMBERS \xff; ZSCORE z a; EXPIRETIME s; EXPIRETIME h; EXPIRETIME z; EXISTS new";
        var (saved, replace) = (await redis.RunAsync(Read), $"restore {await node.BackUpAsync()} --bucket redis-0 --replace --yes");

        await redis.RunAsync("PERSIST s; SET h text; LPOP l; DEL \xff; EXPIRE z 1000; SET new v");
        Assert.Contains("4 to change, 1 to bring back, 1 to delete, 1 unchanged", await KvAsync(Up, replace));
        Assert.Equal(saved, await redis.RunAsync(Read));
        await redis.RunAsync("FLUSHDB");
        Assert.Contains("6 to bring back", await KvAsync(Up, replace));
        Assert.Equal(saved, await redis.RunAsync(Read));
        Assert.Contains(NothingToDo, await KvAsync(Up, replace));
    }

    [Fact]
    public async Task Siblings_that_an_application_merges_come_back_as_what_readers_saw()
    {
        await Up.SucceedAsync("PUT carts", """{"conflict":"merge"}""");
        await Up.SucceedAsync("PUT carts/keys/k", "a");
        await Up.SucceedAsync("PUT other/keys/k", "b");
        // A write would be merged at once. A restore leaves two siblings.
        await KvAsync(Up, $"restore {await node.BackUpAsync()} --bucket other --as carts --yes");
        var replace = $"restore {await node.BackUpAsync()} --bucket carts --replace --yes";
        await Up.SucceedAsync("PUT carts/keys/k", "c");
        Assert.Equal(["abc"], await ReadAsync(Up, "carts", "k"));

        Assert.Contains("1 to change", await KvAsync(Up, replace));
        var restored = await Up.SucceedAsync("GET carts/keys/k");
        Assert.Equal("ab", restored.Body);
        Assert.Contains($"{NothingToDo}, 1 unchanged", await KvAsync(Up, replace));
        Assert.Equal(restored.Headers.ETag, (await Up.SucceedAsync("GET carts/keys/k")).Headers.ETag);
    }

    [Fact]
    public async Task A_run_that_broke_off_is_finished_by_the_next()
    {
        await Up.SucceedAsync("PUT many", Kinds["lww"]);
        await KvAsync(Up, "import - --bucket many", input: RowsOf(0, 600, "old"));
        var replace = $"restore {await node.BackUpAsync()} --bucket many --replace --yes";
        await KvAsync(Up, "import - --bucket many", input: RowsOf(0, 600, "new"));
        var first = new TaskCompletionSource();
        node.Interfere = async (context, next) =>
        {
            if (context.Request.Query["step"] != "replace") await next(context);
            else if (context.Request.ContentLength > 20_000)
                await next(context).ContinueWith(_ => first.SetResult(), TaskScheduler.Default);
            else await first.Task.ContinueWith(_ => context.Response.StatusCode = 403, TaskScheduler.Default);
        };

        Assert.Contains("run it again, which is safe", await KvAsync(Up, replace, 1));
        node.Interfere = null;
        Assert.Contains("88 to change, 0 to bring back, 0 to delete, 512 unchanged", await KvAsync(Up, replace));
        Assert.Contains($"{NothingToDo}, 600 unchanged", await KvAsync(Up, replace));
    }

    [Fact]
    public async Task A_request_whose_answer_was_lost_neither_counts_twice_nor_doubles_siblings()
    {
        await Up.SucceedAsync("PUT sums", Kinds["counter"]);
        await Up.SucceedAsync("POST sums/keys/k", """{"increment":5}""");
        foreach (var value in new[] { "1", "2" }) await Up.SucceedAsync("PUT pairs/keys/k", value);
        var file = await node.BackUpAsync();
        await Up.SucceedAsync("POST sums/keys/k", """{"increment":3}""");
        await Up.SucceedAsync("PUT pairs/keys/k", "3");
        var requests = 0;
        node.Interfere = async (context, next) =>
        {
            var isLost = context.Request.Query["step"] == "replace" && ++requests % 2 == 1;
            if (isLost) context.Response.Body = Stream.Null;
            await next(context);
            if (isLost) context.Abort();
        };

        foreach (var bucket in new[] { "sums", "pairs" })
        {
            Assert.Contains("1 to change", await KvAsync(Up, $"restore {file} --bucket {bucket} --replace --yes"));
            Assert.Contains(NothingToDo, await KvAsync(Up, $"restore {file} --bucket {bucket} --replace --yes"));
        }

        Assert.Equal(4, requests);
        Assert.Equal(["5"], await ReadAsync(Up, "sums", "k"));
    }

    [Fact]
    public async Task A_full_set_makes_room_before_its_elements_come_back()
    {
        await Up.SucceedAsync("PUT full", Kinds["set"]);
        await FillAsync("a");
        var (saved, file) = (await ReadAsync(Up, "full", "k"), await node.BackUpAsync());
        await Up.SucceedAsync("DELETE full/keys/k");
        await FillAsync("b");
        Assert.Contains("1 to change", await KvAsync(Up, $"restore {file} --bucket full --replace --yes"));
        Assert.Equal(saved, await ReadAsync(Up, "full", "k"));

        Task FillAsync(string stem) => Up.SucceedAsync(
            "POST full/keys/k", JsonSerializer.Serialize(new { add = Enumerable.Range(0, ReplaceNode.MaxElements).Select(i => stem + i) }));
    }

    [Fact]
    public async Task A_key_with_more_siblings_than_a_client_may_write_is_named_and_the_others_go_back()
    {
        for (var i = 0; i < ReplaceNode.MaxSiblings; i++) await Up.SucceedAsync("PUT crowd/keys/k", $"{i}");
        foreach (var key in new[] { "k", "plain" }) await Up.SucceedAsync($"PUT more/keys/{key}", "9");
        await KvAsync(Up, $"restore {await node.BackUpAsync()} --bucket more --as crowd --yes");
        var file = await node.BackUpAsync();
        await KvAsync(Up, "empty crowd --yes");
        Assert.Contains("The key 'k' is not as in the backup", await KvAsync(Up, $"restore {file} --bucket crowd --replace --yes", 1));
        Assert.Equal(["9"], await ReadAsync(Up, "crowd", "plain"));
    }

    [Fact]
    public async Task Only_an_administrator_replaces_and_the_audit_trail_has_the_writes_but_not_the_comparison()
    {
        await Up.SucceedAsync("PUT audited/keys/k", "1");
        var (replace, keyFile) = ($"restore {await node.BackUpAsync()} --bucket audited --replace", node.NewPath());
        await Up.SucceedAsync("DELETE audited/keys/k");
        await File.WriteAllTextAsync(keyFile, KeyText().Match(await KvAsync(Up, "keys add shop --read audited --write audited")).Value);
        var said = new StringWriter();
        Assert.Equal(1, await KvCommandLine.RunAsync([.. replace.Split(' '), "--yes", "--url", Up.Url, "--key-file", keyFile], said, said));
        Assert.Contains("A restore needs the right to administer the cluster", said.ToString());
        Assert.Equal(403, await PostAsync("replace", RequestOf("audited", "plain", "audited", "k"), await File.ReadAllTextAsync(keyFile)));

        const string Entry = "replace keys from a backup in the bucket 'audited'";
        await KvAsync(Up, replace, 2);
        Assert.Equal(["404"], await ReadAsync(Up, "audited", "k"));
        Assert.DoesNotContain(Entry, await KvAsync(Up, "audit"));
        await KvAsync(Up, $"{replace} --yes");
        Assert.Contains(Entry, await KvAsync(Up, "audit"));
    }

    [Fact]
    public async Task The_body_of_a_replacement_is_refused_by_the_step_that_merges()
    {
        Assert.Equal(400, await PostAsync("store", RequestOf("early", "plain", "early", "k")));
        Assert.Equal(["404"], await ReadAsync(Up, "early", "k"));
    }

    [Fact]
    public async Task Records_that_do_not_fit_the_bucket_are_refused()
    {
        await Up.SucceedAsync("PUT tags", Kinds["set"]);
        foreach (var body in new[]
        {
            [], "replace $buckets plain 1\n"u8.ToArray(), RequestOf("fits", "plain", "fits", "k")[..^1],
            RequestOf("fits", "set", "fits", "k"),
            RequestOf("fits", "plain", "else", "k"), RequestOf("tags", "set", "$data:tags", "k"),
            RequestOf("tags", "set", "$data:tags", "k\0r"),
        })
        {
            Assert.Equal(400, await PostAsync("replace", body));
        }

        Assert.Equal(200, await PostAsync("replace", RequestOf("fits", "plain", "fits", "k")));
    }

    [Fact]
    public async Task A_link_follows_and_its_read_only_copy_is_refused()
    {
        await using var target = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory));
        await Up.SucceedAsync("PUT sent", HttpCalls.Linearizable);
        await Up.SucceedAsync("PUT sent/keys/k", "1");
        var replace = $"restore {await node.BackUpAsync()} --bucket sent --replace --yes";
        foreach (var key in new[] { "k", "new" }) await Up.SucceedAsync($"PUT sent/keys/{key}", "2");
        await KvAsync(Up, $"replicate add west --to {target.Url} --buckets sent");
        await KvAsync(Up, "replicate wait west");

        Assert.Contains("is a read-only copy, which the link 'west' fills", await KvAsync(target, replace, 1));
        Assert.Equal(["2", "2"], await ReadAsync(target, "sent", "k", "new"));
        await KvAsync(Up, replace);
        await KvAsync(Up, "replicate wait west");
        Assert.Equal(["1", "404"], await ReadAsync(target, "sent", "k", "new"));
    }

    private static byte[] RequestOf(string bucket, string kind, string storedAs, string key) => new ReplaceRequest(bucket, kind, 1)
    {
        Records = [ReplaceRequest.RecordOf(new(storedAs, key), [ValueChecksum.Create([.. Encoding.UTF8.GetBytes("1")], null)])],
    }.Write();

    [GeneratedRegex("orleanskv_[0-9a-f]+_[0-9a-f]+")]
    private static partial Regex KeyText();

    private async Task<int> PostAsync(string step, byte[] body, string? key = null)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", key ?? Up.Key);
        using var content = new ByteArrayContent(body) { Headers = { ContentType = new("application/octet-stream") } };
        using var response = await http.PostAsync($"{Up.Url}/v1/cluster/restore?step={step}", content);
        return (int)response.StatusCode;
    }
}
