using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Client;
using StackExchange.Redis;

namespace OrleansKv.Benchmarks.Soak;

/// <summary>
/// The users of a soak, with the client libraries that applications use. They arrive at a fixed rate, so the live data is constant.
/// </summary>
internal sealed class SoakLoad(KvHttpClient http, ConnectionMultiplexer[] redis) : IAsyncDisposable
{
    private const string Sessions = "sessions", Counters = "counters", Locks = "locks";
    private const int ValueBytes = 256;

    /// <summary>A released lock is a deleted key, which is meant to stay a day. New names would make the store grow that long.</summary>
    private const int LockNames = 8;

    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan HeardWithin = TimeSpan.FromMinutes(2);

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<TimeSpan> _latencies = new();

    /// <summary>When each key expires: those that live, and the sessions whose expiry the watcher has yet to hear.</summary>
    private readonly ConcurrentDictionary<string, TimeSpan> _live = new(), _unheard = new();
    private Task _running = Task.CompletedTask;
    private long _requests, _feedKeys, _heard;

    /// <summary>Requests that failed, after the client's own retries.</summary>
    public Tally Errors { get; } = new();

    /// <summary>Answers that break a promise of the store.</summary>
    public Tally Wrong { get; } = new();

    public long Requests => Volatile.Read(ref _requests);

    public long FeedKeys => Volatile.Read(ref _feedKeys);

    public long HeardExpiries => Volatile.Read(ref _heard);

    public int UnheardExpiries => _unheard.Count(key => key.Value + HeardWithin < _clock.Elapsed);

    public static async Task<SoakLoad> StartAsync(SampledNodes nodes, CancellationToken token)
    {
        await nodes.ConfigureAsync(Sessions, "\"changes\":true", token);
        await nodes.ConfigureAsync(Counters, "\"conflict\":\"merge\",\"type\":\"counter\"", token);
        await nodes.ConfigureAsync(Locks, PeerRow.Linearizable, token);
        await nodes.ConfigureAsync("redis-0", PeerRow.Linearizable, token);
        var redis = await Task.WhenAll(nodes.RedisDoors.Select(static door => ConnectionMultiplexer.ConnectAsync($"{door}")));
        var load = new SoakLoad(new KvHttpClient(new KvClientOptions { Endpoints = nodes.Urls }), redis);
        load._running = load.RunAsync();
        return load;
    }

    public int CountLiveKeys()
    {
        foreach (var expired in _live.Where(key => key.Value <= _clock.Elapsed)) _live.TryRemove(expired);
        return _live.Count;
    }

    /// <summary>Of the requests that have ended since the last call, also the failed ones.</summary>
    public List<TimeSpan> TakeLatencies()
    {
        var taken = new List<TimeSpan>();
        while (_latencies.TryDequeue(out var latency)) taken.Add(latency);
        return taken;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        await http.DisposeAsync();
        foreach (var connection in redis) await connection.DisposeAsync();
        _stop.Dispose();
    }

    private Task RunAsync() => Task.WhenAll(
        WatchAsync(),
        ArriveAsync("HTTP session", 5, HttpSessionAsync),
        ArriveAsync("Redis session", 5, RedisSessionAsync),
        ArriveAsync("CRDT counter", 3, CounterAsync),
        ArriveAsync("Redis counter", 3, RedisCounterAsync),
        ArriveAsync("lock", 1, LockAsync),
        ArriveAsync("passing watcher", 1, PassingWatcherAsync));

    private async Task ArriveAsync(string kind, int perSecond, Func<long, Task> visit)
    {
        var visits = new List<Task>();
        for (var number = 0L; !_stop.IsCancellationRequested; number++)
        {
            var own = number;
            visits.RemoveAll(static each => each.IsCompleted);
            visits.Add(CountFailureAsync(kind, () => visit(own)));
            var wait = TimeSpan.FromSeconds((number + 1.0) / perSecond) - _clock.Elapsed;
            if (wait > TimeSpan.Zero) await Task.Delay(wait, CancellationToken.None);
        }
        await Task.WhenAll(visits);
    }

