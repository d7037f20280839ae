using System.CommandLine;
using OrleansKv.Benchmarks.Peers;
using OrleansKv.Commands;

namespace OrleansKv.Benchmarks.Providers;

/// <summary>The stream provider beside Orleans' own for PostgreSQL, and a journaled grain with many events beside a new one.</summary>
internal static class ProvidersBenchmark
{
    public static async Task<int> RunAsync(string[] args)
    {
        var postgres = new Option<string>("--postgres") { Description = "A connection string to a database with Orleans' stream tables." };
        var seconds = Symbols.Number("--seconds", "How long a row is measured in each of three rounds.", 5, 1, 600);
        var warmUp = Symbols.Number("--warm-up", "Seconds of each provider's load before the rounds.", 30, 1, 3_600);
        var tool = Symbols.Value<FileInfo>("--tool", "KV.DLL", "A built tool to run in place of the package.").AcceptExistingOnly();
        var command = new RootCommand("Orleans' streams and journals.") { postgres, seconds, warmUp, tool };
        command.SetAction((parsed, _) => PeersBenchmark.RunAsync(async (data, token) =>
        {
            var (_, current) = await PeersBenchmark.ToolsAsync(before: null, parsed.GetValue(tool), data, token);
            await using var kv = new KvNodes(data.CreateSubdirectory("kv"), current);
            await kv.StartAsync(token);
            var rows = new ProviderRows(kv, data, parsed.GetValue(seconds), token);
            var areStreamsMet = await rows.RunStreamsAsync(parsed.GetValue(postgres), parsed.GetValue(warmUp));
            return areStreamsMet & await rows.RunJournalAsync() ? 0 : 1;
        }));
        var line = command.Parse(args);
        var code = await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return line.Errors.Count > 0 ? 2 : code;
    }
}
