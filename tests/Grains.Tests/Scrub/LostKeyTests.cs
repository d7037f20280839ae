using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Listing;
using OrleansKv.Redis;
using OrleansKv.Replicas;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Scrub;

/// <summary>Keys whose every copy is damaged.</summary>
[Trait("Part", "long")]
public sealed class LostKeyTests : ScrubCluster
{
    private static readonly string[] Buckets = ["plain", "strong", "agreed"];

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_lost_key_is_an_error_also_after_a_scrub_and_restarts_until_it_is_written_or_deleted(int nodes)
    {
        await StartAsync(nodes);
        ObjectKey[] keys = [.. Buckets.SelectMany(static bucket => new ObjectKey[] { (bucket, "written"), (bucket, "deleted") })];
        foreach (var key in keys) await PutAsync(key, "rotten value");
        await PutAsync(("agreed", "sound"), "1");
        Flip("rotten", All[..nodes]);
        await AssertLostAsync();

        foreach (var node in All[..nodes])
        {
            var result = await ScrubAsync(node);
            Assert.Equal((6, 0, 6), (result.Damaged, result.Repaired, result.Lost));
            Assert.Contains(new LostKey("agreed", "written"), result.LostKeys);
        }

        foreach (var node in All[1..nodes])
        {
            await Kv.KillAsync(node);
            await Kv.RestartAsync(node);
            await Eventually.TrueAsync(
                () => Task.FromResult(Kv.ServiceOf<RangeCompleteness>(node).Lacking == 0), $"{node} is refilled");
        }

        await AssertLostAsync();
        foreach (var bucket in Buckets)
        {
            Assert.Null((await Kv.PutAsync((bucket, "written"), "new")).Error);
            Assert.Null((await Kv.DeleteAsync((bucket, "deleted"))).Error);
            Assert.Equal(["new"], await Kv.ValuesAsync((bucket, "written")));
            Assert.Empty(await Kv.ValuesAsync((bucket, "deleted")));
        }

        async Task AssertLostAsync()
        {
            foreach (var key in keys)
            {
                Assert.Equal((key, KvErrorCode.ValueDamaged), (key, (await Kv.GetAsync(key)).Error?.Code));
                var created = await Kv.PutAsync(key, "new", precondition: new Precondition(MustBeAbsent: true, ETags: default));
                Assert.Equal((key, KvErrorCode.ValueDamaged), (key, created.Error?.Code));
            }

            Assert.Equal(["1"], await Kv.ValuesAsync(("agreed", "sound")));
        }
    }

    [Fact]
    public async Task A_lost_value_of_a_data_type_can_be_deleted()
    {
        await StartAsync();
        Assert.Null((await Data.UpdateAsync(new DataUpdate(("set", "a"), DataOperation.ChangeSet(["rotten", "x"], [])), default)).Error);
        Flip("rotten", All);
        Assert.Equal(KvErrorCode.ValueDamaged, (await Data.ReadAsync(new DataRead(("set", "a")), default)).Error?.Code);
        Assert.Equal(new LostKey("set", "a"), Assert.Single((await ScrubAsync("Silo_0")).LostKeys));

        Assert.Null((await Data.DeleteAsync(new DataDelete(("set", "a")), default)).Error);

        Assert.True(await Data.ReadAsync(new DataRead(("set", "a")), default) is { Error: null, Value: null });
    }

    [Fact]
    public async Task Emptying_a_bucket_removes_its_lost_keys()
    {
        await StartAsync();
        foreach (var bucket in Buckets) await PutAsync((bucket, "a"), "rotten value");
        Flip("rotten", All);
        foreach (var node in All) Assert.Equal(Buckets.Length, (await ScrubAsync(node)).Lost);

        foreach (var bucket in Buckets)
            Assert.Null((await Kv.Grains.GetGrain<IDeletionGrain>(0).StartAsync(bucket, DeletionScope.Keys, null)).Error);

        await Eventually.TrueAsync(
            async () => (await Scrubs.GetScrubsAsync()).All(static node => node.Scrub?.DamagedKeys == 0), "no damaged key is left");
        foreach (var bucket in Buckets) Assert.Empty(await Kv.ValuesAsync((bucket, "a")));
    }

    [Fact]
    public async Task Only_Redis_commands_that_ignore_the_value_run_on_a_lost_key_and_listings_name_it()
    {
        await StartAsync();
        ObjectKey[] keys = [("agreed", "set"), ("agreed", "deleted"), ("agreed", "flushed")];
        foreach (var key in keys) await PutAsync(key, "rotten value");
        Flip("rotten", All);

        string[][] refused = [["GET k"], ["EXISTS k"], ["INCR k"], ["SET k 1 NX"], ["SET k 1 GET"], ["SET k 1 EX no", "GET k"], []];
        foreach (var commands in refused) Assert.Equal("ValueDamaged", await RedisAsync(keys[0], commands));
        var listed = await Kv.Grains.GetGrain<IListingGrain>(0).ListKeysAsync(new KeyListRequest("agreed"), default);
        Assert.Equal((null, 3), (listed.Error, listed.Names.Length));

        Assert.Equal("+OK\r\n:2\r\n", await RedisAsync(keys[0], "set k 1 EX 1000", "INCR k"));
        Assert.Equal(":1\r\n:0\r\n", await RedisAsync(keys[1], "DEL k", "EXISTS k"));
        foreach (var node in All) await ScrubAsync(node);
        var keyspace = Kv.Service<IGrainFactory>().GetGrain<IKeyspaceGrain>(0);
        Assert.Equal(2, (await keyspace.CountAsync("agreed", 0)).Count);
        Assert.Null((await keyspace.DeleteAsync("agreed", 0)).Error);
        Assert.Equal(":0\r\n", await RedisAsync(keys[2], "EXISTS k"));
    }

    [Fact]
    public async Task A_linearizable_key_with_one_sound_copy_is_read_and_repaired_without_anti_entropy()
    {
        await StartAsync();
        await PutAsync(("agreed", "a"), "rotten value");
        await Kv.PauseAntiEntropyAsync();
        Flip("rotten", [.. (await Kv.HomesAsync(("agreed", "a")))[..2]]);

        Assert.Equal(["rotten value"], await Kv.ValuesAsync(("agreed", "a")));

        await AwaitCopiesAsync(("agreed", "a"));
    }
}
