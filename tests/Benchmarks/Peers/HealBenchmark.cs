using System.CommandLine;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using static System.FormattableString;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>
/// How fast a refill, a join and a leave move keys, beside <c>kv import</c>, and what clients notice. The clients use the two nodes that
/// stay up. They read imported keys and write new ones, half and half.
/// </summary>
internal sealed class HealBenchmark(HealNodes nodes, int keys, int valueBytes, bool saturates, CancellationToken token)
{
    private const int Rate = 150;
    private const int Connections = 64;
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Baseline = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Patience = TimeSpan.FromHours(1);

    private readonly Random _random = new(1);
    private int _written;
    private double _importRate;
    private LoadReport _before = null!;
    private bool _isWell = true;

    public static Task<int> RunAsync(string[] args)
    {
        var keys = new Option<int>("--keys") { DefaultValueFactory = static _ => 1_000_000 };
        var bytes = new Option<int>("--value-bytes") { DefaultValueFactory = static _ => 100 };
        var linearizable = new Option<bool>("--linearizable");
        var saturate = new Option<bool>("--saturate") { Description = $"{Connections} busy connections, not {Rate} requests a second." };
        var refill = new Option<bool>("--refill-only");
        var command = new RootCommand("Times a refill, a join and a leave under load.") { keys, bytes, linearizable, saturate, refill };
        foreach (var number in new[] { keys, bytes })
        {
            number.Validators.Add(result =>
            {
                if (result.Tokens is [var text] && !(int.TryParse(text.Value, out var value) && value > 0))
                    result.AddError($"{number.Name} must be a positive number.");
            });
        }

        command.SetAction((parsed, _) => PeersBenchmark.RunAsync(async (data, token) =>
        {
            Console.WriteLine($"heal {string.Join(' ', args)}: nodes as processes on {Environment.ProcessorCount} cores, default settings");
            await using var nodes = new HealNodes(data, (await PeersBenchmark.UnpackAsync(data, token)).Tool, token);
            var benchmark = new HealBenchmark(nodes, parsed.GetValue(keys), parsed.GetValue(bytes), parsed.GetValue(saturate), token);
            await benchmark.ImportAsync(Path.Combine(data.FullName, "keys.jsonl"), parsed.GetValue(linearizable));
            return await benchmark.MeasureAsync(parsed.GetValue(refill)) ? 0 : 1;
        }));
        return command.Parse(args).InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
    }

    private async Task ImportAsync(string file, bool isLinearizable)
    {
        await Task.WhenAll(Enumerable.Range(0, Peer.Nodes).Select(nodes.StartAsync));
        await nodes.RunToolAsync("status", "--wait-healthy");
        if (isLinearizable) await SendAsync(HttpMethod.Put, $"buckets/{KvNodes.Bucket}", new { consistency = "linearizable" });
        var value = _random.GetHexString(valueBytes);
        await File.WriteAllLinesAsync(file, Enumerable.Range(0, keys).Select(key => $$"""{"key":"{{key}}","value":"{{value}}"}"""), token);
        var clock = Stopwatch.StartNew();
        await nodes.RunToolAsync("import", file, "--bucket", KvNodes.Bucket);
        _importRate = keys / clock.Elapsed.TotalSeconds;
        Console.WriteLine(Invariant($"kv import: {keys:N0} keys in {clock.Elapsed.TotalSeconds:0.0} s, {_importRate:N0} a second"));
        File.Delete(file);
    }

    private async Task<bool> MeasureAsync(bool isRefillOnly)
    {
        // At the low rate, the nodes would still be compiling the requests' code during the baseline.
        await LoadAsync(null, WarmUp, token);
        _before = await LoadAsync(saturates ? null : Rate, Baseline, token);
        Console.WriteLine(Invariant($"before: {_before.Rate:N0} requests a second, p99 {_before.P99.TotalMilliseconds:0.0} ms"));
        Console.WriteLine("| step | keys | copied s | done s | keys/s | of import | requests/s | p99 ms | of before | errors, retries |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|---:|---:|---:|---:|");
        await nodes.WipeAsync(2);
        await StepAsync("refill", RefillAsync);
        if (!isRefillOnly)
        {
            await nodes.StartAsync(Peer.Nodes);
            await UntilAsync(async () => (await SendAsync(HttpMethod.Get, "cluster/nodes"))["nodes"]!.AsArray()
                .Count(static node => (string?)node!["belief"]?["status"] == "alive") > Peer.Nodes);
            await StepAsync("join", clock => ChangeAsync("join", clock));
            await StepAsync("leave", clock => ChangeAsync("leave", clock));
        }

        using var healthy = CancellationTokenSource.CreateLinkedTokenSource(token);
        var (load, wait) = (LoadAsync(saturates ? null : Rate, Patience, healthy.Token), Stopwatch.StartNew());
        await nodes.RunToolAsync("status", "--wait-healthy");
        Console.WriteLine(Invariant($"kv status --wait-healthy under the same load: {wait.Elapsed.TotalSeconds:0.0} s"));
        await healthy.CancelAsync();
        _isWell &= (await load).Errors == 0;
        Console.WriteLine($"Aim: {(saturates ? "0.2 of import" : "1.0 of import, and 3 times the p99")}: {(_isWell ? "met" : "missed")}.");
        return _isWell;
    }

