using System.CommandLine;
using System.Diagnostics;
using System.Security.Cryptography;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks;

/// <summary>What restore points cost, in a linearizable bucket on three nodes.</summary>
internal sealed class PointsBenchmark(string tool, int keys, TimeSpan roundTime, CancellationToken token)
{
    private const int Rounds = 3, ValueBytes = 100, SteadyRate = 200;

    private KvNodes _nodes = null!;
    private string _repository = "";
    private int _loads;

    public static async Task<int> RunAsync(string[] args)
    {
        var count = Symbols.Number("--keys", "How many keys.", 1_000_000, 1_000, 100_000_000);
        var seconds = Symbols.Number("--seconds", "The length of a round of writes, and the interval of the points in it.", 20, 2, 600);
        var command = new RootCommand("Increments beside full backups, and writers beside a backup that follows.") { count, seconds };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync(async (data, stop) =>
        {
            var packed = (await PeersBenchmark.UnpackAsync(data, stop)).Tool;
            return await new PointsBenchmark(packed, parsed.GetValue(count), TimeSpan.FromSeconds(parsed.GetValue(seconds)), stop)
                .MeasureAsync(data);
        }));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }

    private static async Task<double> MedianAsync(Func<int, Task<double>> round)
    {
        var figures = new List<double>();
        for (var i = 0; i < Rounds; i++) figures.Add(await round(i));
        return figures.Order().ElementAt(Rounds / 2);
    }

    private async Task<int> MeasureAsync(DirectoryInfo data)
    {
        Console.WriteLine($"points: three nodes on {Environment.ProcessorCount} cores, {keys:N0} linearizable keys of {ValueBytes} bytes");
        await using var nodes = _nodes = new KvNodes(data.CreateSubdirectory("nodes"), tool);
        _repository = Path.Combine(data.FullName, "repository");
        await nodes.StartAsync(token);
        await nodes.ConfigureAsync(KvNodes.Bucket, PeerRow.Linearizable, token);
        await ImportAsync(data, Enumerable.Range(0, keys));
        await WriteAsync("warm-up", rate: null);
        // Before the first backup: from then on the nodes keep a history.
        var alone = await MedianAsync(async _ => (await WriteAsync("no backup", rate: null)).Rate);
        await WriteAsync("no backup, steady", SteadyRate);
        // The load generator's values are all the same, and would compress to nothing. So the rounds of writes that follow come last.
        var (bytes, longest) = (new List<double>(), TimeSpan.Zero);
        var time = await MedianAsync(async round =>
        {
            var full = await AddAsync("--full");
            await ImportAsync(data, Enumerable.Range(0, keys / 100).Select(i => (100 * i) + round));
            var increment = await AddAsync("--repository");
            bytes.Add((double)increment.Bytes / full.Bytes);
            return increment.Seconds / full.Seconds;
        });

        double followed;
        using (var follower = Start("backup", _repository, "--follow", "--every", $"{roundTime.TotalSeconds:0}s"))
        {
            try
            {
                followed = await MedianAsync(async _ => (await WriteAsync("followed", rate: null)).Rate);
                await WriteAsync("catching up, steady", SteadyRate);
                for (var i = 0; i < Rounds; i++)
                    if ((await WriteAsync("followed, steady", SteadyRate)).Longest is var wait && wait > longest) longest = wait;
            }
            finally
            {
                follower.Kill();
            }
        }

        var isWell = Target.Judge("an increment's time, of a full backup's", time, 0.05, isLeast: false);
        isWell &= Target.Judge("an increment's bytes, of a full backup's", bytes.Order().ElementAt(Rounds / 2), 0.05, isLeast: false);
        isWell &= Target.Judge("the write rate while followed", followed / alone, 0.9, isLeast: true);
        isWell &= Target.Judge("the longest write while followed, in ms", longest.TotalMilliseconds, 250, isLeast: false);
        return isWell ? 0 : 1;
    }

    /// <summary>Overwrites random keys for a round: as fast as they go, or at a rate.</summary>
    private async Task<LoadReport> WriteAsync(string name, int? rate)
    {
        var workload = Workload.Uniform(Operation.Put, keys, ++_loads);
        var load = new SocketLoad(_nodes.Doors, static () => new HttpWire(KvNodes.Bucket, ValueBytes), workload) { Rate = rate };
        var report = await load.RunAsync(PeerRow.Many, roundTime).WaitAsync(token);
        Console.WriteLine(
            $"{name}: {report.Rate:N0} writes/s, p99 {report.P99.TotalMilliseconds:0} ms, longest {report.Longest.TotalMilliseconds:0} ms");
        return report.Errors == 0 ? report : throw new InvalidOperationException($"{report.Errors} writes failed.");
    }

    /// <summary>Random hex digits.</summary>
    private async Task ImportAsync(DirectoryInfo data, IEnumerable<int> numbers)
    {
        var rows = Path.Combine(data.FullName, "keys.jsonl");
        await File.WriteAllLinesAsync(
            rows, numbers.Select(static i => $$"""{"key":"{{i}}","value":"{{RandomNumberGenerator.GetHexString(ValueBytes)}}"}"""), token);
        await KvAsync("import", rows, "--bucket", KvNodes.Bucket);
    }

    private async Task<(double Seconds, long Bytes)> AddAsync(string option)
    {
        var (before, watch) = (Size(), Stopwatch.StartNew());
        await KvAsync("backup", _repository, option);
        Console.WriteLine($"the command took {watch.Elapsed.TotalSeconds:0.00} s");
        return (watch.Elapsed.TotalSeconds, Size() - before);

        long Size() => Directory.Exists(_repository) ? new DirectoryInfo(_repository).GetFiles().Sum(static file => file.Length) : 0;
    }

    private async Task KvAsync(params string[] args)
    {
        using var process = Start(args);
        await using var stop = token.Register(process.Kill);
        await process.WaitForExitAsync(token);
        if (process.ExitCode != 0) throw new InvalidOperationException($"kv {args[0]} ended with {process.ExitCode}.");
    }

    private Process Start(params string[] args) => Process.Start("dotnet", [tool, .. args, "--url", _nodes.Urls.First().ToString()]);
}
