using System.IO.Pipelines;
using System.Text;
using OrleansKv.Commands.Up;
using OrleansKv.Silo.Linearizable;
using static OrleansKv.Silo.Backup.RestoreCluster;

namespace OrleansKv.Silo.Backup;

/// <summary><c>kv restore --replace</c> on three nodes.</summary>
[Trait("Part", "long")]
public sealed class ReplaceTests(RestoreCluster cluster) : IClassFixture<RestoreCluster>
{
    internal const string NothingToDo = "0 to change, 0 to bring back, 0 to delete";

    private static readonly string[] Keys = ["k-same", "k-changed", "k-deleted", "k-new"];

    private UpApplication Up => cluster.Up;

    [Fact]
    public async Task A_prefix_of_each_kind_goes_back_and_nothing_else_is_written()
    {
        await ForAllKindsAsync(kind => cluster.FillAsync($"back-{kind}", kind, [.. Keys[..3], "outside"]));
        await cluster.FillAsync("beside", "lww", "k-same");
        var file = await cluster.BackUpAsync();
        await cluster.WriteAsync("beside", "lww", "k-same", 2);
        await ForAllKindsAsync(async kind =>
        {
            var bucket = $"back-{kind}";
            var (saved, replace) = (await StatesAsync(Up, bucket, Keys), $"restore {file} --bucket {bucket} --prefix k- --replace --yes");
            await SpoilAsync(cluster, bucket, kind);
            await cluster.WriteAsync(bucket, kind, "outside", 2);
            var untouched = await TagsAsync(bucket, "k-same", "outside");

            var said = await KvAsync(Up, replace);
            Assert.Contains($"Keys of '{bucket}' that begin with 'k-': 1 to change, 1 to bring back, 1 to delete, 1 unchanged.", said);
            Assert.Contains("Changed 1 keys, brought back 1 and deleted 1, in ", said);
            Assert.Equal(saved, await StatesAsync(Up, bucket, Keys));
            Assert.Equal(untouched, await TagsAsync(bucket, "k-same", "outside"));
            Assert.Contains($"{NothingToDo}, 3 unchanged.", await KvAsync(Up, replace));
        });
        Assert.Equal(["2"], await ReadAsync(Up, "beside", "k-same"));
    }

    [Fact]
    public async Task A_bucket_of_each_kind_comes_back_after_it_was_emptied_or_dropped()
    {
        await ForAllKindsAsync(kind => cluster.FillAsync($"gone-{kind}", kind, Keys[..3]));
        var file = await cluster.BackUpAsync();
        await ForAllKindsAsync(async kind =>
        {
            var bucket = $"gone-{kind}";
            var (saved, properties) = (await StatesAsync(Up, bucket, Keys), (await Up.SucceedAsync($"GET {bucket}")).Body);
            foreach (var deletion in new[] { "empty", "drop" })
            {
                await KvAsync(Up, $"{deletion} {bucket} --yes");
                var said = await KvAsync(Up, $"restore {file} --bucket {bucket} --replace --yes");
                Assert.Contains("0 to change, 3 to bring back, 0 to delete", said);
                Assert.Equal(deletion is "drop", said.Contains("The bucket gets the backup's properties."));
                Assert.Equal(saved, await StatesAsync(Up, bucket, Keys));
                Assert.Equal(properties, (await Up.SucceedAsync($"GET {bucket}")).Body);
            }
        });
    }

