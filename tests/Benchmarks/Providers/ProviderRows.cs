using System.Net.Http.Json;
using System.Text.Json.Nodes;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Providers;

/// <summary>Each provider has a silo in a process of its own, which also sends the events.</summary>
internal sealed class ProviderRows(KvNodes kv, DirectoryInfo data, int seconds, CancellationToken token)
{
    private const int Rounds = 3, JournalEvents = 1_000_000;
    private const string Ours = "OrleansKv", Theirs = "ADO.NET", Full = "64 senders", Wide = "1,000 senders", Light = "200 events a second";

    /// <summary>Longer than the 30 seconds for which a reader waits at the store.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(35);
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };

    public async Task<bool> RunStreamsAsync(string? postgres, int warmUp)
    {
        await using var ours = await StartAsync("ours");
        await PostAsync(ours, $"measure?senders=64&seconds={warmUp}&pauseMs=0");
        var runs = new List<(string Row, string Provider, JsonNode Report)>();
        await using (var theirs = postgres is null ? null : await StartAsync("theirs", "--postgres", postgres))
        {
            if (theirs is not null) await PostAsync(theirs, $"measure?senders=64&seconds={warmUp}&pauseMs=0");
            for (var round = 0; round < Rounds; round++)
            {
                await MeasureAsync(Ours, ours);
                if (theirs is not null) await MeasureAsync(Theirs, theirs);
            }
        }

        Console.WriteLine($"streams: 1,000 streams of events with 100 bytes; medians of {Rounds} interleaved rounds\n");
        Console.WriteLine("| load | provider | events/s | p50 ms | p99 ms |\n|---|---|---:|---:|---:|");
        foreach (var (row, name) in runs.Select(static run => (run.Row, run.Provider)).Distinct().OrderBy(static each => each.Row))
        {
            Console.WriteLine(
                $"| {row} | {name} | {Median(row, name, "rate"):N0} | {Median(row, name, "p50"):N1} | {Median(row, name, "p99"):N1} |");
        }

        Console.WriteLine();
        var isMet = postgres is null || (Target.Judge("events a second of 64 senders, to ADO.NET's", Ratio(Full, "rate"), 2, isLeast: true)
            & Target.Judge("events a second of 1,000 senders, to ADO.NET's", Ratio(Wide, "rate"), 2, isLeast: true)
            & Target.Judge("p50 under full load, to ADO.NET's", Ratio(Full, "p50"), 1, isLeast: false)
            & Target.Judge("p50 under light load, to ADO.NET's", Ratio(Light, "p50"), 1, isLeast: false));
        return isMet & await JudgeIdleAsync(ours);

        async Task MeasureAsync(string provider, Silo silo)
        {
            runs.Add((Full, provider, await PostAsync(silo, $"measure?senders=64&seconds={seconds}&pauseMs=0")));
            runs.Add((Wide, provider, await PostAsync(silo, $"measure?senders=1000&seconds={seconds}&pauseMs=0")));
            runs.Add((Light, provider, await PostAsync(silo, $"measure?senders=20&seconds={seconds}&pauseMs=100")));
        }

        double Median(string row, string provider, string figure) =>
            MedianOf(runs.Where(run => (run.Row, run.Provider) == (row, provider)).Select(static run => run.Report), figure);

        double Ratio(string row, string figure) => Median(row, Ours, figure) / Median(row, Theirs, figure);
    }

    public async Task<bool> RunJournalAsync()
    {
        await using var silo = await StartAsync("journal", "--streams", "false");
        var runs = new List<JsonNode>();
        for (var round = 0; round <= Rounds; round++)
            runs.Add(await PostAsync(silo, $"journal?events={JournalEvents}&seconds={seconds}"));
        var (young, old, activation) = (MedianOf(runs[1..], "new"), MedianOf(runs[1..], "old"), MedianOf(runs[1..], "activation"));
        Console.WriteLine($"\njournal: {young:N0} confirmed events a second in a new grain, {old:N0} in one with {JournalEvents:N0}\n");
        return Target.Judge("the old grain's rate, to the new one's", old / young, 1, isLeast: true)
            & Target.Judge("ms to activate the old grain", activation, 1_000, isLeast: false);
    }

    private static double MedianOf(IEnumerable<JsonNode> reports, string figure) =>
        reports.Select(report => (double)report[figure]!).Order().ElementAt(Rounds / 2);

    /// <summary>The silo with its provider and the nodes with its readers, beside the same nodes and a silo without one.</summary>
    private async Task<bool> JudgeIdleAsync(Silo silo)
    {
        var with = await MeasureIdleAsync(silo);
        silo.Process.Kill();
        await using var plain = await StartAsync("plain", "--streams", "false");
        var without = await MeasureIdleAsync(plain);
        Console.WriteLine($"idle, in % of a core: the silo {with.Silo:0.0} and the nodes {with.Nodes:0.0}; "
            + $"without the provider {without.Silo:0.0} and {without.Nodes:0.0}");
        return Target.Judge("% of a core for an idle provider", with.Silo + with.Nodes - without.Silo - without.Nodes, 2, isLeast: false);
    }

    private async Task<(double Silo, double Nodes)> MeasureIdleAsync(Silo silo)
    {
        // Until the last checkpoints are stored, and the compiler has nothing left.
        await Task.Delay(IdleTime / 3, token);
        var before = Times();
        await Task.Delay(IdleTime, token);
        var after = Times();
        return (100 * (after.Silo - before.Silo) / IdleTime, 100 * (after.Nodes - before.Nodes) / IdleTime);

        (TimeSpan Silo, TimeSpan Nodes) Times() =>
            (silo.Process.ProcessorTime, new(kv.Servers.Sum(static node => node.ProcessorTime.Ticks)));
    }

    private async Task<JsonNode> PostAsync(Silo silo, string path)
    {
        using var answer = await Http.PostAsync($"{silo.Url}/{path}", null, token);
        return (await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>(token))!;
    }

    private async Task<Silo> StartAsync(string name, params string[] more)
    {
        var own = new DirectoryInfo(AppContext.BaseDirectory);
        var program = Path.Combine(own.Parent!.Parent!.FullName, "OrleansHost", own.Name, "OrleansKv.OrleansHost.dll");
        var (ports, path) = (ServerProcess.FreePorts(3), Path.Combine(data.FullName, name));
        var silo = new Silo($"http://127.0.0.1:{ports[0]}", ServerProcess.Start(
            $"{path}.log",
            [
                "dotnet", program, "--port", $"{ports[0]}", "--silo-port", $"{ports[1]}", "--gateway-port", $"{ports[2]}",
                "--service", name, "--ledger", $"{path}.ledger", "--kv", string.Join(',', kv.Urls), .. more,
            ]));
        await silo.Process.AwaitAsync(() => Peer.AnswersAsync($"{silo.Url}/silos", token), token);
        return silo;
    }

    private sealed record Silo(string Url, ServerProcess Process) : IAsyncDisposable
    {
        public ValueTask DisposeAsync() => Process.DisposeAsync();
    }
}
