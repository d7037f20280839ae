using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Silo.Up;

/// <summary>The process is ended in the middle of writes, as by a power switch, again and again on the same directory.</summary>
public sealed partial class KillTests(PostgresServer postgres) : IClassFixture<PostgresServer>, IDisposable
{
    private const int Connections = 64;
    private const int AcknowledgedPerRound = 500;

    private readonly DataDirectory _data = new();
    private readonly ConcurrentDictionary<string, string> _acknowledged = new();

    public void Dispose() => _data.Dispose();

    [Fact]
    [Trait("Part", "slow")]
    public Task Every_acknowledged_put_reads_back_after_a_kill_of_nodes_with_log_stores() =>
        KillAgainAndAgainAsync(() => Start("--data", _data.Info.FullName));

    [Fact]
    [Trait("Part", "slow"), Trait("Part", "real")]
    public Task Three_kills_of_a_single_node_under_puts_and_deletes_change_no_read_and_no_listing() => KillLoneNodeAsync(kills: 3);

    [Fact]
    [Trait("Part", "slow")]
    public async Task Fifty_kills_of_a_single_node_under_puts_deletes_and_compaction_change_no_read_and_no_listing()
    {
        await KillLoneNodeAsync(kills: 50);
        Assert.Empty(_data.Info.GetFiles("0000000001.log"));
    }

    private async Task KillLoneNodeAsync(int kills)
    {
        await using var node = new LoneNode(_data.Info.FullName);
        var (keys, random) = (new KnownKeys(node), new Random(1));
        await node.CreateAsync();
        for (var kill = 0; kill < kills; kill++)
        {
            await keys.ChangeAsync(random.Next(100, 4_000), node.KillAsync);
            await node.StartAsync();
            await keys.AssertIntactAsync();
            // A kill must cost a replay, and no rebuild.
            Assert.DoesNotContain("The index cannot be used", node.Log);
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public Task Every_acknowledged_put_reads_back_after_a_kill_of_nodes_with_postgres_stores() =>
        KillAgainAndAgainAsync(() => Start("--store", "postgres"));

    [Fact]
    public async Task Without_a_connection_string_the_postgres_store_says_so_and_stops()
    {
        Environment.SetEnvironmentVariable(StoreSettings.ConnectionVariable, null);
        var error = new StringWriter();
        Assert.Equal(1, await KvCommandLine.RunAsync(["up", "--nodes", "1", "--port", "0", "--store", "postgres"], TextWriter.Null, error));
        Assert.Contains(StoreSettings.ConnectionVariable, error.ToString());
    }

    [Fact]
    public async Task A_wrong_password_is_not_in_the_message()
    {
        var settings = new StoreSettings(StoreKind.Postgres) { ConnectionString = "Host=127.0.0.1;Port=1;Username=kv;Password=hidden;Timeout=1" };
        var exception = await Assert.ThrowsAnyAsync<Exception>(() => UpApplication.StartAsync(new UpSettings(1, 0, settings), CancellationToken.None));
        Assert.DoesNotContain("hidden", exception.ToString());
    }

    private Task KillAgainAndAgainAsync(Func<Process> start, int kills = 2) =>
        KillAgainAndAgainAsync(start, kills, AssertAllAreThereAsync, WriteUntilKilledAsync);

    private static async Task KillAgainAndAgainAsync(
        Func<Process> start, int kills, Func<Uri, Task> check, Func<Process, Uri, int, Task> writeUntilKilled)
    {
        for (var round = 0; round <= kills; round++)
        {
            using var process = start();
            try
            {
                var url = await UrlAsync(process);
                await check(url);
                if (round < kills) await writeUntilKilled(process, url, round);
            }
            finally
            {
                process.Kill();
                await process.WaitForExitAsync();
            }
        }
    }

    private Process Start(params string[] store)
    {
        var program = new ChildProgram(["dotnet", typeof(KvCommandLine).Assembly.Location, "up", "--nodes", "3", "--port", "0", .. store]);
        program.Environment[StoreSettings.ConnectionVariable] = postgres.ConnectionString;
        return program.Start(pipeError: false);
    }

    private static async Task<Uri> UrlAsync(Process process)
    {
        using var patience = new CancellationTokenSource(Eventually.Patience);
        while (await process.StandardOutput.ReadLineAsync(patience.Token) is { } line)
        {
            var start = line.IndexOf("http://", StringComparison.Ordinal);
            if (start >= 0) return new Uri(new Uri(line[start..].Split(' ')[0]), "/");
        }

        throw new InvalidOperationException("The program ended before it served.");
    }

    private async Task WriteUntilKilledAsync(Process process, Uri url, int round)
    {
        using var handler = new SocketsHttpHandler { MaxConnectionsPerServer = Connections };
        using var http = new HttpClient(handler) { BaseAddress = url };
        var enough = _acknowledged.Count + AcknowledgedPerRound;
        var writers = Enumerable.Range(0, Connections).Select(writer => WriteAsync(http, $"r{round}-c{writer}", enough, process)).ToArray();
        await Task.WhenAll(writers);
        Assert.True(_acknowledged.Count >= enough);
    }

    private async Task WriteAsync(HttpClient http, string name, int enough, Process process)
    {
        for (var i = 0; ; i++)
        {
            var (key, value) = ($"{name}-{i}", $"{name} {i} {new string('x', i % 700)}");
            try
            {
                using var content = new StringContent(value);
                using var response = await http.PutAsync($"/v1/buckets/killed/keys/{key}", content);
                if (response.StatusCode == HttpStatusCode.NoContent) _acknowledged[key] = value;
            }
            catch (HttpRequestException)
            {
                // The process is gone; whether this write is there does not matter.
                return;
            }

            if (_acknowledged.Count >= enough) process.Kill();
        }
    }

    private async Task AssertAllAreThereAsync(Uri url)
    {
        using var http = new HttpClient { BaseAddress = url };
        await Parallel.ForEachAsync(_acknowledged, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (written, cancellation) =>
        {
            using var response = await GetAsync(http, $"/v1/buckets/killed/keys/{written.Key}", cancellation);
            var text = await response.Content.ReadAsStringAsync(cancellation);
            Assert.True(response.StatusCode == HttpStatusCode.OK, $"{written.Key}: {response.StatusCode} {text}");
            Assert.Equal(written.Value, text);
        });
    }

    /// <summary>Reads again, a few times, what was refused with 503: on a busy machine replicas may be late right after the start.</summary>
    private static async Task<HttpResponseMessage> GetAsync(HttpClient http, string path, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            var response = await http.GetAsync(path, cancellation);
            if (response.StatusCode != HttpStatusCode.ServiceUnavailable || attempt == 5) return response;
            response.Dispose();
        }
    }
}
