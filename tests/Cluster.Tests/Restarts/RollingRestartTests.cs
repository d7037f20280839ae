using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using OrleansKv.Client;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Restarts;

/// <summary>Each node gets SIGTERM as soon as the one before it is ready. Clients count at all nodes, also at one that stops.</summary>
public sealed partial class RollingRestartTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int SwappedKeys = 9, IncrementedKeys = 4;

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("orleanskv-restarts-");
    private readonly ConcurrentDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<string> _errors = [];
    private ServedNode[] _nodes = [];
    private ServedNode _door = null!;
    private volatile bool _isOver;
    private long _lastToken;
    private int _holders;

    public async Task InitializeAsync()
    {
        var port = TestPorts.Free(ServedNode.Ports);
        _nodes = [.. Enumerable.Range(0, ServedNode.Count).Select(index => new ServedNode(index, port, _data.FullName))];
        _door = new ServedNode(ServedNode.Count, port, _data.FullName);
        await Task.WhenAll(_nodes.Select(static node => node.StartAsync()));
        await _door.StartAsync();
        foreach (var bucket in (string[])["locks", "redis-0"])
        {
            await ProcessCluster.EventuallyAsync($"{bucket} is made", async () =>
            {
                using var answer = await _nodes[0].Http.PutAsJsonAsync($"/v1/buckets/{bucket}", new { consistency = "linearizable" });
                return answer.IsSuccessStatusCode;
            });
        }
    }

    public async Task DisposeAsync()
    {
        _isOver = true;
        foreach (var node in _nodes.Append(_door)) await node.DisposeAsync();
        _data.Delete(recursive: true);
    }

    [GeneratedRegex(@"^.*\b(warn|fail|crit): .*\n.*", RegexOptions.Multiline)]
    private static partial Regex Warning();

    [Fact]
    [Trait("Part", "slow")]
    [Trait("Part", "real")]
    public async Task A_rolling_restart_makes_no_sibling_no_error_and_no_warning_and_every_count_is_exact()
    {
        await using var client = new KvHttpClient(new() { Endpoints = [.. _nodes.Select(static node => node.Http.BaseAddress!)] });
        var clients = _nodes.SelectMany(node => (Task[])
        [
            .. Enumerable.Range(0, SwappedKeys).Select(key => RepeatAsync(node, () => SwapAsync(node, $"swapped/keys/{key}"))),
            .. Enumerable.Range(0, IncrementedKeys).Select(key => RepeatAsync(node, () => IncrementAsync(node, key))),
            RepeatAsync(_door, () => SwapAsync(_door, $"swapped/keys/{Random.Shared.Next(SwappedKeys)}")),
            TakeLocksAsync(client),
        ]).ToList();
        await AwaitProgressAsync();
        foreach (var node in _nodes.TakeWhile(_ => _errors.IsEmpty))
        {
            await node.StopAsync();
            // The first stays away until gossip has it down.
            await ProcessCluster.EventuallyAsync("a node is down", () =>
                Task.FromResult(_nodes[1].Log.Any(static line => line.Contains("node-1 is down", StringComparison.Ordinal))));
            await node.StartAsync();
        }
        await AwaitProgressAsync();
        _isOver = true;
        await Task.WhenAll(clients);

        foreach (var (path, count) in _counts)
            if ((await ReadAsync(_nodes[0], path)).Number is var found && found != count) _errors.Enqueue($"{path}: {found}, not {count}");
        var log = string.Join('\n', _nodes.SelectMany(static node => node.Log));
        output.WriteLine($"{_counts.Values.Sum()} updates\n{log}\n{string.Join('\n', _door.Log)}");
        var errors = string.Join('\n', _errors.Distinct().Take(20));
        // CI keeps only the end of the output.
        output.WriteLine(errors);
        Assert.True(_errors.IsEmpty, errors);
        Assert.False(Warning().IsMatch(log), string.Join('\n', Warning().Matches(log)));
    }

    private Task AwaitProgressAsync()
    {
        var (before, token) = (_counts.ToDictionary(), Interlocked.Read(ref _lastToken));
        return ProcessCluster.EventuallyAsync("all clients make progress", () => Task.FromResult(!_errors.IsEmpty
            || (_counts.Count(each => each.Value > before.GetValueOrDefault(each.Key) + 10) == SwappedKeys + IncrementedKeys
                && Interlocked.Read(ref _lastToken) > token)));
    }

    /// <summary>A node that stops may close a connection. The counts show that it has then not done the request.</summary>
    private async Task RepeatAsync(ServedNode node, Func<Task> work)
    {
        while (!_isOver)
        {
            var phase = node.Phase;
            try
            {
                await work();
            }
            catch (Exception exception) when (exception is HttpRequestException or IOException or SocketException)
            {
                if (int.IsOddInteger(phase) && phase == node.Phase) _errors.Enqueue($"{node.Name}: {exception.Message}");
                await ProcessCluster.EventuallyAsync("it is back", () => Task.FromResult(_isOver || int.IsOddInteger(node.Phase)));
            }
        }
    }

    private async Task<(long Number, string? Tag)> ReadAsync(ServedNode node, string path)
    {
        using var answer = await node.Http.GetAsync($"/v1/buckets/{path}");
        var text = await answer.Content.ReadAsStringAsync();
        if (answer.IsSuccessStatusCode) return (long.Parse(text, CultureInfo.InvariantCulture), answer.Headers.ETag!.Tag);
        if (answer.StatusCode != HttpStatusCode.NotFound) _errors.Enqueue($"{node.Name}: GET {path}: {answer.StatusCode} {text}");
        return default;
    }

    private async Task SwapAsync(ServedNode node, string path)
    {
        var (number, tag) = await ReadAsync(node, path);
        using var request = new HttpRequestMessage(HttpMethod.Put, $"/v1/buckets/{path}") { Content = new StringContent($"{number + 1}") };
        request.Headers.Add(tag is null ? "If-None-Match" : "If-Match", tag ?? "*");
        using var answer = await node.Http.SendAsync(request);
        if (answer.IsSuccessStatusCode) Count(path);
        else if (answer.StatusCode != HttpStatusCode.PreconditionFailed)
            _errors.Enqueue($"{node.Name}: PUT {path}: {await answer.Content.ReadAsStringAsync()}");
    }

    private async Task IncrementAsync(ServedNode node, int key)
    {
        using var connection = new TcpClient(AddressFamily.InterNetwork);
        await connection.ConnectAsync(IPAddress.Loopback, node.RedisPort);
        using var reader = new StreamReader(connection.GetStream());
        await using var writer = new StreamWriter(connection.GetStream()) { AutoFlush = true };
        while (!_isOver)
        {
            await writer.WriteAsync($"INCR {key}\r\n");
            var reply = await reader.ReadLineAsync() ?? throw new EndOfStreamException();
            if (reply.StartsWith(':')) Count($"redis-0/keys/{key}");
            else _errors.Enqueue($"{node.Name}: INCR {key}: {reply}");
        }
    }

    private async Task TakeLocksAsync(IKvClient client)
    {
        while (!_isOver)
        {
            await using var held = await client.LockAsync("locks", "one", null, CancellationToken.None);
            Assert.Equal(1, Interlocked.Increment(ref _holders));
            Assert.True(Interlocked.Exchange(ref _lastToken, held.FencingToken) < held.FencingToken);
            Assert.True((await client.GetAsync("locks", "one")).IsFound && held.IsHeld);
            Interlocked.Decrement(ref _holders);
        }
    }

    private void Count(string path) => _counts.AddOrUpdate(path, 1, static (_, count) => count + 1);
}
