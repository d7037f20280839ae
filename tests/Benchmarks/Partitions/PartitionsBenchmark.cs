using System.CommandLine;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks.Partitions;

/// <summary>Pages and appends of one partition beside single keys and etcd, or the repair and the move of a large one.</summary>
internal static class PartitionsBenchmark
{
    public static async Task<int> RunAsync(string[] args)
    {
        var keys = Symbols.Number("--keys", "The keys of the partition.", 1_000_000, 100_000, 100_000_000);
        var nodes = Symbols.Number("--nodes", "How many nodes.", 3, 3, 50);
        var seconds = Symbols.Number("--seconds", "How long a row is measured in each of three rounds.", 3, 1, 600);
        var warmUp = Symbols.Number("--warm-up", "Seconds of each row's load before the rounds.", 10, 1, 3_600);
        var moves = new Option<bool>("--move") { Description = "Repairs the partition and moves it to a new node instead." };
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var command = new RootCommand("One large partition.") { keys, nodes, seconds, warmUp, moves, tool };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync(async (data, token) =>
        {
            var (_, current) = await PeersBenchmark.ToolsAsync(before: null, parsed.GetValue(tool), data, token);
            if (parsed.GetValue(moves)) return await PartitionMove.RunAsync(data, current, parsed.GetValue(keys), token) ? 0 : 1;
            await using var kv = new KvNodes(data.CreateSubdirectory("kv"), current, parsed.GetValue(nodes));
            await using var etcd = new EtcdPeer(data.CreateSubdirectory("etcd"));
            var (time, first) = (TimeSpan.FromSeconds(parsed.GetValue(seconds)), TimeSpan.FromSeconds(parsed.GetValue(warmUp)));
            return await new PartitionRows(kv, etcd, parsed.GetValue(keys), token).RunAsync(time, first).WaitAsync(token) ? 0 : 1;
        }));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }
}
