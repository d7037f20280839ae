using OrleansKv.Client;
using OrleansKv.Replicas;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>A kind of work for the <see cref="ClientBenchmark"/>. It uses only what the client of release 0.3.0 has.</summary>
internal sealed record ClientRow(string Name, int Callers, bool IsWrite, string Bucket = "plain", int ValueBytes = Workload.ValueBytes)
{
    private const int FillTries = 10;

    public static readonly (string Name, string Members)[] Buckets =
    [
        ("plain", "\"conflict\":\"lww\""), ("large", "\"conflict\":\"lww\""), ("linearizable", "\"consistency\":\"linearizable\""),
    ];

    public static readonly ClientRow[] All =
    [
        new("put", 1_000, IsWrite: true),
        new("get", 1_000, IsWrite: false),
        new("put-linearizable", 1_000, IsWrite: true, "linearizable"),
        new("get-linearizable", 1_000, IsWrite: false, "linearizable"),
        new("put-64", 64, IsWrite: true),
        new("get-64", 64, IsWrite: false),
        new("put-one", 1, IsWrite: true),
        new("get-one", 1, IsWrite: false),
        new("put-large", 64, IsWrite: true, "large", 100 * 1024) { Keys = 128 },
        new("get-large", 64, IsWrite: false, "large", 100 * 1024) { Keys = 128 },
        new("get-many", 1, IsWrite: false) { KeysAtOnce = 1_000 },
        new("counter-one", 1, IsWrite: true, "linearizable") { Rivals = 1 },
        new("counter-32", 32, IsWrite: true, "linearizable") { Rivals = 1 },
        new("counter-clients", 32, IsWrite: true, "linearizable") { Rivals = 8 },
        new("put-orleans", 1_000, IsWrite: true) { IsOverOrleans = true },
        new("get-orleans", 1_000, IsWrite: false) { IsOverOrleans = true },
    ];

    public int Keys { get; private init; } = 2_000;

    public int KeysAtOnce { get; private init; } = 1;

    /// <summary>So many clients append an entry and raise one counter, in transactions; 0 for other rows.</summary>
    public int Rivals { get; private init; }

    public bool IsOverOrleans { get; private init; }

    /// <summary>Makes a client, and a call that takes a key's number and says whether it has succeeded.</summary>
    public static async Task<(IAsyncDisposable, Func<int, Task<bool>>)> ConnectAsync(
        string name, Uri[] urls, Dictionary<string, string> gateways)
    {
        var row = All.Single(each => each.Name == name);
        if (row.Rivals > 0) return Counter.Connect(row, urls);
        var client = row.IsOverOrleans ? OverOrleans(gateways) : new KvHttpClient(new KvClientOptions { Endpoints = urls });
        var keys = Enumerable.Range(0, row.Keys).Select(key => new ObjectKey(row.Bucket, $"key-{key}")).ToArray();
        var value = new byte[row.ValueBytes];
        new Random(1).NextBytes(value);
        if (!row.IsWrite) await FillAsync(client, [.. keys.Select(key => new KvPut(key, value))]);
        return (client, CallAsync);

        async Task<bool> CallAsync(int number)
        {
            try
            {
                if (row.KeysAtOnce > 1)
                    return (await client.GetManyAsync(keys[..row.KeysAtOnce])).All(static each => each.Result is { IsFound: true });
                if (!row.IsWrite) return (await client.GetAsync(row.Bucket, keys[number].Key)).IsFound;
                await client.PutAsync(row.Bucket, keys[number].Key, value);
                return true;
            }
            catch (KvException)
            {
                // The table counts it.
                return false;
            }
        }
    }

    /// <summary>New nodes miss deadlines while their code is compiled. So puts go few at a time, and are repeated.</summary>
    private static async Task FillAsync(KvClientBase client, KvPut[] puts)
    {
        foreach (var some in puts.Chunk(100))
        {
            for (var tries = 1; ; tries++)
            {
                var outcomes = await client.PutManyAsync(some);
                if (outcomes.FirstOrDefault(static each => each.Error is not null)?.Error is not { } error) break;
                if (tries == FillTries) throw error;
            }
        }
    }

    private static KvClientBase OverOrleans(Dictionary<string, string> gateways) =>
        new KvClient(new KvClientOptions { Orleans = new KvOrleansOptions { Gateways = gateways } });

    private sealed class Counter(KvHttpClient[] clients, string bucket) : IAsyncDisposable
    {
        public static (IAsyncDisposable, Func<int, Task<bool>>) Connect(ClientRow row, Uri[] urls)
        {
            var clients = Enumerable.Range(0, row.Rivals).Select(_ => new KvHttpClient(new KvClientOptions { Endpoints = urls }));
            var counter = new Counter([.. clients], row.Bucket);
            return (counter, counter.AppendAsync);
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var client in clients) await client.DisposeAsync();
        }

        private async Task<bool> AppendAsync(int caller)
        {
            try
            {
                await clients[caller % clients.Length].TransactAsync(async transaction =>
                {
                    var next = (await transaction.GetAsync(bucket, "counter") is { } last ? BitConverter.ToInt64(last.Bytes.Span) : 0) + 1;
                    transaction.Put(bucket, $"entry-{next}", Workload.Value);
                    transaction.Put(bucket, "counter", BitConverter.GetBytes(next));
                });
                return true;
            }
            catch (KvException)
            {
                // The table counts it.
                return false;
            }
        }
    }
}
