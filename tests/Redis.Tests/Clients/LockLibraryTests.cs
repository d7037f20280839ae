using System.Threading.RateLimiting;
using Medallion.Threading.Redis;
using OrleansKv.Redis.Commands.Values;
using RedisRateLimiting;
using RedLockNet.SERedis;
using RedLockNet.SERedis.Configuration;
using StackExchange.Redis;

namespace OrleansKv.Redis.Clients;

/// <summary>Libraries for .NET, with a client at each node. They hide a failed release, so no lock expires within a test.</summary>
[Collection(RedisCluster.Name)]
public sealed class LockLibraryTests(RedisCluster cluster) : IAsyncLifetime
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1), Patience = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(30);

    private readonly string _name = RedisCluster.NewKey();
    private ConnectionMultiplexer[] _clients = [];

    private IDatabase Database => _clients[0].GetDatabase();

    public async Task InitializeAsync() => _clients = await Task.WhenAll(Enumerable.Range(0, 3).Select(
        node => ConnectionMultiplexer.ConnectAsync(cluster.ConfigurationOf(node))));

    public async Task DisposeAsync()
    {
        foreach (var client in _clients) await client.DisposeAsync();
    }

    [Fact]
    public Task RedLock_guards_a_counter() => CountAsync(async client =>
    {
        var held = await RedLockFactory.Create([new RedLockMultiplexer(client)]).CreateLockAsync(_name, Hour, Patience, Pause);
        Assert.True(held.IsAcquired);
        return held;
    });

    [Fact]
    public Task The_mutex_of_DistributedLock_guards_a_counter() =>
        CountAsync(async client => await new RedisDistributedLock(_name, client.GetDatabase(), Configure).AcquireAsync(Patience));

    [Fact]
    public async Task The_semaphore_of_DistributedLock_admits_exactly_its_count()
    {
        for (var round = 0; round < 3; round++)
        {
            var tries = await Task.WhenAll(Enumerable.Range(0, 18).Select(
                i => new RedisDistributedSemaphore(_name, 5, _clients[i % 3].GetDatabase(), Configure).TryAcquireAsync().AsTask()));
            var held = tries.OfType<IAsyncDisposable>().ToList();
            Assert.Equal(5, held.Count);
            foreach (var ticket in held) await ticket.DisposeAsync();
        }
    }

    [Fact, Trait("Part", "slow")]
    public async Task Locks_that_are_held_outlive_their_first_expiry()
    {
        var expiry = TimeSpan.FromSeconds(4);
        var mutex = new RedisDistributedLock($"{_name}:mutex", Database, options => options.Expiry(expiry));
        var semaphore = new RedisDistributedSemaphore($"{_name}:semaphore", 1, Database, options => options.Expiry(expiry));
        await using IAsyncDisposable first = await mutex.AcquireAsync(), second = await semaphore.AcquireAsync();
        await using var third = await RedLockFactory.Create([new RedLockMultiplexer(_clients[1])]).CreateLockAsync(_name, expiry);

        await Eventually.TrueAsync(() => Task.FromResult(third.ExtendCount >= 3), "RedLock has extended its lock three times");

        Assert.Null(await mutex.TryAcquireAsync());
        Assert.Null(await semaphore.TryAcquireAsync());
    }

    [Fact]
    public async Task The_reader_writer_lock_of_DistributedLock_admits_many_readers_or_one_writer()
    {
        var locks = Array.ConvertAll(_clients, client => new RedisDistributedReaderWriterLock(_name, client.GetDatabase(), Configure));
        await using (IAsyncDisposable first = await locks[0].AcquireReadLockAsync(), second = await locks[1].AcquireReadLockAsync(Patience))
            Assert.Null(await locks[2].TryAcquireWriteLockAsync());
        await using (await locks[2].AcquireWriteLockAsync(Patience)) Assert.Null(await locks[0].TryAcquireReadLockAsync());
        await CountAsync(async client => await locks[Array.IndexOf(_clients, client)].AcquireWriteLockAsync(Patience));
    }

    [Theory]
    [InlineData("fixed"), InlineData("sliding"), InlineData("concurrency"), InlineData("tokens")]
    public async Task The_limiters_of_RedisRateLimiting_admit_exactly_their_limit(string kind)
    {
        var limiters = Array.ConvertAll(_clients, client => LimiterOf(kind, () => client));
        var leases = await Task.WhenAll(Enumerable.Range(0, 18).Select(i => limiters[i % 3].AcquireAsync().AsTask()));
        Assert.Equal(5, leases.Count(static lease => lease.IsAcquired));
        foreach (var limiter in limiters) await limiter.DisposeAsync();
    }

    private RateLimiter LimiterOf(string kind, Func<IConnectionMultiplexer> redis) => kind switch
    {
        "fixed" => new RedisFixedWindowRateLimiter<string>(
            _name, new() { ConnectionMultiplexerFactory = redis, PermitLimit = 5, Window = Hour }),
        "sliding" => new RedisSlidingWindowRateLimiter<string>(
            _name, new() { ConnectionMultiplexerFactory = redis, PermitLimit = 5, Window = Hour }),
        "concurrency" => new RedisConcurrencyRateLimiter<string>(_name, new() { ConnectionMultiplexerFactory = redis, PermitLimit = 5 }),
        _ => new RedisTokenBucketRateLimiter<string>(
            _name, new() { ConnectionMultiplexerFactory = redis, TokenLimit = 5, TokensPerPeriod = 1, ReplenishmentPeriod = Hour }),
    };

    private static void Configure(RedisDistributedSynchronizationOptionsBuilder options) =>
        options.Expiry(Hour).BusyWaitSleepTime(Pause, 2 * Pause);

    private async Task CountAsync(Func<ConnectionMultiplexer, Task<IAsyncDisposable>> acquire)
    {
        var key = $"{_name}:count";
        await Task.WhenAll(_clients.Concat(_clients).Select(async client =>
        {
            for (var i = 0; i < 5; i++)
            {
                await using var held = await acquire(client);
                var database = client.GetDatabase();
                await database.StringSetAsync(key, (int)await database.StringGetAsync(key) + 1);
            }
        }));
        Assert.Equal(30, (int)await Database.StringGetAsync(key));
    }
}
