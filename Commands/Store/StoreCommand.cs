using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data;
using OrleansKv.Node;
using OrleansKv.Services.Backup;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Storage.Log;
using static System.FormattableString;

namespace OrleansKv.Commands.Store;

/// <summary><c>kv store</c>: looks into log stores that no process runs on.</summary>
internal static class StoreCommand
{
    public static Command Create(TextWriter output, TextWriter error) =>
        new("store", "Inspects data directories, read-only. For check and stats, the nodes must be stopped.")
        {
            Create("check", "Verifies every record. Ends with 0 when all are whole, with 1 when something is damaged or cannot be read.",
                output, error),
            Create("stats", "Counts keys, records and bytes.", output, error),
            Key(output),
        };

    private static Command Key(TextWriter output)
    {
        var directory = new Argument<DirectoryInfo>("DIR") { Description = "The data directory." };
        var command = Symbols.Command("key", "Prints the administrator's key that a single node or `up --keys` has made.", [directory]);
        command.SetAction(parsed =>
        {
            var path = AdminKeyFile.In(parsed.GetValue(directory)!.FullName);
            if (!File.Exists(path)) throw new CommandException($"There is no {path}. Other nodes have their key in Kv:Access:AdminKey.");
            output.WriteLine(LimitedInput.ReadText(path).Trim());
        });
        return command;
    }

    private static Command Create(string name, string description, TextWriter output, TextWriter error)
    {
        var directory = new Argument<DirectoryInfo>("DIR") { Description = "A node's directory, or the one of `kv up --data` with those of all its nodes." };
        var command = new Command(name, description) { directory };
        command.SetAction((parsed, _) => RunAsync(parsed.GetValue(directory)!, isCheck: name == "check", output, error));
        return command;
    }

    private static async Task<int> RunAsync(DirectoryInfo directory, bool isCheck, TextWriter output, TextWriter error)
    {
        if (File.Exists(directory.FullName))
        {
            await using var file = File.OpenRead(directory.FullName);
            return await BackupCommand.VerifyAsync(file, directory.FullName, output, new ProgressLine(error), CancellationToken.None);
        }

        var isWell = true;
        foreach (var store in StoresIn(directory))
        {
            try
            {
                var report = await LogStoreCheck.RunAsync(new SystemStoreDirectory(store));
                if (isCheck) await StoreReportText.WriteCheckAsync(store, report, output);
                else await StoreReportText.WriteStatsAsync(store, report, output);
                isWell &= !(isCheck && report.IsDamaged);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                await error.WriteLineAsync($"{store}: {exception.Message}");
                isWell = false;
            }
        }

        return isWell ? 0 : 1;
    }

    /// <summary>The directory itself, unless it holds those of several nodes.</summary>
    internal static IReadOnlyList<string> StoresIn(DirectoryInfo directory)
    {
        if (!directory.Exists || StoreCopy.IsStore(directory.FullName)) return [directory.FullName];
        var nodes = directory.EnumerateDirectories().Select(static node => node.FullName)
            .Where(StoreCopy.IsStore).Order(StringComparer.Ordinal).ToList();
        return nodes.Count > 0 ? nodes : [directory.FullName];
    }
}

/// <summary>What a check of a store found, for people and for scripts: a name and a figure on each line.</summary>
internal static class StoreReportText
{
    public static async Task WriteCheckAsync(string directory, LogStoreReport report, TextWriter output)
    {
        await WriteHeadAsync(directory, report, output);
        await LineAsync(output, "records", report.Records.Values.Sum());
        await LineAsync(output, "keys", report.Keys);
        await LineAsync(output, "grain states", report.States);
        await LineAsync(output, "damaged stretches", report.Damage.Length);
        await LineAsync(output, "damaged keys", report.Recovery.DamagedKeys);
        await LineAsync(output, "damaged headers", report.Recovery.DamagedHeaders);
        await LineAsync(output, "torn bytes", report.Recovery.TornBytes);
        foreach (var damage in report.Damage)
            await output.WriteLineAsync(Invariant($"  {damage.Segment}: bytes {damage.Start} to {damage.End}: {damage.Reason}{(damage.IsKnown ? ", known to the store" : "")}"));
        if (report.Recovery.IsCutShort) await output.WriteLineAsync("  the last segment is shorter than it was made");
        await output.WriteLineAsync(report.IsDamaged ? "DAMAGED" : "ok");
    }

    public static async Task WriteStatsAsync(string directory, LogStoreReport report, TextWriter output)
    {
        await WriteHeadAsync(directory, report, output);
        await LineAsync(output, "epoch", report.Epoch.ToString("x", CultureInfo.InvariantCulture));
        await LineAsync(output, "closed in order", report.Recovery.WasClosed ? "yes" : "no");
        await LineAsync(output, "keys", report.Keys);
        await LineAsync(output, "grain states", report.States);
        foreach (var (kind, count) in report.Records) await LineAsync(output, $"records: {kind}", count);
        await LineAsync(output, "live bytes", report.LiveBytes);
        await LineAsync(output, "dead bytes", report.DeadBytes);
        await LineAsync(output, "live share", Invariant($"{report.LiveBytes / Math.Max(1.0, report.LiveBytes + report.DeadBytes):0.00}"));
        var index = new DirectoryInfo(Path.Combine(directory, IndexDirectory.Name));
        await LineAsync(output, "index bytes", index.Exists ? index.EnumerateFiles().Sum(static file => file.Length) : 0);
    }

    private static async Task WriteHeadAsync(string directory, LogStoreReport report, TextWriter output)
    {
        await output.WriteLineAsync($"{directory} (node {report.Node})");
        await LineAsync(output, "segments", report.Recovery.Segments);
    }

    private static Task LineAsync(TextWriter output, string name, object figure) => output.WriteLineAsync(Invariant($"  {name,-18} {figure}"));
}
