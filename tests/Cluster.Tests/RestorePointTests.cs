using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using OrleansKv.Cluster.Catalog;
using Xunit.Abstractions;

namespace OrleansKv.Cluster;

/// <summary>Backups and restore points of real processes, while clients move amounts among accounts over HTTP and Redis.</summary>
[Trait("Part", "slow")]
public sealed partial class RestorePointTests(ITestOutputHelper output) : IDisposable
{
    private const int Accounts = 200, Balance = 100, Rounds = 20, HealthyRounds = 5;
    private const string Bucket = "redis-0";

    private readonly DirectoryInfo _files = Directory.CreateTempSubdirectory("orleanskv-points-");
    private readonly ConcurrentQueue<(string Door, bool IsDone, TimeSpan Took)> _transfers = [];
    private readonly HttpClient _http = new();
    private readonly int _redisPort = TestPorts.Free(8);

    public void Dispose()
    {
        _http.Dispose();
        _files.Delete(recursive: true);
    }

    [Fact]
    public async Task Twenty_backups_and_twenty_points_under_transfers_kills_and_a_join_each_have_the_exact_sum()
    {
        var cluster = new ProcessCluster { Size = 3, Clustering = ["--redis", $"{_redisPort}"] };
        await cluster.InitializeAsync();
        try
        {
            var api = new Api(cluster.FrontDoor);
            await api.AwaitPutAsync($"buckets/{Bucket}", new { consistency = "linearizable" });
            await TransactAsync(api, static key => new { op = "put", bucket = Bucket, key, text = $"{Balance}" });
            var sources = await BackUpUnderLoadAsync(cluster);

            var states = new HashSet<string>();
            foreach (var (i, source) in sources.Index())
            {
                await KvAsync(["restore", .. source, "--bucket", Bucket, "--as", $"copy-{i}", "--url", $"{cluster.FrontDoor}"]);
                var balances = (await TransactAsync(api, key => new { op = "get", bucket = $"copy-{i}", key })).ConvertAll(static read =>
                    long.Parse(Encoding.ASCII.GetString(read.GetProperty("value").GetBytesFromBase64()), CultureInfo.InvariantCulture));
                Assert.True(balances.Sum() == Accounts * Balance, $"{string.Join(' ', source)} has {balances.Sum()}.");
                states.Add(string.Join(' ', balances));
            }

            output.WriteLine($"{sources.Count} restores have the sum, with {states.Count} different states.");
            Assert.InRange(states.Count, Rounds + 1, 2 * Rounds);
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    private static Task<string> KvAsync(string[] arguments) =>
        new ChildProgram(["dotnet", ProcessCluster.Program("Tool", "kv"), .. arguments]).SucceedAsync();

    private static async Task<List<JsonElement>> TransactAsync(Api api, Func<string, object> operation)
    {
        var results = new List<JsonElement>();
        foreach (var some in Enumerable.Range(0, Accounts).Select(account => operation($"{account}")).Chunk(100))
            results.AddRange(
                JsonElement.Parse(await api.PostAsync("transactions", new { operations = some })).GetProperty("results").EnumerateArray());
        return results;
    }

    [GeneratedRegex(@"Point \d+ of (\S+): (a full backup|an increment)")]
    private static partial Regex Added();

    /// <summary>Returns the arguments that restore each backup and each point.</summary>
    private async Task<List<string[]>> BackUpUnderLoadAsync(ProcessCluster cluster)
    {
        var (sources, repository) = (new List<string[]>(), Path.Combine(_files.FullName, "repository"));
        string[] doors = ["--url", $"{cluster.UrlOf(1)}", "--fallback-url", $"{cluster.UrlOf(2)}", "--fallback-url", $"{cluster.UrlOf(3)}"];
        using var stop = new CancellationTokenSource();
        var clients = Task.WhenAll(Enumerable.Range(0, 6).Select(client => Task.Run(() => TransferAsync(cluster, client, stop.Token))));
        try
        {
            await ProcessCluster.EventuallyAsync(
                "the nodes are warm", () => Task.FromResult(_transfers.Count(static each => each.IsDone) > 1_000));
            _transfers.Clear();
            var faults = Task.CompletedTask;
            for (var round = 0; round < Rounds; round++)
            {
                if (round == HealthyRounds)
                {
                    Assert.DoesNotContain(Report("healthy"), static each => !each.IsDone);
                    faults = MakeFaultsAsync(cluster);
                }

                var file = Path.Combine(_files.FullName, $"{round}.kvb");
                output.WriteLine((await KvAsync(["backup", file, .. doors])).Trim());
                var added = await KvAsync(["backup", repository, "--repository", .. doors]);
                output.WriteLine(added.Trim());
                Assert.Equal(round == 0 ? "a full backup" : "an increment", Added().Match(added).Groups[2].Value);
                sources.AddRange([[file], [repository, "--at", Added().Match(added).Groups[1].Value]]);
                // Each fault gets its share of the backups.
                if (round % HealthyRounds == 0 && round > HealthyRounds) faults = ContinueAsync(faults, round);
            }

            await faults;
            Report("faults");
            return sources;
        }
        finally
        {
            await stop.CancelAsync();
            await clients;
        }

        async Task ContinueAsync(Task earlier, int round)
        {
            await earlier;
            await (round == 2 * HealthyRounds ? cluster.DoAsync("add", "node-4") : MakeFaultsAsync(cluster));
        }
    }

    private async Task MakeFaultsAsync(ProcessCluster cluster)
    {
        foreach (var node in (int[])[1, 3])
        {
            await cluster.DoAsync("kill", $"node-{node}");
            output.WriteLine($"node-{node} is killed");
            var done = _transfers.Count(static each => each.IsDone);
            await ProcessCluster.EventuallyAsync(
                "transfers go on", () => Task.FromResult(_transfers.Count(static each => each.IsDone) > done + 100));
            await cluster.DoAsync("restart", $"node-{node}");
            await cluster.AwaitReadyAsync(node);
        }
    }

    private List<(string Door, bool IsDone, TimeSpan Took)> Report(string phase)
    {
        var transfers = _transfers.ToList();
        _transfers.Clear();
        foreach (var door in transfers.GroupBy(static each => each.Door))
        {
            output.WriteLine($"{phase}, {door.Key}: {door.Count(static each => each.IsDone)} of {door.Count()} transfers done, "
                + $"the longest in {door.Max(static each => each.Took).TotalMilliseconds:0} ms");
            Assert.Contains(door, static each => each.IsDone);
        }

        return transfers;
    }

    /// <summary>Each node has a client of each kind.</summary>
    private async Task TransferAsync(ProcessCluster cluster, int client, CancellationToken stop)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(40));
        for (var random = new Random(client); !stop.IsCancellationRequested; await pace.WaitForNextTickAsync(CancellationToken.None))
        {
            var (from, amount, watch) = (random.Next(Accounts), random.Next(1, 30), Stopwatch.StartNew());
            var (to, isRedis) = ((from + random.Next(1, Accounts)) % Accounts, client >= 3);
            bool isDone;
            try
            {
                isDone = await (
                    isRedis ? OverRedisAsync(client % 3, from, to, amount) : OverHttpAsync(cluster.UrlOf(client + 1), from, to, amount));
            }
            catch (Exception exception) when (exception is HttpRequestException or IOException or SocketException)
            {
                isDone = false;
            }

            _transfers.Enqueue((isRedis ? "Redis" : "HTTP", isDone, watch.Elapsed));
        }
    }

    private async Task<bool> OverHttpAsync(Uri node, int from, int to, int amount)
    {
        var operations = new[] { (Key: from, By: -amount), (Key: to, By: amount) }
            .Select(static each => new { op = "increment", bucket = Bucket, key = $"{each.Key}", by = each.By });
        using var answer = await _http.PostAsJsonAsync(new Uri(node, "/v1/transactions"), new { operations });
        return answer.IsSuccessStatusCode;
    }

    private async Task<bool> OverRedisAsync(int node, int from, int to, int amount)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync("127.0.0.1", _redisPort + node);
        var commands = $"MULTI\r\nDECRBY {from} {amount}\r\nINCRBY {to} {amount}\r\nEXEC\r\nQUIT\r\n";
        await socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(commands));
        using var replies = new StreamReader(socket.GetStream());
        return (await replies.ReadToEndAsync()).Contains("*2\r\n:", StringComparison.Ordinal);
    }
}
