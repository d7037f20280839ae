using OrleansKv.Audit;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Data.Status;

namespace OrleansKv.Commands.Data.Access;

/// <summary><c>kv audit</c>: who has changed the cluster.</summary>
internal static class AuditCommand
{
    public static Command Create(DataConsole console)
    {
        var json = DataCommand.Json();
        var limit = Symbols.Number("--limit", "How many of the latest are shown.", TrafficEndpoints.AuditRows, 1, AuditEntry.Capacity);
        const string summary = "Lists administrative changes, with time, access key and address.";
        return DataCommand.Create("audit", summary, [limit, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var body = await TopCommand.GetAsync(cluster.Http, "audit", parsed.GetValue(limit), cancellationToken);
            var (entries, unanswered) = JsonSerializer.Deserialize(body, ApiJson.Default.AuditView)!;
            if (parsed.GetValue(json)) await console.WriteJsonAsync(body, cancellationToken);
            else if (entries.IsEmpty) await console.SayAsync("kv: no administrative change is recorded.");
            else await console.WriteLineAsync(string.Join('\n', LinesOf(entries).Select(TerminalText.OneLine)), cancellationToken);
            if (!unanswered.IsEmpty)
                await console.SayAsync($"kv: changes may be missing, because these nodes did not answer: {string.Join(", ", unanswered)}");
            return ExitCode.Done;
        });
    }

    /// <summary>Not a table, which would wrap: each change stays on one line, for grep.</summary>
    private static IEnumerable<string> LinesOf(ImmutableArray<AuditEntry> entries)
    {
        var rows = entries.Select(static each => (
            Time: each.At.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture), Key: each.AccessKey ?? "-",
            Address: each.Address ?? "-", Change: each.Confirmed ? each.Action : $"{each.Action} (outcome unknown)"))
            .Prepend((Time: "time (UTC)", Key: "access key", Address: "address", Change: "change")).ToList();
        var (key, address) = (rows.Max(static row => row.Key.Length), rows.Max(static row => row.Address.Length));
        return rows.Select(row => $"{row.Time,-19}  {row.Key.PadRight(key)}  {row.Address.PadRight(address)}  {row.Change}");
    }
}
