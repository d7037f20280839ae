using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Backup;
using OrleansKv.Silo.Linearizable;
using OrleansKv.Silo.Replication;
using static OrleansKv.Silo.Backup.RestoreCluster;
using static OrleansKv.Silo.Partitions.PartitionCalls;

namespace OrleansKv.Silo.Partitions;

/// <summary>Partitions in backups, exports, feeds and links. Each target has other key ranges than its source.</summary>
public sealed class PartitionCopyTests(RestoreCluster cluster) : IClassFixture<RestoreCluster>
{
    private readonly string _log = $"log-{Guid.NewGuid():n}", _plain = $"plain-{Guid.NewGuid():n}";

    private UpApplication Up => cluster.Up;

    [Theory]
    [InlineData("--stream")]
    [InlineData("--data")]
    [InlineData("--repository")]
    [Trait("Part", "long")]
    public async Task A_restored_partition_has_its_keys_without_the_trimmed_ones_and_its_last_number(string how)
    {
        await CreateAsync(Up);
        var path = cluster.NewPath();
        if (how == "--repository") await KvAsync(Up, $"backup {path} {how}");
        await ChangeAsync(Up);
        await KvAsync(Up, $"backup {path} {how}{(how == "--data" ? $" {cluster.Data}" : "")}");

        await using var target = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory).WithKeyRanges(8), default);
        await KvAsync(target, $"restore {path}");
        await AssertChangedAsync(target);
        Assert.Equal(301, await target.AppendAsync($"{_log}/partitions/p"));
        Assert.Equal(3, await target.AppendAsync($"{_log}/partitions/gone"));
    }

    [Fact]
    public async Task A_restore_that_replaces_brings_trimmed_keys_back_and_gives_no_number_again()
    {
        await CreateAsync(Up);
        var path = await cluster.BackUpAsync();
        await ChangeAsync(Up);
        await KvAsync(Up, $"restore {path} --replace --bucket {_log} --yes");
        Assert.Equal(Entries("p", Enumerable.Range(1, 200)), await Up.KeysAsync(_log, "prefix=p/"));
        Assert.Equal(301, await Up.AppendAsync($"{_log}/partitions/p"));
    }

    /// <summary>The sweep of so many keys outlasts the command that follows the trim.</summary>
    [Fact]
    [Trait("Part", "slow")]
    public async Task A_restore_that_replaces_goes_by_the_trims_of_both_sides_before_they_are_swept()
    {
        const int Keys = 8_000;
        await Up.SucceedAsync($"PUT {_log}", PartitionCalls.Linearizable);
        for (var i = 0; i < Keys; i += 1_000) await Up.SucceedAsync($"POST {_log}/partitions/p/batch", Batch(1_000));
        var whole = await cluster.BackUpAsync();
        await Up.SucceedAsync($"DELETE {_log}/partitions/p");
        var empty = await cluster.BackUpAsync();

        await KvAsync(Up, $"restore {whole} --replace --bucket {_log} --yes");
        Assert.Equal(Keys, (await KvAsync(Up, $"ls {_log} --prefix p/")).Count('\n'));
        await KvAsync(Up, $"restore {empty} --replace --bucket {_log} --yes");
        Assert.Empty(await KvAsync(Up, $"ls {_log} --prefix p/"));
    }

    [Fact]
    public async Task After_an_import_appends_continue_behind_the_highest_entry()
    {
        await CreateAsync(Up);
        await ChangeAsync(Up);
        var path = cluster.NewPath();
        await KvAsync(Up, $"export {_log} {_plain} --properties --file {path}");

        await using var target = await UpApplication.StartAsync(new UpSettings(1, 0, StoreSettings.Memory).WithKeyRanges(8), default);
        await KvAsync(target, $"import {path}");
        await AssertChangedAsync(target);
        Assert.Equal(300, await target.AppendAsync($"{_log}/partitions/p"));
    }

    [Fact]
    public async Task A_mirror_of_the_feed_gets_the_entries_and_the_trims_and_no_head()
    {
        await CreateAsync(Up);
        await KvAsync(Up, $"bucket {_log} changes=true");
        var (mirror, after) = (new SortedSet<string>(StringComparer.Ordinal), "");
        await Eventually.TrueAsync(async () => (await FollowAsync()).Length == 202, "the mirror has all entries");
        await ChangeAsync(Up);
        await Eventually.TrueAsync(
            async () => (await FollowAsync()).SequenceEqual(Entries("p", Enumerable.Range(150, 150))), "the mirror has followed");

        async Task<string[]> FollowAsync()
        {
            var page = (await Up.SucceedAsync($"GET {_log}/changes{after}")).Json;
            foreach (var change in page["changes"]!.AsArray())
                _ = (bool?)change!["deleted"] == true ? mirror.Remove((string)change["key"]!) : mirror.Add((string)change["key"]!);
            after = $"?since={page["next"]}";
            return [.. mirror];
        }
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task A_link_copies_entries_and_trims_and_a_promoted_copy_continues_the_numbers()
    {
        await using Region source = await Region.StartAsync(), target = await Region.StartAsync(3, 16);
        await CreateAsync(source.Up);
        await source.LinkAsync("east", target, $"{_log},{_plain}");
        await source.CatchUpAsync("east");
        Assert.Equal(Entries("p", 200), await target.Up.KeysAsync(_log, "prefix=p/&reverse=true&limit=1"));
        await ChangeAsync(source.Up);
        await source.CatchUpAsync("east");
        await AssertChangedAsync(target.Up);
        Assert.Contains("read-only copy", (await target.Up.SendAsync($"POST {_log}/partitions/p", "v")).Body);
        Assert.Contains("read-only copy", (await target.Up.SendAsync($"GET {_log}/keys?prefix=p/&wait=1s")).Body);
        await Eventually.TrueAsync(async () => (await source.TryAsync("replicate verify east")).Code == 0, "both have the same records");

        await target.RunAsync("replicate promote east");
        Assert.Equal(301, await target.Up.AppendAsync($"{_log}/partitions/p"));
        Assert.Equal(3, await target.Up.AppendAsync($"{_log}/partitions/gone"));
    }

    private async Task CreateAsync(UpApplication up)
    {
        await up.SucceedAsync($"PUT {_log}", PartitionCalls.Linearizable);
        await up.SucceedAsync($"PUT {_plain}", """{"partitionBy":"/"}""");
        await up.SucceedAsync($"POST {_log}/partitions/p/batch", Batch(200));
        await up.SucceedAsync($"POST {_log}/partitions/gone/batch", Batch(2));
        foreach (var name in "abc") await up.SucceedAsync($"PUT {_plain}/keys/p%2F{name}", "v");
    }

    private async Task ChangeAsync(UpApplication up)
    {
        await up.SucceedAsync($"POST {_log}/partitions/p/batch", Batch(100));
        await up.SucceedAsync($"DELETE {_log}/keys/{Uri.EscapeDataString(Entry("p", 300))}");
        await up.SucceedAsync($"PUT {_plain}/keys/p%2Fd", "v");
        await up.SucceedAsync($"DELETE {_plain}/partitions/p?to=p/b");
        await up.SucceedAsync($"DELETE {_log}/partitions/p?to={Entry("p", 150)}");
        await up.SucceedAsync($"DELETE {_log}/partitions/gone");
    }

    private async Task AssertChangedAsync(UpApplication up)
    {
        Assert.Equal(Entries("p", Enumerable.Range(150, 150)), await up.KeysAsync(_log, "prefix=p/"));
        var all = (await up.ListAsync($"{_log}/keys")).Select(static key => (string?)key);
        Assert.Equal(Entries("p", Enumerable.Range(150, 150)), all.Order(StringComparer.Ordinal));
        Assert.Equal(["p/d", "p/c", "p/b"], await up.KeysAsync(_plain, "prefix=p/&reverse=true"));
    }
}
