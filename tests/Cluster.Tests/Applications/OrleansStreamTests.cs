using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Applications;

/// <summary>Silos, an Orleans client and three nodes, each a process, with the default settings.</summary>
[Trait("Part", "slow")]
public sealed class OrleansStreamTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Streams = 1_000, EventsEach = 1_000;

    private readonly ProcessCluster _store = new() { Size = 3 };
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromMinutes(15) };
    private readonly List<Process> _programs = [];
    private readonly ConcurrentQueue<string?> _log = [];

    private string LedgerFile => Path.Combine(_store.Data, "ledger");

    public Task InitializeAsync() => _store.InitializeAsync();

    public async Task DisposeAsync()
    {
        foreach (var program in _programs)
        {
            program.Kill();
            program.Dispose();
        }

        var lines = _log.OfType<string>().GroupBy(static line => line.Split(' ').Take(2).LastOrDefault());
        output.WriteLine(string.Join('\n', lines.Select(static same => $"{same.Count()} like {string.Concat(same.First().Take(400))}")));
        _http.Dispose();
        await _store.DisposeAsync();
    }

    [Fact]
    public async Task A_million_events_arrive_in_order_while_a_silo_and_a_node_are_killed_and_a_silo_joins()
    {
        await Task.WhenAll(StartAsync(), StartAsync());
        var (client, clock) = (await StartAsync("--client", "true"), Stopwatch.StartNew());
        var sending = _http.PostAsync($"{client}/send?events={EventsEach}", null);
        await AwaitEventsAsync(100_000);

        _programs[0].Kill();
        await _store.DoAsync("kill", "node-1");
        Assert.InRange(ReadLedger().InOrder, 0, Streams * EventsEach / 2);
        await StartAsync();

        await AwaitEventsAsync(Streams * EventsEach);
        using var sent = (await sending).EnsureSuccessStatusCode();
        var (inOrder, again, early) = ReadLedger();
        output.WriteLine($"{inOrder:N0} events arrived in {clock.Elapsed.TotalSeconds:F0} s, and {again:N0} came again.");
        Assert.Equal((Streams * EventsEach, 0), (inOrder, early));
    }

    /// <summary>It may take long, but must not stand still.</summary>
    private async Task AwaitEventsAsync(long count)
    {
        while (ReadLedger().InOrder is var before && before < count)
        {
            await ProcessCluster.EventuallyAsync($"more than {before} events arrive", () => Task.FromResult(ReadLedger().InOrder > before));
            Assert.Equal(0, ReadLedger().Early);
        }
    }

    private (long InOrder, long Again, long Early) ReadLedger()
    {
        var counts = new long[3 * Streams];
        using (var file = File.OpenHandle(LedgerFile, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite))
            RandomAccess.Read(file, MemoryMarshal.AsBytes(counts.AsSpan()), 0);
        var streams = counts.Chunk(3).ToList();
        return (streams.Sum(static each => each[0]), streams.Sum(static each => each[1]), streams.Sum(static each => each[2]));
    }

    /// <summary>Returns its address once it is part of a cluster of two silos or more.</summary>
    private async Task<string> StartAsync(params string[] more)
    {
        var port = TestPorts.Free(3);
        var program = new ChildProgram(
        [
            "dotnet", ProcessCluster.Program("OrleansHost", "OrleansKv.OrleansHost"), "--port", $"{port}", "--ledger", LedgerFile,
            "--kv", string.Join(',', Enumerable.Range(1, 3).Select(_store.UrlOf)), .. more,
        ]).Start(pipeError: false);
        _programs.Add(program);
        program.OutputDataReceived += (_, line) => _log.Enqueue(line.Data);
        program.BeginOutputReadLine();
        var url = $"http://127.0.0.1:{port}";
        await ProcessCluster.EventuallyAsync("the program has joined", async () =>
            await new ChildProgram("curl", "-sf", "-m", "5", $"{url}/silos").RunAsync() is (0, "2" or "3", _));
        return url;
    }
}
