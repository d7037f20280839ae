using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Plans;
using OrleansKv.Traffic;
using Spectre.Console;
using static System.FormattableString;

namespace OrleansKv.Commands.Data.Status;

/// <summary><c>kv top</c>: who loads the cluster, and the latest slow requests.</summary>
internal static class TopCommand
{
    public static Command Create(DataConsole console)
    {
        var json = DataCommand.Json();
        var watch = Watching.Option();
        var limit = Symbols.Number("--limit", "How many rows each list has.", TrafficEndpoints.TopRows, 1, TrafficEndpoints.MaxRows);
        const string summary = "Shows who loads the cluster, and the latest slow requests.";
        return DataCommand.Create("top", summary, [watch, limit, json], console, async (parsed, cluster, cancellationToken) =>
        {
            await Watching.RunAsync(parsed.GetValue(watch), cluster, console, LookAsync, cancellationToken);
            return ExitCode.Done;

            async Task LookAsync()
            {
                var body = await GetAsync(cluster.Http, "top", parsed.GetValue(limit), cancellationToken);
                if (parsed.GetValue(json)) await console.WriteJsonAsync(body, cancellationToken);
                else await ShowAsync(console, body, parsed.GetValue(watch), cancellationToken);
            }
        });
    }

    internal static Task<string> GetAsync(HttpClient http, string name, int limit, CancellationToken cancellationToken) => http.CallAsync(
        new(HttpMethod.Get, Invariant($"v1/cluster/{name}?limit={limit}")), cancellationToken,
        status => ($"The cluster answers {status}: does its release have 'kv {name}'?", Failures.ExitCodeOf(status)));

    private static async Task ShowAsync(DataConsole console, string body, bool isWatched, CancellationToken cancellationToken)
    {
        var top = JsonSerializer.Deserialize(body, ApiJson.Default.TopView)!;
        if (isWatched && console.IsOutputTerminal) await console.ShowAsync(static screen => screen.Clear(home: true), cancellationToken);
        // Sentences are not wrapped, so that the first line is the whole cause.
        await SayAsync(top.Summary);
        foreach (var (title, rows) in new[] { ("bucket", top.Buckets), ("client", top.Clients), ("node", top.Nodes) })
        {
            if (rows.IsEmpty) continue;
            await SayAsync("");
            await console.ShowAsync(screen => screen.Write(TableOf(title, rows)), cancellationToken);
        }

        if (top.Partitions is { } partitions)
        {
            await SayAsync("");
            await console.ShowAsync(screen => screen.Write(TableOf(partitions)), cancellationToken);
        }

        if (!top.Slow.IsEmpty) await console.WriteLineAsync("\nslow requests, the newest first (UTC):", cancellationToken);
        foreach (var slow in top.Slow) await SayAsync(LineOf(slow));
        if (!top.Unanswered.IsEmpty)
            await SayAsync($"These nodes did not answer, and are missing in the numbers: {string.Join(", ", top.Unanswered)}");
        if (isWatched && !console.IsOutputTerminal) await SayAsync("");

        Task SayAsync(string line) => console.WriteLineAsync(TerminalText.OneLine(line), cancellationToken);
    }

    private static Table TableOf(string title, ImmutableArray<TopRow> rows)
    {
        var table = DataConsole.TableOf(title, "work", "req/s", "bytes/s", "p50 ms", "p99 ms", "waiting", "refused/s");
        foreach (var column in table.Columns.Skip(1)) column.RightAligned().NoWrap();
        foreach (var row in rows)
        {
            string[] cells =
            [
                TerminalText.OneLine(row.Name), Invariant($"{row.WorkPercent:0} %"), Rough(row.RequestsPerSecond),
                PlanText.Bytes((long)row.BytesPerSecond), Rough(row.P50Ms), Rough(row.P99Ms), Rough(row.Waiting),
                Rough(row.RefusedPerSecond),
            ];
            table.AddRow(cells.Select(static cell => new Text(cell)));
        }

        return table;
    }

    private static Table TableOf(ImmutableArray<PartitionRate> partitions)
    {
        var table = DataConsole.TableOf("hot partition", "bucket", "req/s");
        table.Columns[^1].RightAligned().NoWrap();
        foreach (var (bucket, name, rate) in partitions)
            table.AddRow(new Text(TerminalText.OneLine(name ?? "(hidden)")), new Text(bucket), new Text(Rough(rate)));
        return table;
    }

    private static string Rough(double? number) => number?.ToString(number < 10 ? "0.#" : "0", CultureInfo.InvariantCulture) ?? "-";

    private static string LineOf(SlowRequest slow)
    {
        var waits = new List<string> { Invariant($"queue {slow.QueueMs:0}") };
        if (slow.LockMs > 0) waits.Add(Invariant($"lock {slow.LockMs:0}"));
        if (slow.Replica is not null) waits.Add(Invariant($"replica {slow.Replica} {slow.ReplicaMs:0}"));
        if (slow.DiskMs >= 0.5) waits.Add(Invariant($"its disk {slow.DiskMs:0}"));
        var who = slow.AccessKey ?? slow.Address ?? "-";
        return Invariant($"{slow.At.UtcDateTime:HH:mm:ss} {slow.TotalMs,6:0} ms ({string.Join(", ", waits)}) {who} at {slow.Node}: ")
            + $"{slow.Operation} {slow.Bucket} {slow.Key}".TrimEnd();
    }
}
