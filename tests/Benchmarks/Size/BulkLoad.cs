using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace OrleansKv.Benchmarks.Size;

/// <summary>Writes keys through the bulk API at full speed.</summary>
internal sealed class BulkLoad(SizedNode[] nodes, int valueBytes, CancellationToken token)
{
    public const string Bucket = "size";
    private const int KeysAtOnce = 1_000, Connections = 6;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly string _value = Convert.ToBase64String(new byte[valueBytes]);
    private int _written, _retries;

    public string Query { get; init; } = "w=all";

    /// <summary>Further JSON members of each put, each after a comma.</summary>
    public string Members { get; init; } = "";

    public int Written => Volatile.Read(ref _written);

    public string Retries => _retries == 0 ? "" : $", {_retries} requests sent again";

    /// <summary>20 characters. The names are scattered, because ascending ones would spare the index most of its merging.</summary>
    public static string KeyOf(int number) => $"user-{unchecked((ulong)number * 0x9E3779B97F4A7C15) & ((1UL << 60) - 1):x15}";

    /// <exception cref="InvalidOperationException">A request has failed for too long.</exception>
    public Task RunAsync(IEnumerable<int> keys, CancellationToken until = default) => Parallel.ForEachAsync(
        keys.Chunk(KeysAtOnce).TakeWhile(_ => !until.IsCancellationRequested).Index(),
        new ParallelOptions { MaxDegreeOfParallelism = Connections, CancellationToken = token },
        (batch, _) => SendAsync(nodes[batch.Index % nodes.Length], batch.Item));

    private async ValueTask SendAsync(SizedNode node, int[] keys)
    {
        var puts = new StringBuilder("""{"puts":[""");
        foreach (var key in keys)
            puts.Append(CultureInfo.InvariantCulture, $$"""{"key":"{{KeyOf(key)}}","value":"{{_value}}"{{Members}}},""");
        var body = puts.Remove(puts.Length - 1, 1).Append("]}").ToString();
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(TimeSpan.FromMilliseconds(100), token))
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"/v1/buckets/{Bucket}/keys?{Query}");
            request.Headers.Add("Prefer", "return=minimal");
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
            using var answer = await node.Http.SendAsync(request, token);
            var results = await answer.Content.ReadAsStringAsync(token);
            if (results.AsSpan().Count("\"status\":204") == keys.Length) break;
            Interlocked.Increment(ref _retries);
            if (clock.Elapsed < Patience) continue;
            var failures = results.Replace("""{"status":204},""", "", StringComparison.Ordinal);
            throw new InvalidOperationException($"A bulk write fails: {failures[..Math.Min(failures.Length, 500)]}");
        }

        Interlocked.Add(ref _written, keys.Length);
    }
}