    private async Task CountFailureAsync(string kind, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception exception)
        {
            var reason = (exception as KvException)?.Code ?? exception.GetType().Name;
            if (!_stop.IsCancellationRequested) Errors.Add($"{kind}, {reason}", exception.Message);
        }
    }

    private async Task<T> TimeAsync<T>(Task<T> request)
    {
        var began = _clock.Elapsed;
        try
        {
            return await request;
        }
        finally
        {
            Interlocked.Increment(ref _requests);
            _latencies.Enqueue(_clock.Elapsed - began);
        }
    }

    /// <summary>After a long stall of the machine, the key may have expired rightly.</summary>
    private void Expect(bool isRight, TimeSpan written, string what, string key)
    {
        if (!isRight && _clock.Elapsed - written < Ttl) Wrong.Add(what, $"{key}, in minute {_clock.Elapsed.TotalMinutes:0.0}");
    }

    /// <summary>The nodes in turn, without one that is down, as behind a load balancer.</summary>
    private IDatabase RedisAt(long turn) =>
        redis[(redis[turn % redis.Length].IsConnected ? turn : turn + 1) % redis.Length].GetDatabase();

    private async Task HttpSessionAsync(long number)
    {
        var (key, began) = ($"session/{number}", _clock.Elapsed);
        var value = Encoding.ASCII.GetBytes(key.PadRight(ValueBytes));
        Interlocked.Increment(ref _feedKeys);
        await TimeAsync(http.PutAsync(Sessions, key, value, new() { Ttl = Ttl }, _stop.Token));
        _live[key] = _unheard[key] = began + Ttl;
        await Task.Delay(Pause, _stop.Token);
        var read = await TimeAsync(http.GetAsync(Sessions, key, null, _stop.Token));
        Expect(read.Siblings.Any(sibling => sibling.Bytes.Span.SequenceEqual(value)), began, "HTTP sessions lost", key);
        await TimeAsync(http.PutAsync(Sessions, key, value, new() { Ttl = Ttl, Context = read.Context }, _stop.Token));
        _live[key] = _clock.Elapsed + Ttl;
    }

    private async Task RedisSessionAsync(long number)
    {
        var (key, began) = ($"session:{number}", _clock.Elapsed);
        var value = key.PadRight(ValueBytes);
        await TimeAsync(RedisAt(number).StringSetAsync(key, value, Ttl));
        _live[key] = began + Ttl;
        await Task.Delay(Pause, _stop.Token);
        Expect(await TimeAsync(RedisAt(number + 1).StringGetAsync(key)) == value, began, "Redis sessions lost", key);
        await TimeAsync(RedisAt(number + 1).StringSetAsync(key, value, Ttl));
        _live[key] = _clock.Elapsed + Ttl;
    }

    private async Task CounterAsync(long number)
    {
        var key = $"visits/{number}";
        await TimeAsync(http.IncrementAsync(Counters, key, 1, new() { Ttl = Ttl }, _stop.Token));
        _live[key] = _clock.Elapsed + Ttl;
        await Task.Delay(Pause, _stop.Token);
        await TimeAsync(http.IncrementAsync(Counters, key, 1, new() { Ttl = Ttl }, _stop.Token));
    }

    private async Task RedisCounterAsync(long number)
    {
        var (key, began) = ($"visits:{number}", _clock.Elapsed);
        for (var count = 1; count <= 2; count++)
        {
            // Without MULTI, a failure between the two commands would leave a key that never expires.
            var both = RedisAt(number + count).CreateTransaction();
            var (counted, expires) = (both.StringIncrementAsync(key), both.KeyExpireAsync(key, Ttl));
            await TimeAsync(both.ExecuteAsync());
            Expect(await counted == count && await expires, began, "Redis counts wrong", key);
            _live[key] = _clock.Elapsed + Ttl;
            await Task.Delay(Pause, _stop.Token);
        }
    }

    /// <summary>It is held long enough for one renewal.</summary>
    private async Task LockAsync(long number)
    {
        var options = new KvLockOptions { Lease = 3 * Pause };
        var held = await TimeAsync(http.TryLockAsync(Locks, $"job-{number % LockNames}", options.Lease, options, _stop.Token))
            ?? throw new TimeoutException("The lock was not free after its lease.");
        await using (held) await Task.Delay(Pause, _stop.Token);
        if (held.Failure is { } failure) Errors.Add("lock, renewal or release", failure.Message);
    }

    /// <summary>Watches a prefix that nobody has watched before, and hangs up in the middle of its poll.</summary>
    private async Task PassingWatcherAsync(long number)
    {
        using var leave = new CancellationTokenSource(Pause);
        var options = new KvWatchOptions { Since = KvWatchOptions.Now, Prefix = $"quiet/{number}/" };
        try
        {
            await foreach (var change in http.WatchAsync(Sessions, options, leave.Token))
                Wrong.Add("changes of another prefix", change.Key);
        }
        catch (OperationCanceledException) when (leave.IsCancellationRequested)
        {
            // A watch has no other end.
        }
    }

    /// <summary>One cursor must last through all restarts. If the watch ends, the expiries stay unheard and fail the soak.</summary>
    private Task WatchAsync() => CountFailureAsync("watcher", async () =>
    {
        await foreach (var change in http.WatchAsync(Sessions, new KvWatchOptions(), _stop.Token))
            if (change.IsDeleted && _unheard.TryRemove(change.Key, out _)) Interlocked.Increment(ref _heard);
    });
}
