using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using OrleansKv.Client;

namespace OrleansKv.Kubernetes;

/// <summary>Callers of one .NET client with its default retries. They write new keys in two kinds of bucket, and read them again.</summary>
internal sealed class Load(KvHttpClient client) : IAsyncDisposable
{
    public const string Plain = "plain", Linearizable = "linearizable";
    private const int Filled = 5_000;

    // The client repeats a plain put whose answer is lost only if it has a condition.
    private static readonly KvPutOptions IfAbsent = new() { Condition = KvCondition.Absent };

    private readonly ConcurrentQueue<(string Bucket, string Key)> _acknowledged = [];
    private readonly ConcurrentQueue<string> _errors = [];
    private readonly ConcurrentQueue<TimeSpan> _times = [];
    private Task _callers = Task.CompletedTask;
    private volatile bool _isRunning;
    private int _keys, _doubts;

    /// <summary>Odd while nodes are being killed.</summary>
    private volatile int _kills;

    /// <summary>Gives joins and refills something to move.</summary>
    public async Task FillAsync(Installation kv)
    {
        foreach (var keys in Enumerable.Range(0, Filled).Select(static i => $"filled-{i}").Chunk(250))
        {
            var puts = keys.Select(static key => new { key, value = ValueOf(key) });
            var answer = JsonNode.Parse(await kv.CallAsync(HttpMethod.Post, $"/v1/buckets/{Plain}/keys?timeout=30s", new { puts }));
            Assert.Equal(keys.Select(static _ => "204"), answer.List("results").Select(static result => result.Text("status")));
            foreach (var key in keys) _acknowledged.Enqueue((Plain, key));
        }
    }

    public void Start()
    {
        _isRunning = true;
        _callers = Task.WhenAll(((string[])[Plain, Plain, Linearizable, Linearizable]).Select(bucket => Task.Run(() => CallAsync(bucket))));
    }

    public Task StopAsync()
    {
        _isRunning = false;
        return _callers;
    }

    /// <summary>
    /// A node may die between a plain put and its answer. The client then cannot know who wrote the value that its retry meets, and says
    /// so: see docs/develop/retries.md. Only such a put may end in doubt, and its value must be there.
    /// </summary>
    public async Task KillAsync(Func<Task> kill)
    {
        _kills++;
        await kill();
        _kills++;
    }

    /// <summary>Waits for 200 more writes. Fails if any call has failed so far.</summary>
    public async Task AwaitMoreAsync()
    {
        var until = _acknowledged.Count + 200;
        await Eventually.TrueAsync(() => Task.FromResult(_acknowledged.Count >= until || !_errors.IsEmpty), "more writes are acknowledged");
        AssertNoError();
    }

    /// <summary>Stops the callers, and reads every acknowledged write from its home replicas.</summary>
    public async Task StopAndVerifyAsync()
    {
        await StopAsync();
        AssertNoError();
        await Parallel.ForEachAsync(_acknowledged, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (write, _) =>
            await ReadAsync(write.Bucket, write.Key, write.Bucket == Plain ? new KvGetOptions { Sloppy = false } : null));
        AssertNoError();
    }

    /// <summary>The slowest is that since the last call.</summary>
    public override string ToString()
    {
        var slowest = _times.DefaultIfEmpty().Max();
        _times.Clear();
        return $"{_acknowledged.Count} writes so far, {_doubts} in doubt; the slowest write and read took {slowest.TotalSeconds:0.0} s";
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await client.DisposeAsync();
    }

    private static byte[] ValueOf(string key) => Encoding.UTF8.GetBytes(key.PadRight(1_000, '.'));

    private void AssertNoError() => Assert.True(_errors.IsEmpty, $"{_errors.Count} calls failed:\n{string.Join('\n', _errors.Take(20))}");

    private async Task CallAsync(string bucket)
    {
        // The pause leaves processor time to the nodes, which share this machine.
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (_isRunning && await pace.WaitForNextTickAsync())
        {
            var watch = Stopwatch.StartNew();
            try
            {
                await ReadAsync(bucket, await WriteAsync(bucket), null);
            }
            catch (KvException exception)
            {
                _errors.Enqueue($"{DateTime.UtcNow:HH:mm:ss.f} {bucket}, after {watch.Elapsed}: {exception.Outcome} {exception}");
            }

            _times.Enqueue(watch.Elapsed);
        }
    }

    private async Task<string> WriteAsync(string bucket)
    {
        var (key, kills) = ($"key-{Interlocked.Increment(ref _keys)}", _kills);
        try
        {
            await client.PutAsync(bucket, key, ValueOf(key), IfAbsent);
        }
        catch (KvException exception) when (bucket == Plain && !exception.IsCertainlyUndone && (kills % 2 == 1 || kills != _kills))
        {
            Interlocked.Increment(ref _doubts);
        }

        _acknowledged.Enqueue((bucket, key));
        return key;
    }

    /// <summary>A repeated put may have left its value twice.</summary>
    private async Task ReadAsync(string bucket, string key, KvGetOptions? options)
    {
        var read = await client.GetAsync(bucket, key, options);
        if (!read.IsFound || read.Siblings.Any(sibling => !sibling.Bytes.Span.SequenceEqual(ValueOf(key))))
            _errors.Enqueue($"{DateTime.UtcNow:HH:mm:ss.f} {bucket}/{key} was written, but is {(read.IsFound ? "wrong" : "missing")}.");
    }
}
