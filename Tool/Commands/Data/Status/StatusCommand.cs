using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using OrleansKv.Silo.Data.Screen;
using OrleansKv.Silo.Plans;
using Spectre.Console;

namespace OrleansKv.Silo.Data.Status;

/// <summary><c>kv status</c>: the cluster on one screen.</summary>
internal static class StatusCommand
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Makes the command.</summary>
    public static Command Create(DataConsole console)
    {
        var json = DataCommand.Json();
        var watch = new Option<bool>("--watch") { Description = "Shows it again every 2 seconds, until Ctrl-C." };
        return DataCommand.Create(
            "status", "Shows nodes, load, hints, repair and plans.", [watch, json], console, async (parsed, cluster, cancellationToken) =>
        {
            for (var looks = 0; looks == 0 || parsed.GetValue(watch); looks++)
            {
                if (looks > 0) await Task.Delay(Interval, cancellationToken);
                try
                {
                    if (parsed.GetValue(json)) await WriteJsonAsync(cluster.Http, console, cancellationToken);
                    else await ShowAsync(cluster.Http, console, isWatched: parsed.GetValue(watch), cancellationToken);
                }
                catch (HttpRequestException exception) when (looks > 0)
                {
                    // Who watches a cluster wants to see it come back.
                    await console.SayAsync($"kv: {Failures.Unreachable(cluster.Url, Failures.ReasonOf(exception))}");
                }
            }

            return ExitCode.Done;
        });
    }

    private static async Task ShowAsync(HttpClient http, DataConsole console, bool isWatched, CancellationToken cancellationToken)
    {
        var state = await GetAsync(http, "v1/cluster", cancellationToken).ReadAsync(StatusJson.Default.ClusterState);
        var nodes = await GetAsync(http, "v1/cluster/nodes", cancellationToken).ReadAsync(StatusJson.Default.NodeStates);
        var ring = await GetAsync(http, "v1/cluster/ring", cancellationToken).ReadAsync(StatusJson.Default.RingShares);
        var plans = await GetAsync(http, "v1/cluster/plans", cancellationToken).ReadAsync(PlanJson.Default.PlanList);
        var loads = new NodeLoads(await GetAsync(http, "metrics", cancellationToken));
        await console.ShowAsync(
            screen =>
            {
                if (isWatched && console.IsOutputTerminal) screen.Clear(home: true);
                StatusText.Write(screen, state, nodes.Nodes, ring, loads, plans);
                if (isWatched && !console.IsOutputTerminal) screen.WriteLine();
            },
            cancellationToken);
    }

    private static async Task WriteJsonAsync(HttpClient http, DataConsole console, CancellationToken cancellationToken)
    {
        var cluster = JsonNode.Parse(await GetAsync(http, "v1/cluster", cancellationToken))!;
        foreach (var part in new[] { "nodes", "plans" })
            cluster[part] = JsonNode.Parse(await GetAsync(http, $"v1/cluster/{part}", cancellationToken))![part]!.DeepClone();
        await console.WriteJsonAsync(json => cluster.WriteTo(json), cancellationToken);
    }

    private static Task<string> GetAsync(HttpClient http, string path, CancellationToken cancellationToken) => http.CallAsync(
        new(HttpMethod.Get, path), cancellationToken, status => ($"{http.BaseAddress}{path} answers {status}: is it an OrleansKv cluster?",
            status is 401 or 403 ? ExitCode.Failed : ExitCode.Unavailable));
}
