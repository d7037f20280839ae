using Microsoft.Win32.SafeHandles;
using OrleansKv.Commands.Backup.Repositories;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Primitives.Rules;
using OrleansKv.Services.Backup;

namespace OrleansKv.Commands.Backup;

/// <summary><c>kv restore</c>: its command line, its input, and its question.</summary>
internal static class RestoreCommand
{
    /// <remarks><paramref name="console"/>: null for the process's own.</remarks>
    public static Command Create(TextWriter output, TextWriter error, DataConsole? console)
    {
        var backups = new Argument<string[]>("FILE")
        {
            Description = "The backup: a file, - for standard input, a repository, or the directories that its machines have made.",
            Arity = ArgumentArity.OneOrMore,
        };
        var bucket = new Option<string?>("--bucket") { Description = "Restores only this bucket.", HelpName = "BUCKET" };
        var prefix = new Option<string?>("--prefix") { Description = "Restores only its keys that begin with this.", HelpName = "PREFIX" };
        var name = new Option<string?>("--as") { Description = "Puts its keys into this other bucket.", HelpName = "BUCKET" };
        var at =
            Symbols.Value<string?>("--at", "TIME", "Takes a repository's last point up to this time, such as 14:05. Local without a zone.");
        var keys = new Option<bool>("--access-keys") { Description = "Also adds the backup's access keys, as the last step." };
        var replace = new Option<bool>("--replace")
        {
            Description = "Makes the bucket or prefix as it was: also undoes later writes and deletes, and deletes later keys.",
        };
        var yes = new Option<bool>("--yes") { Description = "Replaces, or merges into other data. A script must say so; a terminal asks." };
        var command = new Command("restore", "Brings a backup, or one bucket of it, into a running cluster of any size.")
        {
            backups, at, bucket, prefix, name, replace, keys, yes,
        };
        var door = DoorOptions.OfClusterOrPort(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (paths, screen) = (parsed.GetValue(backups)!, console ?? DataConsole.OfProcess());
            var selection = Select(parsed.GetValue(bucket), parsed.GetValue(prefix), parsed.GetValue(name));
            if (parsed.GetValue(replace)) CheckReplace(selection, parsed.GetValue(keys));
            var isPiped = paths is [StandardStreams.Dash];
            var typed = parsed.GetValue(at);
            var repository = paths is [var path] && !isPiped && Repository.IsAt(path) ? new Repository(path) : null;
            // A wrong text is refused before any request. Which day a time without a date means is for the cluster's clock to say.
            if (typed is not null) PointTime.Parse(typed, LocalZone.Find(), DateTimeOffset.UtcNow);
            if (typed is not null && repository is null) throw Misuse("--at needs a repository: a directory of 'kv backup --repository'.");
            if (isPiped && screen.IsInputTerminal) throw Misuse("Standard input is a terminal. Pipe a backup in, or name its file.");
            await using var progress = new RestoreProgress(error, screen.IsErrorTerminal, TimeProvider.System);
            var cluster = door.Read(parsed);
            using var client = new RestoreClient(cluster, progress.Fail);
            if (typed is not null) await client.CheckAsync(cancellationToken);
            var time = typed is null ? (DateTimeOffset?)null : PointTime.Parse(typed, LocalZone.Find(), client.Time.Now);
            await using var source = isPiped
                ? new StreamSource(console?.Input ?? OpenInput(), "Standard input", selection)
                : repository is null ? Find(paths, selection) : new RepositorySource(repository, time, client.Time, selection);
            if (parsed.GetValue(replace)) return await ReplaceAsync();
            var run = new RestoreRun(source, selection, client, progress) { WithAccessKeys = parsed.GetValue(keys) };
            if (await run.PrepareAsync(cancellationToken) is { } risk)
            {
                progress.Say(risk);
                progress.Begin(null);
                if (!parsed.GetValue(yes)) await ConfirmMergeAsync();
            }

            return await run.RunAsync(output, cancellationToken);

            async Task ConfirmMergeAsync()
            {
                var agrees = await AskAsync("Restore anyway? This cannot be undone. [y/N] ");
                var advice = selection.NewName is null ? "Check the cluster and the backup" : "Choose another name";
                if (agrees is null) throw Misuse($"Nothing was restored. {advice}, or add --yes.");
                if (agrees is false) throw new CommandException("Nothing was restored.");
            }

            async Task<int> ReplaceAsync()
            {
                // Such a source has several states of a key, and only a merge on the replicas tells which one counts.
                if (source.DistinctKeys is not null)
                    throw Misuse("--replace cannot use backups of directories. Restore them into a new cluster, and back that up.");
                using var pages = new BackupClient([cluster], Patience.Longest, progress.Say);
                using var replacing = new ReplaceRun(source, selection, client, pages, progress);
                foreach (var line in await replacing.PrepareAsync(cancellationToken)) await output.WriteLineAsync(line);
                var agrees = parsed.GetValue(yes) ? true
                    : await AskAsync(replacing.HasWork ? "Replace them? What they hold now is lost. [y/N] " : null);
                if (agrees is null) throw Misuse("Nothing was changed. There is no terminal to ask at: add --yes to replace the keys.");
                if (agrees is false) throw new CommandException("Nothing was changed.");
                return await replacing.RunAsync(output, cancellationToken);
            }

            // Null without a terminal. With one, no question counts as agreed.
            async Task<bool?> AskAsync(string? question)
            {
                await using var terminal = console is null && isPiped ? OpenTerminal() : null;
                var answers = !screen.IsErrorTerminal ? null : screen.IsInputTerminal ? screen.Input : terminal;
                return answers is null ? null : question is null || await AgreesAsync(question, answers, error, cancellationToken);
            }
        });
        return command;
    }

    private static CommandException Misuse(string message) => new(message, ExitCode.WrongCommandLine);

    private static RestoreSelection Select(string? bucket, string? prefix, string? name)
    {
        if (bucket is null) return (prefix ?? name) is null ? new() : throw Misuse("--prefix and --as need --bucket.");
        if (prefix is "") throw Misuse("--prefix is empty. Leave it out to restore all keys.");
        if (RequestRules.CheckBucket(bucket) is { } wrong) throw Misuse($"--bucket: {wrong.Detail}");
        return RequestRules.CheckBucket(name ?? bucket) is { } bad ? throw Misuse($"--as: {bad.Detail}") : new(bucket, prefix ?? "", name);
    }

    private static void CheckReplace(RestoreSelection selection, bool withAccessKeys)
    {
        if (selection.Bucket is null) throw Misuse("--replace needs --bucket.");
        if (selection.NewName is not null) throw Misuse("--replace takes a bucket back to its own keys, and cannot be used with --as.");
        if (withAccessKeys) throw Misuse("--replace cannot be used with --access-keys. Restore those with another command.");
    }

    private static RestoreSource Find(string[] paths, RestoreSelection selection)
    {
        if (paths.All(static path => path != StandardStreams.Dash && Directory.Exists(path)))
            return new DirectorySource([.. paths.Select(static path => new DirectoryInfo(path))], selection);
        if (Array.Find(paths, static path => path != StandardStreams.Dash && !Path.Exists(path)) is { } missing)
            throw new CommandException($"There is no file or directory '{missing}'.");
        // Without a buffer, closing does not wait for a read of a stalled pipe.
        return paths is [var file]
            ? new StreamSource(new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0), file, selection)
            : throw Misuse("A backup file holds a whole cluster: name only one. Several are for the directories of several machines.");
    }

    /// <summary>The console's own stream cannot seek, so a redirected file could not be verified first.</summary>
    private static Stream OpenInput() => OperatingSystem.IsWindows()
        ? Console.OpenStandardInput()
        : new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, bufferSize: 0);

    /// <summary>The keyboard, while standard input is the backup; null if the process has none.</summary>
    private static FileStream? OpenTerminal()
    {
        try
        {
            return new FileStream(OperatingSystem.IsWindows() ? "CONIN$" : "/dev/tty", FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static async Task<bool> AgreesAsync(string question, Stream answers, TextWriter error, CancellationToken cancellation)
    {
        await error.WriteAsync(question);
        using var input = new StreamReader(answers, leaveOpen: true);
        // A read of the terminal ignores the token.
        var answer = await input.ReadLineAsync(cancellation).AsTask().WaitAsync(cancellation);
        return answer?.Trim().ToLowerInvariant() is "y" or "yes";
    }
}
