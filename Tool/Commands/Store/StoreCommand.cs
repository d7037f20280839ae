using System.CommandLine;
using OrleansKv.Backup;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;

namespace OrleansKv.Silo.Store;

/// <summary><c>kv store</c>: looks into log stores that no process runs on.</summary>
internal static class StoreCommand
{
    /// <summary>Makes the command; what it says goes to <paramref name="output"/> and <paramref name="error"/>.</summary>
    public static Command Create(TextWriter output, TextWriter error) =>
        new("store", "Looks into the log stores of nodes that are not running; nothing is changed.")
        {
            Create("check", "Verifies every record. Ends with 0 when all are whole, with 1 when something is damaged or cannot be read.",
                output, error),
            Create("stats", "Counts keys, records and bytes.", output, error),
        };

    private static Command Create(string name, string description, TextWriter output, TextWriter error)
    {
        var directory = new Argument<DirectoryInfo>("DIR") { Description = "A node's directory, or the one of `kv up --data` with those of all its nodes." };
        var command = new Command(name, description) { directory };
        command.SetAction((parsed, _) => RunAsync(parsed.GetValue(directory)!, isCheck: name == "check", output, error));
        return command;
    }

    private static async Task<int> RunAsync(DirectoryInfo directory, bool isCheck, TextWriter output, TextWriter error)
    {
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
