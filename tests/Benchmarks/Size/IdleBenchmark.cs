using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Size;

/// <summary>What an empty <c>kv up</c> costs. A minute holds one round of anti-entropy. In the first ones, .NET still compiles.</summary>
internal static class IdleBenchmark
{
    private const int Minutes = 5;

    private static string Tool => Environment.GetEnvironmentVariable("KV_TOOL")
        ?? throw new InvalidOperationException("KV_TOOL must name kv.dll. `./kv bench` sets it.");

    public static Task<int> RunAsync() => PeersBenchmark.RunAsync(async (data, cancellationToken) =>
    {
        var (stores, port) = (data.CreateSubdirectory("stores"), ServerProcess.FreePorts(1)[0]);
        await using var up = ServerProcess.Start(
            Path.Combine(data.FullName, "up.log"), ["dotnet", Tool, "up", "--data", stores.FullName, "--port", $"{port}"]);
        await up.AwaitAsync(() => Peer.AnswersAsync($"http://127.0.0.1:{port}/health/ready", cancellationToken), cancellationToken);
        Console.WriteLine("idle: an empty `kv up`\n\n| minute | % of a core | memory MB |\n|---:|---:|---:|");
        var percent = 0.0;
        for (var minute = 1; minute <= Minutes; minute++)
        {
            var before = up.ProcessorTime;
            await Task.Delay(TimeSpan.FromMinutes(1), cancellationToken);
            percent = 100 * (up.ProcessorTime - before).TotalMinutes;
            Console.WriteLine($"| {minute} | {percent:0.0} | {up.MemoryBytes / 1e6:0} |");
        }

        Console.WriteLine();
        var isSmall = Target.Judge("MB of files", SizedNode.BytesIn(stores) / 1e6, 20, isLeast: false);
        return Target.Judge("% of a core in the last minute", percent, 3, isLeast: false) && isSmall ? 0 : 1;
    });
}
