using System.IO.Pipelines;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Linearizable;
using static OrleansKv.Silo.Backup.RestoreCluster;

namespace OrleansKv.Silo.Backup;

/// <summary><c>kv restore</c> into a cluster that is in use.</summary>
public sealed class RestoreTests(RestoreCluster cluster) : IClassFixture<RestoreCluster>
{
    private UpApplication Up => cluster.Up;

    [Fact]
    public async Task A_restore_undoes_empty_delete_prefix_and_drop_but_no_write_or_delete_of_a_key()
    {
        string[] keys = ["k-same", "k-changed", "k-deleted", "k-new"];
        await ForAllKindsAsync(kind => cluster.FillAsync($"undo-{kind}", kind, keys[..3]));
        var file = await cluster.BackUpAsync();
        await ForAllKindsAsync(async kind =>
        {
            var bucket = $"undo-{kind}";
            var (saved, properties) = (await ReadAsync(Up, bucket, keys), (await Up.SucceedAsync($"GET {bucket}")).Body);
            foreach (var deletion in new[] { $"empty {bucket}", $"delete-prefix {bucket} k-", $"drop {bucket} --no-wait" })
            {
                await cluster.WriteAsync(bucket, kind, "k-changed", 2);
                await cluster.WriteAsync(bucket, kind, "k-new", 3);
                await Up.SucceedAsync($"DELETE {bucket}/keys/k-deleted");
                var changed = await ReadAsync(Up, bucket, keys);
                var skipped = kind switch { "set" => 1, "map" => 4, _ => 2 };
                Assert.Contains($" {skipped} of them were skipped", await KvAsync(Up, $"restore {file} --bucket {bucket}", typed: "n"));
                Assert.Equal(changed, await ReadAsync(Up, bucket, keys));

                await KvAsync(Up, $"{deletion} --yes");
                Assert.DoesNotContain("skipped", await KvAsync(Up, $"restore {file} --bucket {bucket}"));
                Assert.Equal(saved, await ReadAsync(Up, bucket, keys));
                Assert.Equal(properties, (await Up.SucceedAsync($"GET {bucket}")).Body);
            }
        });
    }

    [Fact]
    public Task A_prefix_of_each_kind_comes_back_under_another_name_and_takes_writes_like_the_original() => RenameAsync("f", "--stream");

    [Fact]
    [Trait("Part", "slow")]
    public Task A_prefix_comes_back_under_another_name_from_directories_too() => RenameAsync("d", $"--data {cluster.Data}");

    [Fact]
    public async Task A_target_with_keys_is_merged_only_on_request_and_keeps_its_values_its_quota_and_its_feed()
    {
        foreach (var value in new[] { "1", "2" }) await Up.SucceedAsync("PUT source/keys/both", value);
        string[] keys = [.. Enumerable.Range(0, 12).Select(static i => $"k{i}")];
        await Task.WhenAll(keys.Select(key => Up.SucceedAsync($"PUT source/keys/{key}", "old")));
        await cluster.FillAsync("counts", "counter", keys);
        var file = await cluster.BackUpAsync();
        await Task.WhenAll(keys.Select(key => Up.SucceedAsync($"PUT target/keys/{key}", "own")));
        await cluster.FillAsync("sums", "counter", keys);
        await Up.SucceedAsync("PUT target", """{"changes":true,"quota":1}""");
        var properties = (await Up.SucceedAsync("GET target")).Body;
        var page = (await Up.SucceedAsync("GET target/changes")).Json;
        while ((bool)page["more"]!) page = (await Up.SucceedAsync($"GET target/changes?since={page["next"]}")).Json;

        Assert.Contains("'target' has keys already", await KvAsync(Up, $"restore {file} --bucket source --as target", 2));
        Assert.Equal(["404"], await ReadAsync(Up, "target", "both"));
        await KvAsync(Up, $"restore {file} --bucket source --as target", typed: "y");
        Assert.All(await ReadAsync(Up, "target", keys.Append("both")), static value => Assert.Equal("300", value));
        Assert.Equal(properties, (await Up.SucceedAsync("GET target")).Body);
        await Eventually.TrueAsync(
            async () => (await Up.SucceedAsync($"GET target/changes?since={page["next"]}")).Body.Contains("\"both\""), "the feed has it");
        await KvAsync(Up, $"restore {file} --bucket counts --as sums --yes");
        Assert.All(await ReadAsync(Up, "sums", keys), static value => Assert.Equal("2", value));
    }

