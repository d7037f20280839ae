using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Sick;

/// <summary>What a check has found.</summary>
/// <param name="Siblings">Keys with several values.</param>
/// <param name="Wrong">Keys that lack an acknowledged write, or have one too many.</param>
internal readonly record struct Damage(int Siblings, int Wrong);

/// <summary>The requests to this store. Every value is a number, so it is known at any time what each key must hold.</summary>
internal sealed class KvRequests : IDisposable
{
    public const string Siblings = "siblings", Linearizable = "linearizable", Lww = "lww";
    private const int CheckTries = 30;

    private readonly RedisConnections _redis = new();
    private readonly ConcurrentQueue<Key> _inserted = [];
    private readonly Key[] _overwritten = Keys("overwrite"), _conditional = Keys("conditional"), _compared = Keys("cas");
    private readonly Key[] _set = Keys("set"), _incremented = Keys("incr"), _firsts = Keys("first"), _seconds = Keys("second");

    public KvRequests() => Kinds =
    [
        new("insert", InsertAsync),
        new("overwrite", OverwriteAsync, TakesTurns: true),
        new("conditional", (host, number, token) => RaiseAsync(host, Siblings, _conditional, number, token), TakesTurns: true),
        new("cas", (host, number, token) => RaiseAsync(host, Linearizable, _compared, number, token), TakesTurns: true),
        new("read", ReadAsync),
        new("SET", SetAsync, TakesTurns: true),
        new("GET", GetAsync),
        new("INCR", IncrementAsync, TakesTurns: true),
        new("transaction", TransactAsync, TakesTurns: true),
    ];

    public RequestKind[] Kinds { get; }

    public static string ValueOf(long number) => $"{number}".PadLeft(Workload.ValueBytes, '0');

