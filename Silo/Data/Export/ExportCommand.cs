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
        var file = new Option<FileInfo?>("--file") { Description = "The file; standard output when left out.", HelpName = "FILE" };
        return DataCommand.Create(
            "export", "Writes keys with their values, for kv import and other programs.", [bucket, format, file, properties], console,
            async (parsed, cluster, cancellationToken) =>
        {
            var from = parsed.GetValue(bucket) is { Length: > 0 } named ? named : await BucketExport.ListAsync(cluster, cancellationToken);
            var (watch, keys, unread) = (Stopwatch.StartNew(), 0L, new List<string>());
            var progress = new ProgressLine(console.Error, console.IsErrorTerminal);
            await WriteAsync(parsed.GetValue(file), console, async output =>
            {
                await using IEntryWriter writer = parsed.GetValue(format) == FileFormat.Csv ? new CsvEntryWriter(output)
                    : new JsonLinesWriter(output);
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
            });
            progress.End(
                string.Create(CultureInfo.InvariantCulture, $"{keys:N0} keys exported, in {BackupCommand.Seconds(watch.Elapsed)}"));
            foreach (var problem in unread) await console.SayAsync($"kv: not exported: {problem}");
            return unread.Count == 0 ? ExitCode.Done : ExitCode.Failed;
        });
    }

    /// <summary>A failure leaves the file as it was.</summary>
    private static async Task WriteAsync(FileInfo? file, DataConsole console, Func<Stream, Task> write)
    {
        using var output = file is null ? null : new OutputFile(file.FullName);
        await write(output?.Stream ?? console.Output);
        output?.Commit();
    }
}