    [Fact]
    public async Task A_target_of_another_kind_and_a_selection_without_keys_are_refused()
    {
        foreach (var kind in new[] { "lww", "counter", "linearizable" }) await cluster.FillAsync($"is-{kind}", kind, "k");
        await Up.SucceedAsync("PUT bare/keys/b", "1");
        var file = await cluster.BackUpAsync();
        await Task.WhenAll(KvAsync(Up, "drop is-linearizable --yes"), KvAsync(Up, "drop bare --yes"));
        foreach (var (options, code, reason) in new[]
        {
            ("--bucket bare --as is-lww", 1, "would drop the backup's siblings"),
            ("--bucket bare --as is-counter", 1, "has the type 'counter' here"),
            ("--bucket is-lww --as is-linearizable", 1, "is linearizable here"),
            ("--bucket is-linearizable --as is-lww", 1, "has plain values here"),
            ("--bucket nowhere", 1, "no keys of 'nowhere'"),
            ("--bucket is-lww --prefix x --as unmade", 1, "that begin with 'x'"),
            ("--as unmade", 2, "need --bucket"),
            ("--bucket bare --as $buckets", 2, "--as:"),
            (file, 2, "name only one"),
        })
        {
            Assert.Contains(reason, await KvAsync(Up, $"restore {file} {options} --yes", code));
        }

        Assert.DoesNotContain("unmade", (await Up.SucceedAsync("GET /v1/buckets")).Body);
        await cluster.FillAsync("bare", "counter");
        Assert.Contains("Keys of 'bare' were left out", await KvAsync(Up, $"restore {file} --bucket bare", 1));
    }

    [Fact]
    public async Task A_cut_or_damaged_backup_fails_and_as_a_file_changes_nothing()
    {
        await cluster.FillAsync("whole", "lww", "k");
        var file = await cluster.BackUpAsync();
        var bytes = await File.ReadAllBytesAsync(file);
        byte[] flipped = [.. bytes];
        flipped[^300] ^= 1;
        foreach (var bad in new[] { [], bytes[..30], bytes[..(bytes.Length / 2)], bytes[..^1], flipped, [.. bytes, 0] })
        {
            await File.WriteAllBytesAsync(file, bad);
            await KvAsync(Up, $"restore {file} --bucket whole --as untouched", 1);
            Assert.DoesNotContain("Restored", await KvAsync(Up, "restore - --bucket whole", 1, PipeOf(bad)));
        }

        Assert.DoesNotContain("untouched", (await Up.SucceedAsync("GET /v1/buckets")).Body);
        Assert.Contains("Restored 1 keys", await KvAsync(Up, "restore - --bucket whole --as piped", 0, PipeOf(bytes)));
        Assert.Contains("is a terminal", await KvAsync(Up, "restore -", 2, typed: ""));

        static Stream PipeOf(byte[] content) => PipeReader.Create(new MemoryStream(content)).AsStream();
    }

    [Fact]
    public async Task The_directory_of_one_node_names_the_others_and_fails_where_a_write_quorum_is_missing()
    {
        await cluster.FillAsync("thin", "single", Enumerable.Range(0, 30).Select(static i => $"k{i}"));
        await Up.SucceedAsync("PUT thick/keys/k?w=all", "1");
        var directory = await cluster.BackUpAsync($"--data {Path.Combine(cluster.Data, "node-1")}");
        Assert.Matches("acknowledged writes of 'thin'.*node-2, node-3", await KvAsync(Up, $"restore {directory} --bucket thin", 1));
        Assert.Contains("(n=3, w=2)", await KvAsync(Up, $"restore {directory} --bucket thick", 1));
        var second = await cluster.BackUpAsync($"--data {Path.Combine(cluster.Data, "node-2")}");
        Assert.Contains("no copy of these nodes: node-3", await KvAsync(Up, $"restore {directory} {second} --bucket thick"));

        var manifest = BackupManifest.Read(new(second));
        (manifest with { Began = manifest.Began.AddDays(-2) }).Write(new(second));
        Assert.Contains("more than a day apart", await KvAsync(Up, $"restore {directory} {second} --bucket thick", 2));
    }

