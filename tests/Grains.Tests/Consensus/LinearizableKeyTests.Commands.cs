using System.Text;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Redis;
using OrleansKv.Replicas;

namespace OrleansKv.Consensus;

public sealed partial class LinearizableKeyTests
{
    [Fact]
    public async Task Commands_for_one_key_share_writes_and_each_takes_effect_once()
    {
        var (key, homes) = await cluster.NewKeyAsync();

        var results = await Task.WhenAll(Enumerable.Range(0, 300).Select(i => RunAsync(homes[i % 3], key, Batch("INCR key"))));

        Assert.Equal(Enumerable.Range(1, 300).Select(static i => $":{i}\r\n").Order(), results.Select(TextOf).Order());
        Assert.InRange(cluster.Writes.Count(write => write == (homes[0], key)), 1, 299);
        Assert.Equal(["300"], await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task Commands_that_change_nothing_store_nothing()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        await _kv.PutAsync(key, "a");

        var result = await RunAsync(homes[1], key, Batch("SET key b NX", "PERSIST key", "GET key"));

        Assert.Equal("$-1\r\n:0\r\n$1\r\na\r\n", TextOf(result));
        Assert.Equal(1, cluster.Writes.Count(write => write == (homes[0], key)));
    }

    [Fact]
    public async Task A_watched_key_that_was_made_and_deleted_counts_as_changed()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        var before = (await RunAsync(homes[1], key, Batch())).Stamp;
        var after = (await RunAsync(homes[2], key, Batch("SET key a", "DEL key"))).Stamp;

        var refused = await RunAsync(homes[1], key, Batch("INCR key") with { Watched = before });

        Assert.Equal(KvErrorCode.PreconditionFailed, refused.Error?.Code);
        Assert.Equal(":1\r\n", TextOf(await RunAsync(homes[1], key, Batch("INCR key") with { Watched = after })));
    }

    [Fact]
    public async Task Commands_on_a_large_value_are_spread_over_rounds_and_none_is_lost()
    {
        const int Size = 1_000_000, Count = 45;
        var (key, homes) = await cluster.NewKeyAsync();
        await _kv.PutAsync(key, new string('x', Size));

        var results = await Task.WhenAll(Enumerable.Range(0, Count).Select(_ => RunAsync(homes[0], key, Batch("APPEND key y"))));

        Assert.Equal(Enumerable.Range(Size + 1, Count).Select(static i => $":{i}\r\n"), results.Select(TextOf).Order());
        Assert.InRange(cluster.Writes.Count(write => write == (homes[0], key)), 6, Count + 1);
    }

    [Fact]
    public async Task Commands_run_only_if_their_replies_and_new_value_fit_their_room()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        var batch = Batch("APPEND key abc");

        Assert.Equal(7, (await RunAsync(homes[1], key, batch with { MaxBytes = 6 })).NeededBytes);
        Assert.Equal(":3\r\n", TextOf(await RunAsync(homes[1], key, batch with { MaxBytes = 7 })));
    }

    [Fact]
    public async Task An_expiry_beyond_the_calendar_is_kept_exactly()
    {
        var (key, homes) = await cluster.NewKeyAsync();

        await RunAsync(homes[1], key, Batch($"SET key a PXAT {long.MaxValue}"));

        Assert.Equal($":{long.MaxValue}\r\n", TextOf(await RunAsync(homes[2], key, Batch("PEXPIRETIME key"))));
        Assert.Equal(9999, (await cluster.HeldAsync(homes[0], key))!.EndsAt()?.Year);
    }

    [Fact]
    public async Task Commands_are_refused_in_a_bucket_that_is_not_linearizable()
    {
        var key = new ObjectKey(cluster.NewName(), "key");

        var result = await RunAsync((await _kv.HomesAsync(key))[0], key, Batch("SET key a"));

        Assert.True(result.Error is { Code: KvErrorCode.InvalidArgument, Outcome: FailureOutcome.NotDone });
        Assert.Empty(await _kv.ValuesAsync(key));
    }

    internal static CommandBatch Batch(params string[] lines) =>
        CommandBatch.Of([.. lines.Select(static line => line.Split(' ').Select(Encoding.UTF8.GetBytes).ToArray())]);

    private static string TextOf(CommandResult result) =>
        result.Error?.Detail ?? string.Concat(result.Replies.Items.Select(Encoding.UTF8.GetString));

    private Task<CommandResult> RunAsync(string node, ObjectKey key, CommandBatch batch) =>
        _kv.ServiceOf<ICommandRunner>(node).RunAsync(key, batch, default).AsTask();
}
