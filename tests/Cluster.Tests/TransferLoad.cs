using System.Globalization;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;

namespace OrleansKv.Cluster;

/// <summary>Moves amounts among a few accounts at several nodes, and reads them together. Any error ends it.</summary>
internal sealed class TransferLoad : IAsyncDisposable
{
    private const int Accounts = 6;

    private readonly HttpClient _http = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly string _bucket, _prefix = Guid.NewGuid().ToString("N");
    private readonly long[] _expected = new long[Accounts];
    private readonly Uri[] _urls;
    private readonly Task _running;

    public TransferLoad(Uri[] urls, string bucket, string? accessKey)
    {
        (_urls, _bucket) = (urls, bucket);
        if (accessKey is not null) _http.DefaultRequestHeaders.Authorization = new("Bearer", accessKey);
        _running = Task.WhenAll(urls.Select((url, i) => RunAsync(url, new Random(i))));
    }

    /// <summary>Checks that each balance is the sum of the acknowledged transfers.</summary>
    public async Task StopAndCheckAsync()
    {
        await _stop.CancelAsync();
        await _running;
        Assert.Equal(_expected, await ReadAsync(_urls[0]));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        _http.Dispose();
    }

    private async Task RunAsync(Uri url, Random random)
    {
        while (!_stop.IsCancellationRequested)
        {
            var (from, to) = (random.Next(Accounts), random.Next(Accounts));
            await SendAsync(url, [IncrementOf(from, -1), IncrementOf(to, 1)]);
            Interlocked.Decrement(ref _expected[from]);
            Interlocked.Increment(ref _expected[to]);
            Assert.Equal(0, (await ReadAsync(url)).Sum());
        }

        object IncrementOf(int account, int by) => new { op = "increment", bucket = _bucket, key = _prefix + account, by };
    }

    private async Task<long[]> ReadAsync(Uri url)
    {
        object[] gets = [.. Enumerable.Range(0, Accounts).Select(i => new { op = "get", bucket = _bucket, key = _prefix + i })];
        return [.. (await SendAsync(url, gets)).EnumerateArray().Select(static result =>
            result.TryGetProperty("value", out var value) && value.ValueKind == JsonValueKind.String
                ? long.Parse(Encoding.ASCII.GetString(value.GetBytesFromBase64()), CultureInfo.InvariantCulture)
                : 0)];
    }

    private async Task<JsonElement> SendAsync(Uri url, object[] operations)
    {
        using var answer = await _http.PostAsJsonAsync(new Uri(url, "/v1/transactions"), new { operations });
        var body = await answer.Content.ReadAsStringAsync();
        Assert.True(answer.IsSuccessStatusCode, $"{url}: {body}");
        return JsonElement.Parse(body).GetProperty("results");
    }
}
