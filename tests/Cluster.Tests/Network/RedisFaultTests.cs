using System.Collections.Concurrent;
using System.Globalization;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Network;

public sealed class RedisFaultTests(ITestOutputHelper output) : NetworkTest(output)
{
    private const int Clients = 50, Counters = 5, Locks = 5;

    private readonly ConcurrentQueue<(string Key, string Reply)> _increments = new();
    private readonly ConcurrentQueue<(string Key, string Value, string Reply)> _claims = new();
    private readonly long[] _lastNumbers = new long[Counters];
    private readonly int[] _holders = new int[Locks];
    private readonly LargeLog _log = new();
    private int _numbers, _holdings, _names, _refusals;
    private volatile bool _isOver;

    [NetworkFact]
    [Trait("Part", "slow")]
    public Task Fifty_clients_get_no_number_twice_share_no_lock_and_lose_nothing_when_nodes_are_killed_and_cut_off() =>
        RunAsync("aaa", rounds: 1);

    [NetworkFact]
    [Trait("Part", "slow")]
    public Task Fifty_clients_lose_nothing_when_each_of_five_nodes_is_killed_and_cut_off() => RunAsync("aaaaa", rounds: 5);

    private async Task RunAsync(string zones, int rounds)
    {
        Settings = [$"--Kv:Redis:Port={RedisCaller.Port}", "--Kv:Redis:Address=127.0.0.1"];
        await StartNodesAsync(zones);
        using (var first = new RedisCaller(Nodes, 0)) await LargeLog.FillAsync(first);
        var clients = Enumerable.Range(0, Clients).Select(number => Task.Run(() => WorkAsync(number))).ToArray();
        try
        {
            await ProgressAsync("the start");
            for (var round = 0; round < rounds; round++)
            {
                var (killed, cut) = (Nodes[round], Nodes[(round + 1) % Nodes.Length]);
                killed.Kill();
                await ProgressAsync($"{killed.Name} was killed");
                killed.Start();
                await AwaitServingAsync(killed);
                Router.Cut([cut], [.. Nodes.Except([cut])]);
                await ProgressAsync($"{cut.Name} was cut off", refusals: 10);
                Router.Heal();
                // Two nodes now choose different proposers, and both reach a majority.
                Router.Cut([cut], [killed]);
                await ProgressAsync("one link was cut");
                Router.Heal();
            }
            foreach (var node in Nodes) node.Kill();
        }
        finally
        {
            _isOver = true;
            await Task.WhenAll(clients);
        }
        foreach (var node in Nodes) node.Start();
        await CheckAsync();

        async Task ProgressAsync(string fault, int refusals = 0)
        {
            var (numbers, holdings, refused, pushes) = (_numbers + 3_000, _holdings + 50, _refusals + refusals, _log.Count + 300);
            await ProcessCluster.EventuallyAsync($"clients get numbers and locks after {fault}", async () =>
            {
                await Task.WhenAll(clients.Where(static client => client.IsFaulted));
                return _numbers >= numbers && _holdings >= holdings && _refusals >= refused && _log.Count >= pushes;
            });
            Say($"{_numbers} numbers and {_holdings} locks after {fault}.");
        }
    }

    private async Task WorkAsync(int number)
    {
        using var redis = new RedisCaller(Nodes, number);
        for (var turn = 0; !_isOver; turn++)
        {
            // This brings writes back to a node that has failed.
            if (turn % 30 == number % 30) redis.Dispose();
            var (name, token, which) = ($"name{Interlocked.Increment(ref _names) / 10}", $"{number}-{turn}", number % Locks);
            var claim = await redis.CallAsync($"SET {name} {token} NX");
            _claims.Enqueue((name, token, claim));
            if (claim.StartsWith("-UNAVAILABLE", StringComparison.Ordinal)) Interlocked.Increment(ref _refusals);

            if (number % 5 == turn % 5) await _log.WorkAsync(redis, token);

            var holds = await redis.CallAsync($"SET lock{which} {token} NX") == "+OK";
            if (holds) Assert.True(Interlocked.Increment(ref _holders[which]) == 1, $"lock{which} has two holders.");
            await IncrementAsync(redis, (number + turn) % Counters);
            if (holds) _ = (Interlocked.Decrement(ref _holders[which]), Interlocked.Increment(ref _holdings));

            // An earlier attempt with an unknown outcome may have taken the lock too.
            if (await redis.CallAsync($"WATCH lock{which}") != "+OK") continue;
            var isOwn = (await redis.CallAsync($"GET lock{which}")).StartsWith($"{number}-", StringComparison.Ordinal);
            await redis.CallAsync(isOwn ? ["MULTI", $"DEL lock{which}", "EXEC"] : ["UNWATCH"]);
        }
    }

    private async Task IncrementAsync(RedisCaller redis, int counter)
    {
        var before = Volatile.Read(ref _lastNumbers[counter]);
        var reply = await redis.CallAsync($"INCR counter{counter}");
        _increments.Enqueue(($"counter{counter}", reply));
        if (reply[0] != ':') return;
        Assert.True(NumberOf(reply) > before, $"counter{counter} gave {reply} after {before} was acknowledged.");
        Volatile.Write(ref _lastNumbers[counter], NumberOf(reply));
        Interlocked.Increment(ref _numbers);
    }

    private async Task CheckAsync()
    {
        using var redis = new RedisCaller(Nodes, 0);
        await _log.CheckAsync(redis);
        foreach (var errors in _increments.Where(static each => each.Reply[0] == '-').CountBy(static each => each.Reply))
            Say($"{errors.Value} times {errors.Key}");
        foreach (var replies in _increments.GroupBy(static each => each.Key, static each => each.Reply))
        {
            var numbers = replies.Where(static reply => reply[0] == ':').Select(NumberOf).ToList();
            Assert.Distinct(numbers);
            Assert.InRange(NumberOf(await ReadAsync(replies.Key)), numbers.Max(), numbers.Count + replies.Count(RedisCaller.IsUnknown));
        }
        foreach (var claims in _claims.GroupBy(static claim => claim.Key))
        {
            var stored = await ReadAsync(claims.Key);
            Assert.All(claims.Where(static claim => claim.Reply == "+OK"), winner => Assert.Equal(winner.Value, stored));
            if (stored == RedisCaller.Nil) Assert.DoesNotContain(claims, static claim => claim.Reply == RedisCaller.Nil);
            else Assert.Contains(claims, claim => claim.Value == stored && (claim.Reply == "+OK" || RedisCaller.IsUnknown(claim.Reply)));
        }

        async Task<string> ReadAsync(string key)
        {
            var reply = "";
            await ProcessCluster.EventuallyAsync($"{key} is read", async () => (reply = await redis.CallAsync($"GET {key}"))[0] != '-');
            return reply;
        }
    }

    private static long NumberOf(string reply) => long.Parse(reply.TrimStart(':'), CultureInfo.InvariantCulture);
}
