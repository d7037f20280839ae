using System.Net;
using System.Text.Json;

namespace OrleansKv.Silo.Up;

/// <summary>Puts and deletes keys of a node, and knows what each may hold afterwards.</summary>
internal sealed class KnownKeys(LoneNode node)
{
    public const string Bucket = "/v1/buckets/known";
    public const int Count = 2_048;
    private const int Connections = 32;

    /// <summary>For each key, the last acknowledged value and those of later writes without an answer. Null is no value.</summary>
    private readonly HashSet<string?>[] _possible = [.. Enumerable.Range(0, Count).Select(static _ => new HashSet<string?> { null })];
    private int _writes, _seeds;

    /// <summary>Changes random keys from many connections, until so many changes are acknowledged. A third are deletes.</summary>
    /// <param name="changes">How many.</param>
    /// <param name="fault">Comes then, while the load goes on.</param>
    public async Task ChangeAsync(int changes, Func<Task>? fault = null)
    {
        var (acknowledged, isOver) = (0, false);
        var load = Task.WhenAll(Enumerable.Range(0, Connections).Select(async connection =>
        {
            for (var random = new Random(Interlocked.Increment(ref _seeds)); !Volatile.Read(ref isOver);)
            {
                // A key has one writer, so that its writes have an order.
                var key = connection + (Connections * random.Next(Count / Connections));
                var status = await (random.Next(3) == 0 ? DeleteAsync(key) : PutAsync(key, random.Next(8_000)));
                // The node is gone. More deletes without an answer would excuse lost keys.
                if (status is null) return;
                if (status == HttpStatusCode.NoContent) Interlocked.Increment(ref acknowledged);
            }
        }));
        try
        {
            await node.UntilAsync($"{changes} changes are acknowledged", () => Task.FromResult(Volatile.Read(ref acknowledged) >= changes));
            if (fault is not null) await fault();
        }
        finally
        {
            Volatile.Write(ref isOver, true);
            await load;
        }
    }

    public Task<HttpStatusCode?> PutAsync(int key, int bytes) => WriteAsync(key, $"{Interlocked.Increment(ref _writes)}".PadRight(bytes));

    public Task<HttpStatusCode?> DeleteAsync(int key) => WriteAsync(key, null);

    /// <summary>Repeats the write of each key until it is acknowledged.</summary>
    public Task EachAsync(IEnumerable<int> keys, Func<int, Task<HttpStatusCode?>> write) =>
        AllAsync(keys, key => node.UntilAsync($"key {key} is written", async () => await write(key) == HttpStatusCode.NoContent));

    /// <summary>The node may refuse for a while, but its first answer must be right.</summary>
    public async Task AssertIntactAsync()
    {
        // First, since a read could make the node notice damage that a listing overlooks.
        var listed = await ListAsync();
        await AllAsync(Enumerable.Range(0, Count), key => node.UntilAsync($"key {key} is read", async () =>
        {
            using var answer = await node.Http.GetAsync(PathOf(key));
            var value = answer.StatusCode == HttpStatusCode.NotFound
                ? null : await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
            if (!_possible[key].Contains(value))
                Assert.Fail($"Key {key} has {Show(value)}, not {string.Join(" or ", _possible[key].Select(Show))}.\n{node.Log}");
            _possible[key] = [value];
            return true;
        }));
        var present = Enumerable.Range(0, Count).Where(key => !_possible[key].Contains(null));
        Assert.Equal(present.Select(NameOf), listed.Order(StringComparer.Ordinal));

        static string Show(string? value) => value is null ? "no value" : $"write {value.TrimEnd()}";
    }

    /// <summary>Long names give the index many blocks, and fill its buffers soon.</summary>
    private static string NameOf(int key) => $"{key:D4}-{new Random(key).GetHexString(500)}";

    private static string PathOf(int key) => $"{Bucket}/keys/{NameOf(key)}";

    private static Task AllAsync(IEnumerable<int> keys, Func<int, Task> work) =>
        Parallel.ForEachAsync(keys, new ParallelOptions { MaxDegreeOfParallelism = Connections }, (key, _) => new(work(key)));

    private async Task<List<string>> ListAsync()
    {
        var (listed, after) = (new List<string>(), "");
        await node.UntilAsync("the listing ends", async () =>
        {
            var page = JsonElement.Parse(await node.Http.GetStringAsync($"{Bucket}/keys?limit=500{after}"));
            listed.AddRange(page.GetProperty("keys").EnumerateArray().Select(static key => key.GetString()!));
            if (page.GetProperty("next").GetString() is not { } next) return true;
            after = $"&after={Uri.EscapeDataString(next)}";
            return false;
        });
        return listed;
    }

    /// <summary>Null if there is no answer.</summary>
    private async Task<HttpStatusCode?> WriteAsync(int key, string? value)
    {
        using var request = new HttpRequestMessage(value is null ? HttpMethod.Delete : HttpMethod.Put, PathOf(key));
        if (value is not null) request.Content = new StringContent(value);
        try
        {
            using var answer = await node.Http.SendAsync(request);
            if (answer.StatusCode == HttpStatusCode.NoContent) _possible[key].Clear();
            _possible[key].Add(value);
            return answer.StatusCode;
        }
        catch (HttpRequestException)
        {
            _possible[key].Add(value);
            return null;
        }
    }
}