    [Fact]
    public async Task Another_cluster_with_data_is_named_and_a_terminal_is_asked_and_a_script_is_refused()
    {
        await Up.SucceedAsync("PUT first/keys/k", "1");
        await Up.SucceedAsync("PUT second/keys/k", "2");
        var file = await cluster.BackUpAsync();
        await using var other = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory));
        Assert.DoesNotContain("[y/N]", await KvAsync(other, $"restore {file} --bucket first", typed: "n"));
        await other.SucceedAsync("PUT own/keys/k", "0");
        var identity = (await other.SucceedAsync("GET /v1/cluster")).Json["catalog"]!["identity"];
        Assert.Contains($"({identity}) at {other.Url} has data", await KvAsync(other, $"restore {file} --bucket second", 1, typed: "n"));
        Assert.Equal(["404"], await ReadAsync(other, "second", "k"));
        await KvAsync(other, $"restore {file} --bucket first --yes", typed: "n");
        await KvAsync(other, $"restore {file} --bucket second --as unused");
        Assert.Equal(["2"], await ReadAsync(other, "unused", "k"));

        var script = new ChildProgram(["dotnet", typeof(KvCommandLine).Assembly.Location, "restore", file, "--bucket", "second"]);
        script.Environment["KV_URL"] = other.Url;
        var (code, _, error) = await script.RunAsync();
        Assert.Equal((2, true), (code, error.Contains("comes from another cluster")));
        Assert.Equal(["404"], await ReadAsync(other, "second", "k"));
    }

    [Theory]
    [InlineData("--stream")]
    [InlineData("--repository")]
    [InlineData("--data")]
    [Trait("Part", "long")]
    public async Task Only_the_first_merge_of_a_backup_into_other_data_needs_consent(string how)
    {
        foreach (var bucket in (string[])["merged", "apart"]) await cluster.FillAsync(bucket, "lww", "k");
        how = how == "--data" ? $"--data {cluster.Data}" : how;
        var (backup, later) = (await cluster.BackUpAsync(how), await cluster.BackUpAsync(how));
        await using var other = await StartAsync(new UpSettings(1, 0, StoreSettings.Memory));
        await other.SucceedAsync("PUT own/keys/k", "0");
        await other.SucceedAsync("DELETE own/keys/k");
        await KvAsync(other, $"restore {backup} --bucket merged");
        await other.SucceedAsync("PUT own/keys/k", "0");

        await KvAsync(other, $"restore {backup} --bucket merged --prefix k");
        for (var run = 0; run < 2; run++) await KvAsync(other, $"restore {backup} --bucket apart --as copy");
        foreach (var options in (string[])["", " --bucket apart", " --bucket apart --as other --access-keys"])
            Assert.Contains("add --yes", await KvAsync(other, $"restore {backup}{options}", 2));
        Assert.Equal(["404"], await ReadAsync(other, "apart", "k"));
        await KvAsync(other, $"restore {backup} --bucket apart --yes");
        await KvAsync(other, $"restore {backup} --bucket apart");
        Assert.Equal(["1"], await ReadAsync(other, "apart", "k"));
        if (how != "--repository") await KvAsync(other, $"restore {later} --bucket apart", 2);
    }

    private static Task ForAllKindsAsync(Func<string, Task> run) => Task.WhenAll(Kinds.Keys.Select(run));

    private async Task RenameAsync(string stem, string how)
    {
        await ForAllKindsAsync(async kind =>
        {
            await cluster.FillAsync($"{stem}-{kind}", kind, "a1", "a2", "b");
            await Up.SucceedAsync($"DELETE {stem}-{kind}/keys/a2");
        });
        var backup = await cluster.BackUpAsync(how);
        await ForAllKindsAsync(async kind =>
        {
            var (bucket, copy) = ($"{stem}-{kind}", $"{stem}-{kind}-copy");
            var (saved, restore) = (await StateAsync(bucket), $"restore {backup} --bucket {bucket} --prefix a --as {copy}");
            await cluster.WriteAsync(bucket, kind, "a1", 2);
            await KvAsync(Up, restore);
            Assert.Equal(saved, await StateAsync(copy));
            Assert.Equal(["404", "404"], await ReadAsync(Up, copy, "a2", "b"));

            await cluster.WriteAsync(copy, kind, "a1", 2);
            await KvAsync(Up, $"{restore} --yes");
            Assert.Equal(await ReadAsync(Up, bucket, "a1"), await ReadAsync(Up, copy, "a1"));

            await KvAsync(Up, $"drop {copy} --yes");
            await KvAsync(Up, restore);
            Assert.Equal(saved, await StateAsync(copy));
        });

        async Task<string> StateAsync(string bucket)
        {
            var got = await Up.SucceedAsync($"GET {bucket}/keys/a1");
            var expiry = got.Headers.TryGetValues("X-Kv-Expires", out var values) ? values.Single() : null;
            return $"{got.Body} {got.Revision} {expiry} {(await Up.SucceedAsync($"GET {bucket}")).Body}";
        }
    }
}
