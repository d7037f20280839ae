using System.Reflection;
using OrleansKv.Client.Fixtures;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Linearizable;

/// <summary>Transactions. A callback's first run plays the rival itself, so no test depends on a race.</summary>
public sealed partial class LinearizableTests
{
    private int _runs;

    private KvBucket<long> Numbers => _other.Bucket<long>(Bucket);

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_transaction_reads_its_own_writes_and_others_see_them_after_the_commit(Way way)
    {
        await using var client = cluster.Client(way);
        var (numbers, hour) = (client.Bucket<long>(Bucket), TimeSpan.FromHours(1));
        await SetAllAsync(4, 10);
        var seen = await client.TransactAsync(async tx =>
        {
            tx.Set(numbers, Key(0), 1, hour);
            tx.Increment(numbers, Key(0), 2, hour * 5);
            tx.Increment(numbers, Key(1), 5, hour);
            tx.Increment(numbers, Key(1), -1);
            tx.Delete(numbers, Key(2));
            tx.Delete(numbers, Key(3));
            tx.Increment(numbers, Key(3), 7);
            Assert.False((await tx.FindAsync(numbers, Key(4))).IsFound);
            tx.Delete(numbers, Key(4));
            tx.Put(Bucket, Key(5), default, "a/b", hour);
            Assert.Equal(10, await Numbers.GetAsync(Key(0)));
            return await tx.GetManyAsync(numbers, [.. Keys(4), Key(1)]);
        });
        Assert.Equal<long>([3, 14, 0, 7, 14], seen);
        Assert.Equal("3 14 0 7", await ReadAllAsync(4));
        var stored = await client.TransactAsync(tx => tx.GetManyAsync([.. Keys(6).Select(key => new ObjectKey(Bucket, key))]));
        Assert.Equal((null, null, 0, "a/b"), (stored[2], stored[3]!.ExpiresAt, stored[5]!.Bytes.Length, stored[5]!.ContentType));
        Assert.All([0, 1, 5], i => Assert.InRange((stored[i]!.ExpiresAt - DateTimeOffset.UtcNow)!.Value, hour / 2, hour * 2));
    }

    [Fact]
    public async Task Increments_can_remove_an_expiry_and_then_set_another()
    {
        await _other.TransactAsync(tx => IncrementAsync(tx, 1));
        await _other.TransactAsync(tx => IncrementAsync(tx, 0, 5, 9));
        var stored = await _other.TransactAsync(tx => tx.GetAsync(Bucket, Key(0)));
        Assert.InRange((stored!.ExpiresAt - DateTimeOffset.UtcNow)!.Value.TotalHours, 4, 6);
        Assert.Equal("4", await ReadAllAsync(1));

        Task IncrementAsync(KvTransaction tx, params int[] hours)
        {
            foreach (var each in hours) tx.Increment(Bucket, Key(0), ttl: TimeSpan.FromHours(each));
            return Task.CompletedTask;
        }
    }

