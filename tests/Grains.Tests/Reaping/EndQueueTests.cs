using OrleansKv.AntiEntropy;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.Indexes;
using OrleansKv.Services.Reaping;
using OrleansKv.Storage.Index;
using OrleansKv.Versioning;

namespace OrleansKv.Reaping;

public sealed class EndQueueTests
{
    private const int Day = 86_400;

    private static readonly ReapRound Round = ReapRoundTests.Round with { Options = new() { MaxKeysPerRange = 2 } };

    private readonly SteppedIndexStore _store = new();
    private readonly EndQueue[] _queues = [.. IndexedKey.EndQueues.Select(static traits => new EndQueue(traits))];
    private readonly ReplicaIndexes _indexes;
    private ulong _minted;

    public EndQueueTests() => _indexes = new ReplicaIndexes(new NodeIndex(_store), 0, _store);

    [Fact]
    public async Task A_pass_reads_each_dead_key_once_and_no_other()
    {
        await WriteAsync(("b", "lasting"), ValueChecksum.Create([1], null));
        await WriteAsync(("b", "expiring"), Expired(-1));
        await WriteAsync(("b", "in its grace"), ValueChecksum.CreateTombstone(), age: Day - 1);
        await WriteAsync(("b", "deleted"), ValueChecksum.CreateTombstone());
        for (var i = 0; i < 4; i++) await WriteAsync(("b", $"k{i}"), Expired(1));
        Assert.Equal(["k0", "k1", "k2", "k3", "deleted"], (await PassAsync(Round, "b")).Select(static key => key.Key.Key));
        Assert.Equal(5, _store.RowsScanned);

        await WriteAsync(("b", "deleted"), ValueChecksum.Create([1], null));
        await _store.WriteAsync(("b", "k0"), VersionSet.Empty);
        Assert.Equal(3, (await PassAsync(Round, "b")).Count);
    }

    [Fact]
    public async Task With_a_node_down_no_plain_key_is_read()
    {
        await WriteAsync(("b", "k"), Expired(1));
        await PassAsync(Round with { AllUpSince = null }, "b");
        Assert.Equal(0, _store.RowsScanned);
    }

    [Theory]
    [InlineData(EndQueue.MinSkipped - 1, EndQueue.MinSkipped + 1)]
    [InlineData(EndQueue.MinSkipped, 2)]
    public async Task A_long_run_of_keys_that_are_held_up_is_skipped_for_a_while_or_until_they_may_go(int count, int read)
    {
        await WriteAsync(("b", "before"), Expired(3));
        for (var i = 0; i < count; i++) await WriteAsync(("held", $"k{i}"), Expired(2));
        await WriteAsync(("b", "behind"), Expired(1));
        var later = Round with { Began = Round.Began + (count * EndQueue.SkipPerKey) };
        foreach (var round in new[] { Round, later })
        {
            Assert.Equal(count + 2, (await PassAsync(round, "b")).Count);
            Assert.Equal((read, read), ((await PassAsync(round, "b")).Count, _store.RowsScanned));
        }

        Assert.Equal(count + 2, (await PassAsync(later, "b", "held")).Count);
    }

    [Fact]
    public async Task A_write_ends_the_confirmation_and_a_second_value_has_replaced_something()
    {
        await WriteAsync(("b", "k"), Expired(1));
        var first = Assert.Single(await PassAsync(Round, "b")) with { ConfirmedAt = TimeSpan.Zero };
        await (await _indexes.GetKeysAsync()).ConfirmAsync([first]);
        Assert.Equal((KeyTraits.ReplacedNothing, first), (first.Traits, Assert.Single(await PassAsync(Round, "b"))));

        await WriteAsync(("b", "k"), Expired(1));
        await (await _indexes.GetKeysAsync()).ConfirmAsync([first]);

        Assert.True(await PassAsync(Round, "b") is [{ Traits: 0, ConfirmedAt: null }]);
    }

    [Theory]
    [InlineData("standby", 3, true)]
    [InlineData("standby", 1, false)]
    [InlineData("b", 1, true)]
    public async Task A_standby_keeps_the_grace_for_a_value_that_cut_an_earlier_one_short(string bucket, int firstAge, bool isDead)
    {
        await _indexes.GetKeysAsync();
        await WriteAsync((bucket, "k"), Expired(firstAge));
        await WriteAsync((bucket, "k"), Expired(2));
        var round = Round with { Standbys = new HashSet<string> { "standby" } };
        var key = Assert.Single(await PassAsync(round, bucket));
        Assert.Equal((isDead, !isDead), (round.IsDead(key), round.IsHeldByLink(key)));
    }

    private static long Ago(int seconds) => Round.Time.AddSeconds(-seconds).ToUnixTimeMilliseconds();

    private static ValueContent Expired(int age) => ValueChecksum.Create([1], null, Ago(age));

    private async Task WriteAsync(ObjectKey key, ValueContent content, int age = Day + 1)
    {
        var (current, dot) = (await _store.ReadAsync(key) ?? VersionSet.Empty, new Dot(_store.Actor, ++_minted));
        var written = new HybridTimestamp(Ago(age) << HybridTimestamp.LogicalBits);
        await _store.WriteAsync(key, VersionSets.Write(current, dot, content, current.Context, written, ConflictPolicy.Siblings, new()));
    }

    private async Task<List<IndexedKey>> PassAsync(ReapRound round, params HashSet<string> buckets)
    {
        var (keys, found) = (await _indexes.GetKeysAsync(), new List<IndexedKey>());
        _store.RowsScanned = 0;
        foreach (var queue in _queues)
            await foreach (var page in queue.PagesAsync(keys, round, buckets)) found.AddRange(page);
        return found;
    }
}
