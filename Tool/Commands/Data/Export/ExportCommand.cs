using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using OrleansKv.Silo.Backup;
using OrleansKv.Silo.Data.Files;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Export;

/// <summary><c>kv export</c>: writes the keys of a bucket, or of all, with their values.</summary>
internal static class ExportCommand
{
    /// <summary>Makes the command.</summary>
    public static Command Create(DataConsole console)
    {
        var bucket = new Argument<string[]>("BUCKET") { Description = "The buckets; all when left out.", Arity = ArgumentArity.ZeroOrMore };
        var properties = new Option<bool>("--properties") { Description = "Writes each bucket's properties too, which an import sets." };
        var format = new Option<FileFormat>("--format")
        {
            Description = "jsonl, or csv for spreadsheets.",
            DefaultValueFactory = static _ => FileFormat.Jsonl,
            HelpName = "FORMAT",
        };
        var file = Symbols.Value<FileInfo?>("--file", "FILE", "The file; standard output when left out.");
        return DataCommand.Create(
            "export", "Writes keys with their values, for kv import and other programs.", [bucket, format, file, properties], console,
            async (parsed, cluster, cancellationToken) =>
        {
            var from = parsed.GetValue(bucket) is { Length: > 0 } named ? named : await BucketExport.ListAsync(cluster, cancellationToken);
            var (watch, keys, unread) = (Stopwatch.StartNew(), 0L, new List<string>());
            var progress = new ProgressLine(console.Error, console.IsErrorTerminal);
            using var target = parsed.GetValue(file) is { } path ? new OutputFile(path.FullName) : null;
            var (output, isCsv) = (target?.Stream ?? console.Output, parsed.GetValue(format) == FileFormat.Csv);
            await using (IEntryWriter writer = isCsv ? new CsvEntryWriter(output) : new JsonLinesWriter(output))
            {
                foreach (var name in from)
                {
                    unread.AddRange(await BucketExport.ReadAsync(
                        cluster,
                        name,
                        parsed.GetValue(properties),
                        entry =>
                        {
                            if (!entry.IsProperties) keys++;
                            progress.Show(() => RateText.Of(keys, "keys", watch.Elapsed, null));
                            return writer.WriteAsync(entry, cancellationToken);
                        },
                        cancellationToken));
                }

                await writer.FlushAsync(cancellationToken);
            }

            // The old file may have the last good copy of an unread value.
            var keepsOld = unread.Count > 0 && target is { HasOldFile: true };
            if (!keepsOld) target?.Commit();
            progress.Say(keepsOld
                ? "Some values could not be read, so the file stays as it was. To export the others, name a new file."
                : string.Create(CultureInfo.InvariantCulture, $"{keys:N0} keys exported, in {BackupCommand.Seconds(watch.Elapsed)}"));
            foreach (var problem in unread) await console.SayAsync($"kv: not exported: {problem}");
            return unread.Count == 0 ? ExitCode.Done : ExitCode.Failed;
        });
    }
}
