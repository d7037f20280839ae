using OrleansKv.Client.Fixtures;

namespace OrleansKv.Client.Linearizable;

public sealed partial class LinearizableTests
{
    private static readonly KvLockOptions Short = new() { Lease = TimeSpan.FromSeconds(4) }, Long = new() { Lease = TimeSpan.FromDays(1) };

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Holders_of_a_lock_take_turns_with_rising_tokens(Way way)
    {
        await using var client = cluster.Client(way);
        KvLock? last = null;
        await Task.WhenAll(Enumerable.Range(0, 6).Select(async _ =>
        {
            await using var held = await client.LockAsync(Bucket, _key, Long);
            if (Interlocked.Exchange(ref last, held) is { } before)
                Assert.True(before.Lost.IsCancellationRequested && before.FencingToken < held.FencingToken);
            Assert.Null(await client.TryLockAsync(Bucket, _key));
        }));
        Assert.False((await client.GetAsync(Bucket, _key)).IsFound);
    }

    [Fact]
    public async Task A_lock_outlives_its_lease_although_a_renewal_had_no_answer()
    {
        await using var client = Faulty(Fault.None, Fault.None, Fault.None, Fault.AnswerIsLost, Fault.RequestIsLost);
        await using var held = await client.LockAsync(Bucket, _key, Short);
        Assert.Null(await _other.TryLockAsync(Bucket, _key, Short.Lease * 1.1));
        Assert.True(held.IsHeld);
    }

    [Fact]
    public async Task A_holder_that_is_cut_off_after_a_slow_answer_is_cancelled_before_the_next_one_begins()
    {
        await using var client = Faulty([Fault.None, Fault.None, Fault.None, .. Enumerable.Repeat(Fault.RequestIsLost, 1_000)]);
        AfterLockIsWritten(() => _other.TryLockAsync(Bucket, _key, Short.Lease / 3));
        await using var first = await client.LockAsync(Bucket, _key, Short);
        await using var second = await _other.LockAsync(Bucket, _key);
        Assert.True(first.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_deleted_lock_is_lost_and_is_not_taken_again()
    {
        await using var held = await _other.LockAsync(Bucket, _key, Short);
        await _other.DeleteAsync(Bucket, _key);
        await Eventually.TrueAsync(() => Task.FromResult(held.Lost.IsCancellationRequested), "the lock is lost");
        Assert.False((await _other.GetAsync(Bucket, _key)).IsFound);
    }

    [Fact]
    public async Task A_release_leaves_the_lock_of_another_holder()
    {
        await using var first = await _other.LockAsync(Bucket, _key, Long);
        await _other.DeleteAsync(Bucket, _key);
        await using var second = await _other.LockAsync(Bucket, _key, Long);
        await first.DisposeAsync();
        Assert.Equal(second.FencingToken, (await _other.GetAsync(Bucket, _key)).Revision);
    }

    [Fact]
    public async Task A_cancelled_wait_releases_a_lock_that_it_has_taken()
    {
        await using var client = Faulty();
        using var cancel = new CancellationTokenSource();
        AfterLockIsWritten(async () =>
        {
            await cancel.CancelAsync();
            cancel.Token.ThrowIfCancellationRequested();
        });
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => client.LockAsync(Bucket, _key, Long, cancel.Token));
        Assert.False((await _other.GetAsync(Bucket, _key)).IsFound);
    }

    [Theory]
    [InlineData(999, false)]
    [InlineData(1_000, true)]
    [InlineData(86_400_000, true)]
    [InlineData(86_400_001, false)]
    public async Task A_lease_is_a_second_to_a_day(int milliseconds, bool isValid)
    {
        var taking = _other.LockAsync(Bucket, _key, new() { Lease = TimeSpan.FromMilliseconds(milliseconds) });
        if (isValid) await (await taking).DisposeAsync();
        else await IsInvalidAsync(taking);
    }

    [Fact]
    public async Task The_examples_of_the_manual_work()
    {
        await Snippets.Linearizable.CreateAsync(_other, default);
        Assert.Equal(1, await Snippets.Linearizable.UseAsync(_other, default));
        await _other.PutBucketAsync("locks", await _other.GetBucketAsync(Bucket));
        var tokens = new List<long>();
        await Snippets.Linearizable.LockAsync(_other, (token, lost) => Task.Run(() => tokens.Add(token), lost), default);
        Assert.Single(tokens);
    }

    /// <summary>The client reads the bucket and the key first.</summary>
    private void AfterLockIsWritten(Func<Task> action)
    {
        for (var i = 0; i < 2; i++) _network.Meanwhile.Enqueue(static () => Task.CompletedTask);
        _network.Meanwhile.Enqueue(action);
    }
}
