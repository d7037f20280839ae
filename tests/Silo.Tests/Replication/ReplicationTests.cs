namespace OrleansKv.Silo.Replication;

[Trait("Part", "long")]
public sealed partial class ReplicationTests(TwoRegions regions) : IClassFixture<TwoRegions>
{
    private readonly Region _small = regions.Small;
    private readonly Region _large = regions.Large;

    /// <summary>The steps of docs/operate/move-cluster.md.</summary>
    [Fact]
    public async Task A_live_cluster_moves_to_a_larger_one_with_more_key_ranges()
    {
        await _small.RunAsync(
            "bucket visits conflict=merge type=counter", "bucket locks consistency=linearizable",
            "put orders 1 tea", "put orders 2 milk", "increment visits home 5", "put locks leader ada");
        await _small.LinkAsync("new", _large, "orders,visits,locks");
        await _large.LinkAsync("old", _small, "orders,visits");
        await _large.RunAsync("increment visits home 2", "put orders 3 rice");
        await _small.RunAsync("increment visits home 1", "delete orders 2", "put locks leader bob");
        await Task.WhenAll(_small.CatchUpAsync("new"), _large.CatchUpAsync("old"));

        foreach (var region in new[] { _small, _large })
            Assert.Equal(("8", "1\n3"),
                (await region.RunAsync("get visits home"), string.Join('\n', (await region.RunAsync("ls orders")).Split('\n').Order())));
        Assert.Matches("\"n\": ?3", await _large.RunAsync("bucket orders --json"));
        var revision = await _small.RevisionAsync("locks", "leader");
        Assert.Equal(revision, await _large.RevisionAsync("locks", "leader"));
        foreach (var write in new[] { "put locks leader eve", "delete locks leader", "increment locks n", "empty locks --yes" })
            await _large.RefusesAsync(write, "read-only copy");
        await _large.RefusesAsync("replicate update old --buckets locks", "one way only");
        Assert.Matches(@"replication:[\s\S]*new/\w+: following, lag", await _small.RunAsync("status"));
        Assert.DoesNotContain(_large.Up.Key!, await _small.RunAsync("status --json"));

        await _small.RunAsync("replicate update new --buckets orders,visits");
        await _large.RunAsync("replicate promote new", "put locks leader eve");
        await _small.CatchUpAsync("new");
        await _small.RunAsync("replicate verify new", "replicate remove new");
        await _large.RunAsync("replicate remove old");
        Assert.True(await _large.RevisionAsync("locks", "leader") > revision);
    }

    [Fact]
    public async Task An_update_of_the_old_link_does_not_take_a_promoted_copy_back()
    {
        await _small.RunAsync("bucket leases consistency=linearizable");
        await _small.LinkAsync("promoted", _large, "leases");
        await _large.RunAsync("replicate promote promoted");
        await _small.RunAsync("replicate update promoted");
        await _large.RunAsync("put leases k v");
        await _small.AwaitAsync("leases", "fenced");
        await _small.RunAsync("replicate update promoted", "replicate remove promoted");
    }

    [Fact]
    public async Task A_link_that_cannot_work_is_refused_and_changes_nothing()
    {
        await _large.RunAsync("bucket other conflict=lww");
        var add = $"replicate add bad --to {_large.Url} --buckets fresh";
        await _small.RefusesAsync(add, "needs an access key");
        foreach (var (i, rights) in new[] { "--write * --delete *", "--administer * --delete *", "--write x --delete x --administer x" }
            .Index())
            await _small.RefusesAsync(
                $"{add} --to-key-file {_small.FileWith(await _large.RunAsync($"keys add k{i} {rights}"))}", "needs the rights");
        await _small.RefusesAsync($"{add},other --to-key-file {_small.FileWith(_large.Up.Key!)}", "conflict 'lww' at the target");
        await _small.RefusesAsync($"replicate add bad --to {_small.Url} --buckets fresh", "this cluster itself");
        await _small.RefusesAsync($"replicate add bad --to {_large.Url}/elsewhere --buckets fresh", "not an OrleansKv cluster");
        foreach (var verb in new[] { "pause", "resume", "remove", "wait", "promote", "update", "verify" })
            Assert.Equal(3, (await _small.TryAsync($"replicate {verb} bad")).Code);
        Assert.DoesNotContain("fresh", await _small.RunAsync("ls") + await _large.RunAsync("ls"));
    }

