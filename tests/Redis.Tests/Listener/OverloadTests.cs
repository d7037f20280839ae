using OrleansKv.Coordination;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Commands.Values;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Scripts;
using OrleansKv.Replicas;

namespace OrleansKv.Redis;

public sealed class OverloadTests
{
    private readonly ManualTime _time = new();

    [Fact]
    public async Task Connections_take_turns_with_large_batches_which_hold_up_no_small_one()
    {
        using var room = new StoreRoom(new(1_024, 1 << 20, 4_096, 8 << 20, default, false), _time);
        StoreCaller greedy = new(new(null!, new()), default), modest = new(new(null!, new()), default);
        var flood = Enumerable.Range(0, 3).Select(_ => room.ReserveAsync(16 << 20, greedy).AsTask()).ToList();

        var (large, small) = (room.ReserveAsync(65_537, modest).AsTask(), room.ReserveAsync(65_536, modest).AsTask());

        Assert.Equal((false, true), (large.IsCompleted, small.IsCompleted));
        foreach (var next in new[] { flood[0], flood[1], large, flood[2] }) (await next.WaitAsync(TimeSpan.FromSeconds(30))).Dispose();
    }

    [Fact]
    public void A_habit_decays_after_1000_runs_without_it()
    {
        var (habits, key) = (new ScriptHabits(new(1_024, 1, 1, 1, default, false)), new ScriptKey(0, [1]));
        var call = new ScriptCall([], 0, [], [7]) { Key = key };
        habits.Note(call, [key, new(0, [2])]);
        for (var i = 0; i < 2_000; i++)
        {
            Assert.Equal(i < 1_000 ? ScriptHabit.UndeclaredKeys : ScriptHabit.DeclaredKeys, habits.Of(call));
            habits.Note(call, [key]);
        }

        Assert.Equal(ScriptHabit.OneKey, habits.Of(call));
    }

    [Fact]
    public async Task A_transaction_whose_replies_the_node_cannot_carry_changes_nothing_and_a_pipeline_is_split()
    {
        var small = new CoordinationOptions { MaxRequestBytesInFlight = 1 << 20 };
        await using var cluster = await RedisCluster.StartAsync(1, up => up with { Configure = all => all with { Coordination = small } });
        using var client = await cluster.ConnectAsync();
        const string Reads = "GET a; GET a; GET a; GET a";
        await client.RunAsync("SETRANGE a 999999 x");

        Assert.EndsWith("MaxRequestBytesInFlight); :1", await client.RunAsync($"MULTI; {Reads}; GETDEL a; EXEC; EXISTS a"));
        Assert.DoesNotContain('-', await client.RunAsync($"{Reads}; {Reads}; MULTI; {Reads}; DEL a; EXEC"));
        var writes = SeveralKeysTests.Each(5, "SETRANGE # 999999 x;");
        Assert.EndsWith("MaxRequestBytesInFlight); :0", await client.RunAsync($"MULTI; {writes} EXEC; EXISTS 0 1 2 3 4"));
    }

    [Theory]
    [InlineData(KvErrorCode.QuorumNotMet, true, true)]
    [InlineData(KvErrorCode.QuorumNotMet, false, false)]
    [InlineData(KvErrorCode.ReadOnly, true, false)]
    public void An_outage_fails_only_commands_that_were_waiting_for_its_range(KvErrorCode code, bool isNotDone, bool isShared)
    {
        var (outages, before) = (new Outages(static key => key.Key[0], _time), _time.GetTimestamp());
        var failed = new CommandResult(new(code, "Why.") { Outcome = isNotDone ? FailureOutcome.NotDone : FailureOutcome.Unknown });
        _time.Advance(TimeSpan.FromSeconds(1));

        outages.Note(new ObjectKey("redis-0", "a1"), failed);

        Assert.Same(isShared ? failed : null, outages.Since(before, ("redis-0", "a2")));
        Assert.Null(outages.Since(before, ("redis-0", "b1")));
        Assert.Null(outages.Since(before, ("redis-1", "a1")));
        Assert.Null(outages.Since(_time.GetTimestamp(), ("redis-0", "a1")));
    }

    [Fact]
    public void A_key_that_a_transaction_holds_is_no_outage_of_its_range()
    {
        var (outages, before) = (new Outages(static _ => 0, _time), _time.GetTimestamp());
        _time.Advance(TimeSpan.FromSeconds(1));

        outages.Note(("redis-0", "a1"), new(new RequestError(KvErrorCode.QuorumNotMet, "Why.") { IsLocked = true }.NotDone()));

        Assert.Null(outages.Since(before, ("redis-0", "a2")));
    }

    [Theory]
    [InlineData("GET", 20_000), InlineData("MGET shared", 2_000)]
    public async Task Without_a_majority_a_long_pipeline_does_not_wait_for_a_timeout_of_each_command(string start, int count)
    {
        await using var cluster = await RedisCluster.StartAsync(2);
        using var client = await cluster.ConnectAsync();
        Assert.True(await cluster.Up.Cluster.KillAsync("node-2"));

        var replies = await client.RunAsync(string.Join("; ", Enumerable.Range(0, count).Select(i => $"{start} {i}")))
            .WaitAsync(TimeSpan.FromSeconds(60));

        Assert.All(replies.Split("; "), static reply => Assert.StartsWith("-UNAVAILABLE", reply));
    }

    [Fact]
    public async Task Commands_that_outgrow_their_room_run_once_and_a_flood_of_replies_ends_its_connection_at_once()
    {
        await using var cluster = await RedisCluster.StartAsync(1, static up => up with { Redis = new() { MaxBufferedBytes = 8 << 20 } });
        using RespClient client = await cluster.ConnectAsync(), greedy = await cluster.ConnectAsync();
        Assert.Equal(":1; :1000000; :1000001", await client.RunAsync("APPEND a x; SETRANGE a 999999 x; APPEND a x"));

        await greedy.SendAsync($"MGET{string.Concat(Enumerable.Repeat(" a", 40))}\r\nDEL a\r\n");

        Assert.InRange((await greedy.ReadToEndAsync()).Length, 0, 39_000_000);
        Assert.Equal(":1000001", await client.RunAsync("STRLEN a"));
    }
}