    /// <summary>The rate counts the keys that were there at the start, over the whole step.</summary>
    private async Task StepAsync(string name, Func<Stopwatch, Task<(double Share, TimeSpan Copied)>> step)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(token);
        var (held, clock) = (keys + _written, Stopwatch.StartNew());
        var load = LoadAsync(saturates ? null : Rate, Patience, done.Token);
        var (share, copied) = await step(clock).WaitAsync(Patience, token);
        var seconds = clock.Elapsed.TotalSeconds;
        await done.CancelAsync();
        var seen = await load;
        // The clients' values are no larger than 1 KB, so they do not count beside larger ones.
        var moved = share * (valueBytes > Workload.ValueBytes ? keys : held);
        var (speed, delay) = (moved / seconds / _importRate, seen.P99 / _before.P99);
        _isWell &= seen.Errors == 0 && (saturates ? speed >= 0.2 : speed >= 1 && delay <= 3);
        Console.WriteLine(
            Invariant($"| {name} | {moved:N0} | {copied.TotalSeconds:0.0} | {seconds:0.0} | {moved / seconds:N0} | {speed:0.00} ")
            + Invariant($"| {seen.Rate:N0} | {seen.P99.TotalMilliseconds:0.0} | {delay:0.0} | {seen.Errors + seen.Retries} |"));
    }

    /// <summary>Includes the start of the process.</summary>
    private async Task<(double, TimeSpan)> RefillAsync(Stopwatch clock)
    {
        await nodes.StartAsync(2);
        await UntilAsync(async () =>
            (bool?)(await SendAsync(HttpMethod.Get, "cluster/nodes"))["nodes"]![2]!["transfer"]?["refilling"] == false);
        return (1, clock.Elapsed);
    }

    /// <summary>A plan is done when the old replicas have waited, and dropped their keys.</summary>
    private async Task<(double, TimeSpan)> ChangeAsync(string change, Stopwatch clock)
    {
        var plan = await SendAsync(HttpMethod.Post, "cluster/plans", new { changes = new[] { new { change, node = "node-4" } } });
        await SendAsync(HttpMethod.Post, $"cluster/plans/{plan["id"]}/commit");
        TimeSpan? copied = null;
        await UntilAsync(async () =>
        {
            var now = await SendAsync(HttpMethod.Get, $"cluster/plans/{plan["id"]}");
            if (now["moving"]!.AsArray().All(static range => (string?)range!["phase"] is "switching" or "draining"))
                copied ??= clock.Elapsed;
            return (string?)now["status"] == "done";
        });
        return ((double)plan["movedReplicas"]! / (int)(await SendAsync(HttpMethod.Get, "cluster"))["keyRanges"]!, copied!.Value);
    }

    private Task<LoadReport> LoadAsync(int? rate, TimeSpan time, CancellationToken until) => new SocketLoad(
        [nodes.Door(0), nodes.Door(1)], () => new HttpWire(KvNodes.Bucket, Math.Min(valueBytes, Workload.ValueBytes)),
        new Workload(_ => _random.Next(2) == 0 ? new(Operation.Read, _random.Next(keys)) : new(Operation.Put, keys + _written++)))
    {
        Rate = rate,
        Until = until,
    }.RunAsync(Connections, time);

    private async Task UntilAsync(Func<Task<bool>> holds)
    {
        while (!await holds()) await Task.Delay(TimeSpan.FromMilliseconds(500), token);
    }

    private async Task<JsonNode> SendAsync(HttpMethod method, string path, object? body = null)
    {
        using var request = new HttpRequestMessage(method, $"http://{nodes.Door(0)}/v1/{path}");
        if (body is not null) request.Content = JsonContent.Create(body);
        using var response = await nodes.Http.SendAsync(request, token);
        var text = await response.Content.ReadAsStringAsync(token);
        if (!response.IsSuccessStatusCode) throw new InvalidOperationException($"{method} {path}: {text}");
        return text.Length == 0 ? new JsonObject() : JsonNode.Parse(text)!;
    }
}