    [Fact]
    public async Task Siblings_come_back_with_their_media_types_and_expiries_and_an_expired_value_counts_as_absent()
    {
        foreach (var (value, query) in new[] { ("a", ""), ("b", "?ttl=5h"), ("b", "") })
            await Up.SucceedAsync($"PUT twins/keys/k{query}", value);
        await KvAsync(Up, "put twins typed x --type text/csv");
        await Up.SucceedAsync("PUT twins/keys/brief?ttl=2s", "1");
        var (file, saved) = (await cluster.BackUpAsync(), await VersionsAsync());
        foreach (var key in new[] { "k", "typed" }) await cluster.WriteAsync("twins", "siblings", key, 7);
        await Up.SucceedAsync("PUT twins/keys/k", "8");
        await Eventually.TrueAsync(async () => await ReadAsync(Up, "twins", "brief") is ["404"], "the value has expired");
        await Up.SucceedAsync("PUT twins/keys/brief", "2");

        var replace = $"restore {file} --bucket twins --replace --yes";
        Assert.Contains("2 to change, 0 to bring back, 1 to delete", await KvAsync(Up, replace));
        Assert.Equal(4, saved.Length);
        Assert.Equal(saved, await VersionsAsync());
        Assert.Equal(["404"], await ReadAsync(Up, "twins", "brief"));
        Assert.Contains(NothingToDo, await KvAsync(Up, replace));

        async Task<string[]> VersionsAsync() =>
        [
            .. (await Up.ListAsync("twins/keys?values=page", "entries"))
                .Where(static key => (string?)key!["key"] != "brief")
                .SelectMany(static key => key!["versions"]!.AsArray())
                .Select(static each => $"{each!["value"]} {each["contentType"]} {each["expires"]}")
                .Order(StringComparer.Ordinal),
        ];
    }

    [Fact]
    public async Task Busy_counters_and_registers_and_fields_of_another_type_go_back_with_their_expiries()
    {
        await Up.SucceedAsync("PUT names", """{"conflict":"merge","type":"register"}""");
        await Task.WhenAll(cluster.FillAsync("sums", "counter"), cluster.FillAsync("forms", "map"));
        await CountAsync(280);
        await PostAsync(
            """sums/keys/zero {"increment":0}""", """sums/keys/timed?ttl=5h {"increment":4}""",
            """sums/keys/mixed?ttl=5h {"increment":4}""",
            """sums/keys/mixed?ttl=none {"increment":1}""", """names/keys/k {"assign":"a"}""", """names/keys/timed?ttl=5h {"assign":1}""",
            """forms/keys/k {"update":{"f":{"increment":2},"in":{"update":{"tags":{"add":["a","b"]}}}}}""");
        var (file, saved) = (await cluster.BackUpAsync(), await AllAsync());
        await CountAsync(20);
        foreach (var key in new[] { "sums/keys/zero", "sums/keys/timed", "sums/keys/mixed", "names/keys/timed", "forms/keys/k" })
            await Up.SucceedAsync($"DELETE {key}");
        await PostAsync(
            """sums/keys/timed?ttl=301m {"increment":4}""", """names/keys/k {"assign":"b"}""", """names/keys/timed?ttl=9h {"assign":1}""",
            """forms/keys/k {"update":{"f":{"add":["x"]},"in":{"update":{"tags":{"add":["b","c"]}}}}}""");

        foreach (var (bucket, changed, back) in new[] { ("sums", 2, 2), ("names", 2, 0), ("forms", 1, 0) })
        {
            var replace = $"restore {file} --bucket {bucket} --replace --yes";
            Assert.Contains($"{changed} to change, {back} to bring back", await KvAsync(Up, replace));
            Assert.Contains(NothingToDo, await KvAsync(Up, replace));
        }

        Assert.Equal(saved, await AllAsync());

        Task CountAsync(int times) => Parallel.ForAsync(0, times, async (_, _) => await cluster.WriteAsync("sums", "counter", "busy", 1));

        async Task PostAsync(params string[] lines)
        {
            foreach (var words in lines.Select(static line => line.Split(' '))) await Up.SucceedAsync($"POST {words[0]}", words[1]);
        }

        async Task<string[]> AllAsync() =>
        [
            .. await StatesAsync(Up, "sums", "busy", "zero", "timed", "mixed"), .. await StatesAsync(Up, "names", "k", "timed"),
            .. await StatesAsync(Up, "forms", "k"),
        ];
    }

