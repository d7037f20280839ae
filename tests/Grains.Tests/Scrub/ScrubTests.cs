using OrleansKv.AntiEntropy;
using OrleansKv.DataTypes;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Scrub;
using OrleansKv.Storage;
using OrleansKv.Storage.States;

namespace OrleansKv.Scrub;

[Trait("Part", "long")]
public sealed class ScrubTests : ScrubCluster
{
    [Fact]
    public async Task It_repairs_keys_of_every_kind_without_a_read_and_leaves_no_damage_on_the_disk()
    {
        await StartAsync();
        await PutAsync(("plain", "a"), "rotten value");
        await PutAsync(("plain", "rotten name"), "1");
        await PutAsync(("agreed", "a"), "rotten value");
        Assert.Null((await Data.UpdateAsync(new DataUpdate(("set", "a"), DataOperation.ChangeSet(["rotten element"], [])), default)).Error);
        await Kv.PauseAntiEntropyAsync();
        Assert.Equal((0, 0, 0, 0, 0), CountsOf(await ScrubAsync("Silo_1")));

        Flip("rotten", "Silo_1");

        Assert.Equal((4, 4, 0, 0, 0), CountsOf(await ScrubAsync("Silo_1")) with { Harmless = 0 });
        Assert.Equal((0, 0, 0, 0, 0), CountsOf(await ScrubAsync("Silo_1")));
        Assert.Empty(Kv.ServiceOf<INodeStore>("Silo_1").Losses);
        await AwaitCopiesAsync(("plain", "a"));
        await AwaitCopiesAsync(("plain", "rotten name"));
        await AwaitCopiesAsync(("agreed", "a"));
    }

    [Fact]
    public async Task It_finds_damage_that_the_cache_hides_and_damage_to_replaced_records()
    {
        await StartAsync(nodes: 1, cacheBytes: 1 << 20);
        await PutAsync(("agreed", "a"), "rotten once");
        await PutAsync(("agreed", "a"), "sound");
        await PutAsync(("plain", "a"), "rotten but hot");
        for (var i = 0; i < 3; i++) await Kv.ValuesAsync(("plain", "a"));
        Flip("rotten", "Silo_0");

        Assert.Equal((1, 1, 0, 0, 1), CountsOf(await ScrubAsync("Silo_0")));
        Assert.Equal(1, Rot.Flip(StoreOf("Silo_0"), "rotten but hot"));
    }

    [Fact]
    public async Task It_writes_the_nodes_own_states_again()
    {
        await StartAsync(nodes: 1);
        await ScrubAsync("Silo_0");
        Flip(nameof(FillState.IsRemembered), "Silo_0");

        var result = await ScrubAsync("Silo_0");

        Assert.NotEqual(0, result.Damaged);
        Assert.Equal((result.Damaged, 0), (result.Repaired, (await StatusAsync("Silo_0")).DamagedKeys));
    }

    [Fact]
    public async Task With_a_node_dead_it_repairs_what_it_can_and_strict_requests_go_on()
    {
        await StartAsync();
        foreach (var bucket in (string[])["strong", "agreed"]) await PutAsync((bucket, "a"), "rotten once");
        await PutAsync(("plain", "a"), "rotten twice");
        await Kv.KillAsync("Silo_2");
        Flip("rotten", "Silo_1");
        Flip("rotten twice", "Silo_0");

        Assert.Equal("the node is down", (await Scrubs.GetScrubsAsync())[2].Failure);
        Assert.Equal((3, 2, 1, 0, 0), CountsOf(await ScrubAsync("Silo_1")) with { Harmless = 0 });
        foreach (var bucket in (string[])["strong", "agreed"]) Assert.Equal(["rotten once"], await Kv.ValuesAsync((bucket, "a")));

        await Kv.RestartAsync("Silo_2");
        await Eventually.TrueAsync(async () => (await StatusAsync("Silo_1")).DamagedKeys == 0, "anti-entropy has brought the last key");
    }

    [Fact]
    public async Task A_pass_goes_on_after_a_restart_and_its_end_outlasts_the_next()
    {
        await StartAsync(options: new AntiEntropyOptions { ScrubInterval = TimeSpan.Zero, ScrubBytesPerSecond = 64 << 10 });
        for (var i = 0; i < 30; i++) await PutAsync(("plain", $"{i}"), new string('v', 20_000));
        await Scrubs.RequestScrubAsync("Silo_1");
        var keeper = Kv.ServiceOf<NodeStates>("Silo_1")
            .KeeperOf<ScrubState>(ScrubState.Name, Kv.Grains.GetGrain<IScrubGrain>("Silo_1").GetGrainId());
        await Eventually.TrueAsync(async () => await keeper.ReadAsync() is { Running.Bytes: > 0 } or { Passes: 1 }, "progress is stored");

        await RestartAsync();
        Assert.InRange((await AwaitPassesAsync("Silo_1", 1)).Last!.Bytes, 600_000, 1_000_000);
        await RestartAsync();

        Assert.True(await StatusAsync("Silo_1") is { Passes: 1, AgeSeconds: not null, Percent: null });

        async Task RestartAsync()
        {
            await Kv.KillAsync("Silo_1");
            await Kv.RestartAsync("Silo_1");
        }
    }

    [Fact]
    public async Task Passes_come_by_themselves()
    {
        await StartAsync(nodes: 1, new AntiEntropyOptions { ScrubInterval = TimeSpan.FromSeconds(1) });
        await AwaitPassesAsync("Silo_0", 2);
    }

    private static (long Damaged, long Repaired, long Waiting, long Lost, long Harmless) CountsOf(ScrubResult result) =>
        (result.Damaged, result.Repaired, result.Waiting, result.Lost, result.Harmless);
}