    [Theory]
    [InlineData(Way.Http, true)]
    [InlineData(Way.Http, false)]
    [InlineData(Way.Orleans, true)]
    [InlineData(Way.Orleans, false)]
    public async Task A_transaction_repeats_if_a_key_that_it_only_read_has_changed_or_appeared(Way way, bool exists)
    {
        await using var client = cluster.Client(way);
        if (exists) await SetAllAsync(1, 1);
        await client.TransactAsync(async tx =>
        {
            tx.Increment(Bucket, Key(1), await tx.GetAsync(client.Bucket<long>(Bucket), Key(0)));
            if (++_runs == 1) await SetAllAsync(1, 5);
        });
        Assert.Equal((2, "5 5"), (_runs, await ReadAllAsync(2)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_callback_never_sees_half_a_transaction_and_cannot_swallow_or_wrap_the_conflict(bool wraps)
    {
        var seen = await _other.TransactAsync(async tx =>
        {
            var first = await tx.GetAsync(Numbers, Key(0));
            if (++_runs == 1) await SetAllAsync(2, 5);
            try
            {
                return (first, await tx.GetAsync(Numbers, Key(1)));
            }
            catch (KvException)
            {
                return wraps ? throw new InvalidDataException() : (-1L, -1L);
            }
        });
        Assert.Equal((5, 5), seen);
    }

    [Fact]
    public async Task A_reading_transaction_ends_though_its_keys_change_after_each_read()
    {
        var (seen, writes) = (new List<long>(), 0);
        await _other.TransactAsync(async tx =>
        {
            Assert.InRange(++_runs, 1, 3);
            seen.Clear();
            foreach (var key in Keys(3))
            {
                seen.Add(await tx.GetAsync(Numbers, key));
                await SetAllAsync(3, ++writes);
            }
        });
        Assert.Equal([3, 3, 3], seen);
    }

    [Fact]
    public async Task A_transaction_drops_what_it_read_ahead_when_it_reads_a_later_moment()
    {
        var seen = await _other.TransactAsync(async tx =>
        {
            await tx.GetAsync(Numbers, _key);
            if (++_runs == 1)
            {
                await Numbers.SetAsync(_key, 1);
                await tx.GetAsync(Numbers, Key(0));
            }
            await SetAllAsync(2, 5);
            return (await tx.GetAsync(Numbers, Key(1)), await tx.GetAsync(Numbers, Key(0)));
        });
        Assert.Equal(((5, 5), 2), (seen, _runs));
    }

    [Fact]
    public async Task Concurrent_reads_of_a_transaction_see_one_moment_and_fail_one_by_one()
    {
        await using var client = Faulty();
        var numbers = client.Bucket<long>(Bucket);
        _network.Meanwhile.Enqueue(() => SetAllAsync(4, 5));
        var seen = await client.TransactAsync(async tx =>
        {
            var reads = Task.WhenAll(Keys(4).Select(key => tx.GetAsync(numbers, key)));
            await IsInvalidAsync(tx.GetAsync("plain", _key));
            return await reads;
        });
        Assert.Equal([5, 5, 5, 5], seen);
    }

    [Fact]
    public async Task An_outage_fails_all_waiting_reads_of_a_transaction_but_no_later_one()
    {
        await using var client = Faulty(Fault.None, Fault.RequestIsLost, Fault.RequestIsLost);
        var queued = new TaskCompletionSource();
        _network.Meanwhile.Enqueue(() => queued.Task);
        Assert.Null(await client.TransactAsync(async tx =>
        {
            var reads = Keys(4).Select(key => tx.GetAsync(Bucket, key)).ToArray();
            queued.SetResult();
            foreach (var read in reads[1..]) await FailsAsync(KvCodes.ClusterUnavailable, FailureOutcome.NotDone, read);
            return await tx.GetAsync(Bucket, Key(1));
        }));
    }

    [Theory]
    [InlineData(Fault.None)]
    [InlineData(Fault.AnswerIsLost)]
    public async Task A_transaction_whose_answer_is_lost_commits_once_and_never_runs_again(Fault retry)
    {
        await using var client = Faulty(Fault.None, Fault.AnswerIsLost, retry);
        var call = AddOneAsync(client);
        await (retry == Fault.None ? call : FailsAsync(KvCodes.ClusterUnavailable, FailureOutcome.Unknown, call));
        Assert.Equal((1, "1"), (_runs, await ReadAllAsync(1)));
    }

    [Fact]
    public async Task The_late_commit_of_a_transaction_that_ran_again_does_nothing()
    {
        await using var client = Faulty(Fault.None, Fault.RequestIsLate);
        _network.Meanwhile.Enqueue(() => SetAllAsync(1, 5));
        await AddOneAsync(client);
        Assert.Equal("6", await ReadAllAsync(1));
        // Now the late commit's condition holds again.
        await Numbers.DeleteAsync(Key(0));
        await _network.ReleaseAsync();
        Assert.Equal("0", await ReadAllAsync(1));
    }

    [Fact]
    public async Task A_transaction_that_throws_or_is_cancelled_writes_nothing_and_cannot_be_used_later()
    {
        KvTransaction kept = null!;
        await FailsAsync(KvCodes.PreconditionFailed, FailureOutcome.NotDone, _other.TransactAsync(tx =>
        {
            Assert.Equal(1, ++_runs);
            (kept = tx).Set(Numbers, Key(0), 1);
            // This refusal is not a conflict of the transaction.
            return _other.PutAsync(Bucket, _key, One, new() { Condition = KvCondition.Present });
        }));
        Assert.Throws<InvalidOperationException>(() => kept.Delete(Bucket, _key));
        await Assert.ThrowsAsync<InvalidOperationException>(() => kept.GetAsync(Bucket, Key(0)));

        using var stop = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _other.TransactAsync(
            tx =>
            {
                tx.Set(Numbers, Key(0), 1);
                return stop.CancelAsync();
            },
            stop.Token));

        await using var client = Faulty(Fault.RequestIsLost, Fault.RequestIsLost);
        await FailsAsync(KvCodes.ClusterUnavailable, FailureOutcome.NotDone, AddOneAsync(client));
        Assert.Equal("0", await ReadAllAsync(1));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_transaction_refuses_other_buckets_and_bad_increments(Way way)
    {
        await using var client = cluster.Client(way);
        var plain = await Assert.ThrowsAsync<KvException>(() => WriteAsync(client, 2, (tx, key) =>
            tx.Increment(key == Key(0) ? Bucket : "plain", key)));
        Assert.Contains("linearizable", plain.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ArgumentException>(() => client.TransactAsync(tx => tx.GetAsync(Numbers, _key)));
        await _other.PutAsync(Bucket, Key(1), One);
        await IsInvalidAsync(WriteAsync(client, 2, static (tx, key) => tx.Increment(Bucket, key)));
        await IsInvalidAsync(WriteAsync(client, 2, (tx, _) => tx.Increment(Bucket, Key(0), long.MaxValue)));
        Assert.Equal("0", await ReadAllAsync(1));
    }

    [Fact]
    public async Task A_wrapper_of_the_client_runs_transactions_on_its_own_typed_buckets()
    {
        var wrapper = DispatchProxy.Create<IKvClient, Wrapper>();
        ((Wrapper)wrapper).Inner = _other;
        await AddOneAsync(wrapper);
        Assert.Equal("1", await ReadAllAsync(1));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    [Trait("Part", "slow")]
    public async Task A_transaction_reads_and_writes_100_keys_and_4_MiB_but_no_more(Way way)
    {
        await using var client = cluster.Client(way);
        await client.TransactAsync(async tx =>
        {
            await Task.WhenAll(Keys(100).Select(key => tx.GetAsync(Bucket, key)));
            foreach (var key in Keys(100)) tx.Increment(Bucket, key);
            await IsInvalidAsync(tx.GetAsync(Bucket, Key(100)));
        });
        await IsInvalidAsync(SetAllAsync(101, 5));
        Assert.Equal(1, await Numbers.GetAsync(Key(99)));

        void Put(KvTransaction tx, string key) => tx.Put(Bucket, key, new byte[key == Key(4) ? 1 : 1 << 20]);
        await FailsAsync(KvCodes.ValueTooLarge, FailureOutcome.NotDone, WriteAsync(client, 5, Put));
        await WriteAsync(client, 4, Put);
        var read = await client.TransactAsync(tx => tx.GetManyAsync(Keys(4).Select(static key => new ObjectKey(Bucket, key))));
        Assert.Equal(4 << 20, read.Sum(static value => value!.Bytes.Length));
    }

    [Theory]
    [InlineData(Way.Http, 2)]
    [InlineData(Way.Http, 10)]
    [InlineData(Way.Orleans, 2)]
    [InlineData(Way.Orleans, 10)]
    [Trait("Part", "slow")]
    public async Task Transactions_of_fifty_clients_on_few_keys_all_commit_once(Way way, int keys)
    {
        var expected = new long[keys];
        await Task.WhenAll(Enumerable.Range(0, 50).Select(async i =>
        {
            await using var client = cluster.Client(way);
            var (numbers, from, to) = (client.Bucket<long>(Bucket), i % keys, (i + 1) % keys);
            await client.TransactAsync(async tx =>
            {
                tx.Set(numbers, Key(from), await tx.GetAsync(numbers, Key(from)) - i);
                tx.Set(numbers, Key(to), await tx.GetAsync(numbers, Key(to)) + i);
            });
            Interlocked.Add(ref expected[from], -i);
            Interlocked.Add(ref expected[to], i);
            Assert.Equal(0, (await client.TransactAsync(tx => tx.GetManyAsync(numbers, Keys(keys)))).Sum());
        }));
        Assert.Equal(string.Join(' ', expected), await ReadAllAsync(keys));
    }

    [Fact]
    public async Task The_transactions_of_the_manual_work()
    {
        foreach (var name in new[] { "balances", "users", "emails" })
            await _other.PutBucketAsync(name, await _other.GetBucketAsync(Bucket));
        await _other.Bucket<long>("balances").SetAsync("ada", 50);
        Assert.True(await Snippets.Transactions.TransferAsync(_other, default));
        Assert.False(await Snippets.Transactions.TransferAsync(_other, default));
        Assert.Equal(50, await Snippets.Transactions.SumAsync(_other, default));
        await Snippets.Transactions.RegisterAsync(_other, default);
        await Assert.ThrowsAsync<InvalidOperationException>(() => Snippets.Transactions.RegisterAsync(_other, default));
        Assert.Equal(1, await _other.Bucket<long>("users").GetAsync("count"));
    }

    private string Key(int number) => $"{_key}/{number}";

    private IEnumerable<string> Keys(int count) => Enumerable.Range(0, count).Select(Key);

    private Task SetAllAsync(int count, long value) => WriteAsync(_other, count, (tx, key) => tx.Set(Numbers, key, value));

    private async Task<string> ReadAllAsync(int count) =>
        string.Join(' ', await Task.WhenAll(Keys(count).Select(key => Numbers.GetAsync(key))));

    private Task WriteAsync(KvClient client, int count, Action<KvTransaction, string> write) => client.TransactAsync(tx =>
    {
        foreach (var key in Keys(count)) write(tx, key);
        return Task.CompletedTask;
    });

    private Task AddOneAsync(IKvClient client) => client.TransactAsync(async tx =>
    {
        _runs++;
        var numbers = client.Bucket<long>(Bucket);
        tx.Set(numbers, Key(0), await tx.GetAsync(numbers, Key(0)) + 1);
    });

    public class Wrapper : DispatchProxy
    {
        public IKvClient? Inner { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Invoke(Inner, args);
    }
}