    [Theory]
    [InlineData("linearizable")]
    [InlineData("siblings")]
    [InlineData("counter")]
    public async Task A_watcher_sees_each_change_and_revisions_rise(string kind)
    {
        var bucket = $"watched-{kind}";
        await cluster.FillAsync(bucket, kind, Keys[..3]);
        var file = await cluster.BackUpAsync();
        await SpoilAsync(cluster, bucket, kind);
        // The feed begins here, so that it has no late entries of the writes above.
        await Up.SucceedAsync($"PATCH {bucket}", """{"changes":true}""");
        var before = (await Up.SucceedAsync($"GET {bucket}/keys/k-new")).Revision;
        var changed = (await Up.SucceedAsync($"GET {bucket}/keys/k-changed")).Revision;
        var (cursor, seen) = ((await Up.SucceedAsync($"GET {bucket}/changes?since=now")).Json["next"], new SortedSet<string>());

        Assert.Contains("keeps its present properties", await KvAsync(Up, $"restore {file} --bucket {bucket} --replace --yes"));
        await Eventually.TrueAsync(async () =>
        {
            var page = (await Up.SucceedAsync($"GET {bucket}/changes?since={cursor}&wait=1")).Json;
            seen.UnionWith(page["changes"]!.AsArray().Select(static each => $"{each!["key"]} {each["deleted"]}"));
            cursor = page["next"];
            return seen.IsSupersetOf(["k-changed false", "k-deleted false", "k-new true"]);
        }, "the watcher has the three changes");
        Assert.DoesNotContain("k-same false", seen);
        Assert.Equal(kind is "linearizable", before is not null);
        if (changed is not null) Assert.True((await Up.SucceedAsync($"GET {bucket}/keys/k-changed")).Revision > changed);
    }

    [Fact]
    public async Task It_shows_the_counts_and_changes_nothing_until_somebody_agrees()
    {
        await cluster.FillAsync("asked", "lww", Keys[..3]);
        var replace = $"restore {await cluster.BackUpAsync()} --bucket asked --replace";
        await SpoilAsync(cluster, "asked", "lww");
        const string Counts = "Keys of 'asked': 1 to change, 1 to bring back, 1 to delete, 1 unchanged.";

        Assert.Matches($"(?s){Counts}.*add --yes", await KvAsync(Up, replace, 2));
        foreach (var answer in new[] { "n", "" })
            Assert.Matches($@"(?s){Counts}.*\[y/N].*Nothing", await KvAsync(Up, replace, 1, typed: answer));
        Assert.Equal(["1", "2", "404", "3"], await ReadAsync(Up, "asked", Keys));
        await KvAsync(Up, replace, typed: "y");
        Assert.Equal(["1", "1", "1", "404"], await ReadAsync(Up, "asked", Keys));
        Assert.DoesNotContain("[y/N]", await KvAsync(Up, replace, typed: ""));
    }

    [Fact]
    public async Task Writers_get_no_error_meanwhile()
    {
        string[] kinds = ["lww", "linearizable", "counter"];
        await Task.WhenAll(kinds.Select(kind => cluster.FillAsync($"busy-{kind}", kind, Keys[..3])));
        var file = await cluster.BackUpAsync();
        await Task.WhenAll(kinds.Select(async kind =>
        {
            await SpoilAsync(cluster, $"busy-{kind}", kind);
            var replacing = KvAsync(Up, $"restore {file} --bucket busy-{kind} --replace --yes");
            while (!replacing.IsCompleted) await cluster.WriteAsync($"busy-{kind}", kind, "k-changed", 5);
            await replacing;
            Assert.Equal(["1", "404"], await ReadAsync(Up, $"busy-{kind}", "k-deleted", "k-new"));
        }));
    }