    public async Task<Damage> CheckAsync(Host host, CancellationToken token)
    {
        var (siblings, wrong) = (0, 0);
        // A sibling may be on one replica only.
        await CheckAllAsync([.. _inserted, .. _conditional], key => FetchAsync(host, Siblings, key, "?r=all&sloppy=false", token));
        await CheckAllAsync(_overwritten, key => FetchAsync(host, Lww, key, "?r=all&sloppy=false", token));
        await CheckAllAsync([.. _compared, .. _firsts, .. _seconds], key => FetchAsync(host, Linearizable, key, "", token));
        await CheckAllAsync([.. _set, .. _incremented], async key => NumberOf(await _redis.CallAsync(host, $"GET {key.Name}", token)));
        _inserted.Clear();
        return new Damage(siblings, wrong);

        Task CheckAllAsync(Key[] keys, Func<Key, Task<long?>> read) =>
            Parallel.ForEachAsync(keys, new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = token }, async (key, _) =>
            {
                if (await PersistAsync(() => read(key), token) is not { } found)
                {
                    Interlocked.Increment(ref siblings);
                    return;
                }

                if (found >= key.Least && found <= key.Most) return;
                Interlocked.Increment(ref wrong);
                Console.WriteLine($"WRONG: {key.Name} is {found}, and must be {key.Least} to {key.Most}.");
                // The next row is not to blame.
                key.Least = key.Most = found;
            });
    }

    public void Dispose() => _redis.Dispose();

    /// <summary>A node that was in trouble a moment ago may not answer yet.</summary>
    private static async Task<long?> PersistAsync(Func<Task<long?>> read, CancellationToken token)
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                return await read();
            }
            catch (IOException) when (tries < CheckTries)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), token);
            }
        }
    }

    private static Key[] Keys(string prefix) => [.. Enumerable.Range(0, RequestKind.Keys).Select(number => new Key($"{prefix}-{number}"))];

    private static long NumberOf(string? text) => text is null ? 0 : long.Parse(text, CultureInfo.InvariantCulture);

    private static string PathOf(string bucket, Key key) => $"/v1/buckets/{bucket}/keys/{key.Name}";

    private static async Task<string> BodyOfAsync(HttpResponseMessage answer, CancellationToken token)
    {
        var body = await answer.Content.ReadAsStringAsync(token);
        return answer.IsSuccessStatusCode ? body : throw new IOException($"{(int)answer.StatusCode} {body}");
    }

    /// <summary>Reads a key, and notes its entity tag. Returns 0 if it is missing, and null if it has siblings.</summary>
    private static async Task<long?> FetchAsync(Host host, string bucket, Key key, string query, CancellationToken token)
    {
        using var answer = await host.Http.GetAsync(PathOf(bucket, key) + query, token);
        long? number = answer.StatusCode switch
        {
            HttpStatusCode.MultipleChoices => null,
            HttpStatusCode.NotFound => 0,
            _ => NumberOf(await BodyOfAsync(answer, token)),
        };
        (key.Tag, key.Known) = (number == 0 ? null : answer.Headers.ETag?.Tag, number);
        return number;
    }

    private static async Task PutAsync(Host host, string bucket, Key key, long number, bool isConditional, CancellationToken token)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, PathOf(bucket, key)) { Content = new StringContent(ValueOf(number)) };
        if (isConditional) request.Headers.Add(key.Tag is null ? "If-None-Match" : "If-Match", key.Tag ?? "*");
        key.Known = null;
        using var answer = await host.Http.SendAsync(request, token);
        await BodyOfAsync(answer, token);
        (key.Tag, key.Known) = (answer.Headers.ETag?.Tag, number);
    }

    private static async Task ReadAsync(Host host, int number, CancellationToken token)
    {
        if (await FetchAsync(host, Lww, new Key($"{number % RequestKind.ColdKeys}"), "", token) != 1)
            throw new IOException("A read did not find the value.");
    }

    private async Task InsertAsync(Host host, int number, CancellationToken token)
    {
        var key = new Key($"insert-{number}") { Most = 1 };
        _inserted.Enqueue(key);
        await PutAsync(host, Siblings, key, 1, isConditional: false, token);
        key.Least = 1;
    }

    private async Task OverwriteAsync(Host host, int number, CancellationToken token)
    {
        var key = _overwritten[number % RequestKind.Keys];
        await PutAsync(host, Lww, key, ++key.Most, isConditional: false, token);
        key.Least = key.Most;
    }

    private static async Task RaiseAsync(Host host, string bucket, Key[] counters, int number, CancellationToken token)
    {
        var key = counters[number % RequestKind.Keys];
        // Siblings are replaced by the acknowledged count, so that they fail only the row that made them.
        var known = key.Known ?? await FetchAsync(host, bucket, key, "", token) ?? key.Least;
        key.Most++;
        await PutAsync(host, bucket, key, known + 1, isConditional: true, token);
        key.Least++;
    }

    private async Task SetAsync(Host host, int number, CancellationToken token)
    {
        var key = _set[number % RequestKind.Keys];
        await _redis.CallAsync(host, $"SET {key.Name} {ValueOf(++key.Most)}", token);
        key.Least = key.Most;
    }

    private async Task GetAsync(Host host, int number, CancellationToken token)
    {
        // Half a turn after its SET, for which it would otherwise wait.
        var key = _set[(number + (RequestKind.Keys / 2)) % RequestKind.Keys];
        var least = key.Least;
        if (NumberOf(await _redis.CallAsync(host, $"GET {key.Name}", token)) < least) throw new IOException("A GET was stale.");
    }

    private async Task IncrementAsync(Host host, int number, CancellationToken token)
    {
        var key = _incremented[number % RequestKind.Keys];
        key.Most++;
        await _redis.CallAsync(host, $"INCR {key.Name}", token);
        key.Least++;
    }

    private async Task TransactAsync(Host host, int number, CancellationToken token)
    {
        Key[] keys = [_firsts[number % RequestKind.Keys], _seconds[number % RequestKind.Keys]];
        var operations = keys.Select(static key => $$"""{"op":"increment","bucket":"{{Linearizable}}","key":"{{key.Name}}","by":1}""");
        using var body = new StringContent($$"""{"operations":[{{string.Join(',', operations)}}]}""", null, "application/json");
        foreach (var key in keys) key.Most++;
        using var answer = await host.Http.PostAsync("/v1/transactions", body, token);
        await BodyOfAsync(answer, token);
        foreach (var key in keys) key.Least++;
    }

    private sealed record Key(string Name)
    {
        /// <summary>Its number by the acknowledged writes.</summary>
        public long Least { get; set; }

        /// <summary>Its number if the failed writes were done too.</summary>
        public long Most { get; set; }

        /// <summary>Its number by the last answer. Null after a failure.</summary>
        public long? Known { get; set; } = 0;

        public string? Tag { get; set; }
    }
}
