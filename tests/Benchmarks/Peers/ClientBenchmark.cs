using System.CommandLine;
using System.Diagnostics;
using System.Net.NetworkInformation;
using System.Reflection;
using System.Runtime.Loader;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>The .NET client with default options, beside the client and the nodes of another tool.</summary>
internal sealed class ClientBenchmark(string[] rows, int rounds, TimeSpan time, TimeSpan warmUp)
{
    public static async Task<int> RunAsync(string[] args)
    {
        string[] all = [.. ClientRow.All.Select(static row => row.Name)];
        string[] overHttp = [.. ClientRow.All.Where(static row => !row.IsOverOrleans).Select(static row => row.Name)];
        var rows = AgainstBenchmark.Choice("--rows", "The kinds of work.", all, overHttp);
        // Orleans reads all loaded assemblies, and would meet the copies that the rows over HTTP load.
        rows.Validators.Add(result =>
        {
            if (result.Tokens.DistinctBy(token => overHttp.Contains(token.Value)).Count() > 1)
                result.AddError("The rows through Orleans need a run of their own.");
        });
        var rounds = Symbols.Number("--rounds", "How many rounds each row has.", 3, 1, 99);
        var seconds = Symbols.Number("--seconds", "How long one side runs one row in a round.", 4, 1, 600);
        var warmUp = Symbols.Number("--warm-up", "Seconds of load on each side before the first row.", 60, 1, 3_600);
        var before = Symbols.Value<FileInfo>("--before", "FILE", "A package or kv.dll whose rates are the measure.").AcceptExistingOnly();
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var command = new RootCommand("The .NET client with many callers, and with one.") { rows, rounds, seconds, warmUp, before, tool };
        command.SetAction((parsed, _) =>
        {
            var benchmark = new ClientBenchmark(
                parsed.GetRequiredValue(rows), parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)),
                TimeSpan.FromSeconds(parsed.GetValue(warmUp)));
            return PeersBenchmark.RunAsync(
                (data, token) => benchmark.CompareAsync(parsed.GetValue(before), parsed.GetValue(tool), data, token));
        });
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private async Task<int> CompareAsync(FileInfo? other, FileInfo? built, DirectoryInfo data, CancellationToken token)
    {
        var (before, tool) = await PeersBenchmark.ToolsAsync(other, built, data, token);
        await using var earlier = before is null ? null : new Side("before", before, data);
        await using var current = new Side("current", tool, data);
        Side[] sides = earlier is null ? [current] : [earlier, current];
        await Task.WhenAll(sides.Select(side => side.StartAsync(token)));
        Console.WriteLine($"client: three nodes on {Environment.ProcessorCount} cores, medians of {rounds} interleaved rounds\n");
        Console.WriteLine("| row | side | keys/s | ratio | client's CPU µs | nodes' CPU µs | HTTP sockets | errors |");
        Console.WriteLine("|---|---|---:|---:|---:|---:|---:|---:|");
        var chosen = Array.FindAll(ClientRow.All, row => rows.Contains(row.Name));
        foreach (var row in chosen)
            foreach (var side in sides) await side.BeginAsync(row, warmUp / chosen.Length, token);
        long errors = 0;
        foreach (var row in chosen) errors += await CompareAsync(row, sides, token);
        return errors == 0 ? 0 : 1;
    }

    /// <summary>Returns how many calls of the current side have failed after the warm-up.</summary>
    private async Task<long> CompareAsync(ClientRow row, Side[] sides, CancellationToken token)
    {
        var measured = Array.ConvertAll(sides, static _ => new List<Round>());
        foreach (var side in sides) await side.BeginAsync(row, time / 2, token);
        for (var round = 0; round < rounds; round++)
            foreach (var (side, own) in sides.Zip(measured)) own.Add(await side.MeasureAsync(row, time, token));
        foreach (var (side, own) in sides.Zip(measured))
        {
            var ratio = Median(own.Zip(measured[0], static (each, first) => each.Rate / first.Rate));
            Console.WriteLine(
                $"| {row.Name} | {side.Name} | {Median(own.Select(static each => each.Rate)):0} | {ratio:0.00} "
                + $"| {Median(own.Select(static each => each.Client)):0} | {Median(own.Select(static each => each.Nodes)):0} "
                + $"| {own.Max(static each => each.Sockets)} | {own.Sum(static each => each.Errors)} |");
        }

        return measured[^1].Sum(static each => each.Errors);

        static double Median(IEnumerable<double> values) => values.Order().ToArray() is var sorted ? sorted[sorted.Length / 2] : 0;
    }

    /// <summary>Keys a second, microseconds of processor time for each, the connections open at the end, and failed calls.</summary>
    private sealed record Round(double Rate, double Client, double Nodes, int Sockets, long Errors);

    /// <summary>A tool's nodes, and its client. That is loaded apart from ours, with a copy of this assembly to call it.</summary>
    private sealed class Side(string name, string tool, DirectoryInfo data) : AssemblyLoadContext(name), IAsyncDisposable
    {
        private readonly KvNodes _nodes = new(data.CreateSubdirectory(name), tool);
        private IAsyncDisposable? _client;
        private Func<int, Task<bool>>? _call;

        public async Task StartAsync(CancellationToken token)
        {
            await _nodes.StartAsync(token);
            foreach (var (bucket, members) in ClientRow.Buckets) await _nodes.ConfigureAsync(bucket, members, token);
        }

        /// <summary>Gives the row a new client, writes the keys that it reads, and warms up.</summary>
        public async Task BeginAsync(ClientRow row, TimeSpan warmUp, CancellationToken token)
        {
            if (_client is not null) await _client.DisposeAsync();
            // Orleans cannot be loaded twice, so that transport is always ours.
            var assembly = row.IsOverOrleans ? typeof(ClientRow).Assembly : LoadFromAssemblyPath(typeof(ClientRow).Assembly.Location);
            var connect = assembly.GetType(typeof(ClientRow).FullName!)!.GetMethod(nameof(ClientRow.ConnectAsync))!;
            object[] arguments = [row.Name, _nodes.Urls.ToArray(), _nodes.Gateways];
            (_client, _call) = await (Task<(IAsyncDisposable, Func<int, Task<bool>>)>)connect.Invoke(null, arguments)!;
            await MeasureAsync(row, warmUp, token);
        }

        public async Task<Round> MeasureAsync(ClientRow row, TimeSpan time, CancellationToken token)
        {
            var (client, nodes, clock) = (Environment.CpuUsage.TotalTime, _nodes.ProcessorTime, Stopwatch.StartNew());
            long keys = 0, errors = 0;
            await Task.WhenAll(Enumerable.Range(0, row.Callers).Select(caller => Task.Run(() => CallAsync(caller), token)));
            var (elapsed, ports) = (clock.Elapsed, _nodes.Urls.Select(static url => url.Port).ToArray());
            return new(
                keys / elapsed.TotalSeconds, (Environment.CpuUsage.TotalTime - client).TotalMicroseconds / keys,
                (_nodes.ProcessorTime - nodes).TotalMicroseconds / keys,
                IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections()
                    .Count(each => each.State == TcpState.Established && ports.Contains(each.RemoteEndPoint.Port)),
                errors);

            async Task CallAsync(int caller)
            {
                // Callers never meet at a key.
                for (var key = caller; clock.Elapsed < time; key = key + row.Callers < row.Keys ? key + row.Callers : caller)
                {
                    token.ThrowIfCancellationRequested();
                    if (await _call!(key)) Interlocked.Add(ref keys, row.KeysAtOnce);
                    else Interlocked.Increment(ref errors);
                }
            }
        }

        public async ValueTask DisposeAsync()
        {
            if (_client is not null) await _client.DisposeAsync();
            await _nodes.DisposeAsync();
        }

        protected override Assembly? Load(AssemblyName assemblyName) =>
            assemblyName.Name!.StartsWith("OrleansKv.", StringComparison.Ordinal)
                ? LoadFromAssemblyPath(Path.Combine(Path.GetDirectoryName(tool)!, $"{assemblyName.Name}.dll"))
                : null;
    }
}