    [Fact]
    public async Task A_missing_bucket_another_kind_and_wrong_options_are_refused_but_a_prefix_without_keys_is_not()
    {
        await Task.WhenAll(cluster.FillAsync("was-set", "set", "k"), cluster.FillAsync("now-lww", "siblings", "k"));
        foreach (var bucket in new[] { "was-plain", "stays" }) await Up.SucceedAsync($"PUT {bucket}/keys/k", "1");
        var (file, directory) = (await cluster.BackUpAsync(), await cluster.BackUpAsync($"--data {Path.Combine(cluster.Data, "node-1")}"));
        await Task.WhenAll(KvAsync(Up, "drop was-set --yes"), KvAsync(Up, "drop was-plain --yes"));
        foreach (var (bucket, kind) in new[] { ("was-set", "lww"), ("was-plain", "counter"), ("now-lww", "lww"), ("later", "counter") })
            await cluster.FillAsync(bucket, kind, "new");
        await Up.SucceedAsync("PUT stays/keys/new", "1");

        foreach (var (options, code, reason) in new[]
        {
            ($"{file} --bucket later", 1, "The backup has no bucket 'later'. Nothing was changed."),
            ($"{file} --bucket was-set", 1, "has plain values here, and has the type 'set' in the backup"),
            ($"{file} --bucket was-plain", 1, "is of the kind 'counter' here, and 'plain' in the backup"),
            ($"{file} --bucket now-lww", 1, "would drop the backup's siblings"),
            ($"{directory} --bucket stays", 2, "cannot use backups of directories"),
            ($"{file} --bucket later --as stays", 2, "cannot be used with --as"),
            ($"{file} --bucket stays --access-keys", 2, "cannot be used with --access-keys"),
            (file, 2, "--replace needs --bucket"),
        })
        {
            Assert.Contains(reason, await KvAsync(Up, $"restore {options} --replace --yes", code));
        }

        foreach (var bucket in new[] { "later", "was-set", "was-plain", "now-lww", "stays" })
            Assert.Equal(["1"], await ReadAsync(Up, bucket, "new"));
        Assert.Contains("0 to bring back, 1 to delete", await KvAsync(Up, $"restore {file} --bucket stays --prefix n --replace --yes"));
        Assert.Equal(["1", "404"], await ReadAsync(Up, "stays", "k", "new"));
    }

    [Fact]
    public async Task A_cut_or_damaged_backup_changes_nothing_even_from_a_pipe()
    {
        await cluster.FillAsync("piped", "lww", Keys[..3]);
        var file = await cluster.BackUpAsync();
        await SpoilAsync(cluster, "piped", "lww");
        var bytes = await File.ReadAllBytesAsync(file);
        byte[] flipped = [.. bytes];
        flipped[^40] ^= 1;
        foreach (var bad in new[] { bytes[..(bytes.Length / 2)], bytes[..^1], flipped })
        {
            await File.WriteAllBytesAsync(file, bad);
            Assert.Contains("Nothing was changed.", await KvAsync(Up, $"restore {file} --bucket piped --replace --yes", 1));
            Assert.Contains("Nothing was changed.", await KvAsync(Up, "restore - --bucket piped --replace --yes", 1, PipeOf(bad)));
        }

        Assert.Equal(["1", "2", "404", "3"], await ReadAsync(Up, "piped", Keys));
        await KvAsync(Up, "restore - --bucket piped --replace --yes", 0, PipeOf(bytes));
        Assert.Equal(["1", "1", "1", "404"], await ReadAsync(Up, "piped", Keys));
    }

    internal static Stream PipeOf(byte[] content) => PipeReader.Create(new MemoryStream(content)).AsStream();

    internal static Stream RowsOf(int from, int count, string value) => new MemoryStream(Encoding.UTF8.GetBytes(
        string.Concat(Enumerable.Range(from, count).Select(i => $"k{i},{value}\n").Prepend("id,x\n"))));

    /// <summary>A bad deploy: it changes, deletes and creates a key.</summary>
    internal static async Task SpoilAsync(RestoreCluster cluster, string bucket, string kind)
    {
        await cluster.WriteAsync(bucket, kind, "k-changed", 2);
        await cluster.Up.SucceedAsync($"DELETE {bucket}/keys/k-deleted");
        await cluster.WriteAsync(bucket, kind, "k-new", 3);
    }

    /// <summary>The values of keys with their expiries, or the status where there is no single one.</summary>
    internal static Task<string[]> StatesAsync(UpApplication up, string bucket, params string[] keys) =>
        Task.WhenAll(keys.Select(async key =>
        {
            var got = await up.SendAsync($"GET {bucket}/keys/{key}");
            var expiry = got.Headers.TryGetValues("X-Kv-Expires", out var values) ? values.Single() : null;
            return got.Status == 200 ? $"{got.Body} {expiry}" : $"{got.Status}";
        }));

    private static Task ForAllKindsAsync(Func<string, Task> run) => Task.WhenAll(Kinds.Keys.Select(run));

    private Task<string[]> TagsAsync(string bucket, params string[] keys) =>
        Task.WhenAll(keys.Select(async key => (await Up.SucceedAsync($"GET {bucket}/keys/{key}")).Headers.ETag!.Tag));
}