    [Fact]
    public async Task A_link_whose_key_may_not_read_sends_all_but_learns_nothing_of_the_targets_own_keys()
    {
        const string Rights = "--write blind* --delete blind* --administer blind*";
        await _small.RunAsync("bucket blind-locks consistency=linearizable", "put blind-locks k v", "put blind k v");
        await _large.RunAsync("put blind secret v");
        var key = _small.FileWith(await _large.RunAsync($"keys add blind {Rights}"));
        var add = $"replicate add blind --to {_large.Url} --buckets blind,blind-locks --to-key-file {key}";
        // The grace of these regions is so short that it may pass between two commands.
        await _small.RunAsync(add, "replicate wait blind", "replicate remove blind", $"{add} --allow-revive", "replicate wait blind");
        Assert.Equal(["v", "v"], await _large.GetAsync("blind k", "blind-locks k"));

        await Task.WhenAll(
            _small.RefusesAsync("replicate verify blind --bucket blind", "read and list"),
            _small.RefusesAsync("replicate verify blind --bucket blind-locks", "read and list"));
        await _small.RefusesAsync("replicate update blind --overwrite", "read and list");

        key = _small.FileWith(await _large.RunAsync($"keys add sighted {Rights} --read blind* --list blind*"));
        await _small.RunAsync($"replicate update blind --to-key-file {key}");
        await _small.DiffersAsync("blind", "secret");
        await _small.RunAsync("replicate remove blind");
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Tombstones_wait_for_a_paused_link_and_one_that_deletes_nothing_is_not_stored()
    {
        await _small.LinkAsync("held", _large, "held");
        await _small.RunAsync("put held sent v", "put held old/1 v");
        await _small.CatchUpAsync("held");
        await _small.RunAsync(
            "replicate pause held", "delete held sent", "put held unsent v", "delete held unsent", "delete-prefix held old/ --yes");
        // The target forgets a later deletion meanwhile.
        await _large.RunAsync("empty unlinked --yes");
        foreach (var key in new[] { "first", "second" })
        {
            await _small.RunAsync($"put unlinked {key} v", $"delete unlinked {key}");
            await Eventually.TrueAsync(async () => !await _small.HoldsAsync("unlinked", key), "a later tombstone is reaped");
        }

        Assert.True(await _small.HoldsAsync("held", "sent"));
        Assert.True(await _small.StateAsync("held") is { State: "paused", LagSeconds: > 5 });
        Assert.Equal("v", await _large.RunAsync("get held sent"));

        await _small.RunAsync("replicate resume held");
        await Eventually.TrueAsync(async () => await _large.RunAsync("ls held") == "", "the deletes arrive");
        Assert.False(await _large.HoldsAsync("held", "unsent"));
        await Eventually.TrueAsync(async () => !await _small.HoldsAsync("held", "sent"), "the tombstone is reaped");
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_drop_reaches_the_other_cluster_and_the_bucket_may_come_back_with_another_type()
    {
        await _small.RunAsync("bucket dropped-locks consistency=linearizable", "put dropped k v", "put dropped-locks k v");
        await _small.LinkAsync("drop", _large, "dropped,dropped-locks");
        await _large.LinkAsync("drop", _small, "dropped");
        await _small.CatchUpAsync("drop");
        await _small.RunAsync("drop dropped --yes", "drop dropped-locks --yes");
        await _small.CatchUpAsync("drop");
        await _large.CatchUpAsync("drop");
        await Eventually.TrueAsync(
            async () => !(await _small.RunAsync("ls") + await _large.RunAsync("ls")).Contains("dropped"), "both are gone");

        await _small.RunAsync("bucket dropped conflict=merge type=set", "add dropped k x", "put dropped-locks k w");
        await _small.CatchUpAsync("drop");
        Assert.Equal(("[\"x\"]", "w"), (await _large.RunAsync("get dropped k"), await _large.RunAsync("get dropped-locks k")));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_link_whose_feed_was_switched_off_copies_all_again()
    {
        await _large.RunAsync("put off gone v");
        await _large.LinkAsync("off", _small, "off");
        await _large.CatchUpAsync("off");
        await _large.RunAsync(
            "replicate pause off", "bucket off changes=false", "put off new v", "delete off gone", "replicate resume off");
        await _large.CatchUpAsync("off");
        Assert.Equal("new", await _small.RunAsync("ls off"));
    }
}
