using System.Reflection;
using OrleansKv.Commands.Backup.Repositories;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Plans;

namespace OrleansKv.Commands.Backup;

/// <summary><c>kv backup</c>: writes a running cluster to one stream or a repository, verifies those, or copies data directories.</summary>
internal sealed class BackupCommand
{
    private readonly Argument<string> _target = new("TARGET")
    {
        Description = "The file, - for standard output, or a repository. For a copy of data directories: an empty directory, or none yet.",
    };

    private readonly Option<DirectoryInfo?> _data = new("--data")
    {
        Description = "Copies this data directory of all nodes, or of one. When left out: data or data/cluster, if it fits the cluster.",
    };

    private readonly Option<bool> _stream = new("--stream")
    {
        Description = "Reads the cluster over the network into one file, even if its data is here. The default where it is not.",
    };

    private readonly Option<bool> _verify = new("--verify")
    {
        Description = "Makes no backup, but checks the file or repository, or - for standard input. It needs no cluster.",
    };

    private readonly Option<bool> _repository = new("--repository")
    {
        Description = "Adds a restore point to the directory TARGET: only the changes, if it has one. The default if it has.",
    };

    private readonly Option<bool> _full = new("--full") { Description = "Makes that point a full backup." };

    private readonly Option<bool> _follow = new("--follow") { Description = "Adds a restore point every minute, until Ctrl-C." };

    private readonly Option<TimeSpan?> _every =
        Symbols.Duration("--every", "With --follow: another interval than a minute, such as 10s or 1h.");

    private readonly Option<bool> _list = new("--list") { Description = "Makes no backup, but lists the repository's restore points." };

    private readonly Option<TimeSpan?> _prune = Symbols.Duration(
        "--prune", "Keeps only the points for this long before the last one, such as 14d. Alone, it makes no backup.");

    private readonly Option<bool> _allowIncomplete = new("--allow-incomplete")
    {
        Description = "Saves what is left if too many replicas are missing. The file says so, and the exit code is 1.",
    };

    private readonly Option<int> _wait = Symbols.Number("--wait", "Seconds to wait for a node that is needed.", 60, 1, 86_400);

    private readonly Option<Uri[]> _fallbacks = new("--fallback-url")
    {
        Description = "Another front door of the cluster, for when the first fails. May be repeated.",
        HelpName = "URL",
        CustomParser = static result =>
            [.. result.Tokens.Select(token => ClusterUrl.Read(token.Value, "--fallback-url", result.AddError)).OfType<Uri>()],
    };

    private readonly TextWriter _output;
    private readonly TextWriter _error;
    private readonly DataConsole _console;

    private BackupCommand(TextWriter output, TextWriter error, DataConsole console) =>
        (_output, _error, _console) = (output, error, console);

    public static string Version =>
        typeof(BackupCommand).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    public static Command Create(TextWriter output, TextWriter error, DataConsole console) =>
        new BackupCommand(output, error, console).Build();

    /// <summary>A time for people.</summary>
    public static string Seconds(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.0} s");

    /// <summary>Checks a stream to its end, and returns the exit code.</summary>
    public static async Task<int> VerifyAsync(
        Stream stream, string name, TextWriter output, ProgressLine progress, CancellationToken cancellationToken)
    {
        var reader = await BackupReader.OpenAsync(stream, name, cancellationToken);
        var count = 0L;
        var summary = await reader.VerifyAsync(
            (_, _, records) =>
            {
                Interlocked.Add(ref count, records.Length);
                progress.Show(() => $"{count} records checked");
            },
            cancellationToken);
        progress.Clear();
        await output.WriteLineAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"{name}: {Describe(reader.Header, summary)}, as of {summary.Moment?.Time ?? reader.Header.Began:u}"));
        var exitCode = Report(summary, progress);
        if (reader.Header.Parent is not null)
        {
            progress.Say("kv: This is an undamaged increment, but no backup by itself. Verify the directory of its repository.");
            exitCode = ExitCode.Failed;
        }

        await output.WriteLineAsync(exitCode == ExitCode.Done ? "ok" : "INCOMPLETE");
        return exitCode;
    }

    private static string Describe(BackupHeader header, BackupSummary summary) => TerminalText.Lines(string.Create(
        CultureInfo.InvariantCulture, $"{summary.Records:N0} records of cluster {header.Cluster} ({header.Catalog.Cluster})"));

    public static int Report(BackupSummary summary, ProgressLine progress)
    {
        foreach (var warning in summary.Warnings) progress.Say(TerminalText.Lines($"Warning: {warning}"));
        foreach (var gap in summary.Gaps) progress.Say(TerminalText.Lines($"kv: The backup is incomplete. {gap}"));
        return summary.Gaps.IsEmpty ? ExitCode.Done : ExitCode.Failed;
    }

    private static bool IsGiven(ParseResult parsed, string option) => parsed.GetResult(option) is { Tokens.Count: > 0 };

    private static CommandException Misuse(string message) => new(message, ExitCode.WrongCommandLine);

    private Command Build()
    {
        var command = new Command("backup", "Backs up a cluster into one file or a repository, or copies data directories.")
        {
            _target, _stream, _repository, _full, _follow, _every, _list, _prune, _verify, _allowIncomplete, _wait, _fallbacks, _data,
        };
        var door = DoorOptions.OfMachine(command);
        command.SetAction((parsed, cancellationToken) => RunAsync(parsed, door, cancellationToken));
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, DoorOptions doors, CancellationToken cancellationToken)
    {
        var (target, data) = (parsed.GetValue(_target)!, parsed.GetValue(_data));
        if (string.IsNullOrWhiteSpace(target)) throw Misuse("TARGET is empty.");
        var (hasUrl, hasPort) = (IsGiven(parsed, "--url"), IsGiven(parsed, "--port"));
        var isStream = parsed.GetValue(_stream) || parsed.GetValue(_allowIncomplete) || IsGiven(parsed, _wait.Name)
            || IsGiven(parsed, _fallbacks.Name);
        var (follows, lists, age) = (parsed.GetValue(_follow), parsed.GetValue(_list), parsed.GetValue(_prune));
        var addsPoint = parsed.GetValue(_repository) || parsed.GetValue(_full) || follows;
        if (parsed.GetValue(_every) is { } every && (!follows || every < TimeSpan.FromSeconds(1) || every > TimeSpan.FromDays(7)))
            throw Misuse("--every needs --follow, and must be 1s to 7d.");
        if (parsed.GetValue(_verify) || lists)
        {
            // Otherwise a job that means "back up, then verify" would report success for yesterday's file.
            var what = lists ? "--list shows" : "--verify checks";
            if (isStream || hasUrl || hasPort || data is not null || addsPoint || age is not null || (lists && parsed.GetValue(_verify)))
                throw Misuse($"{what} a backup that exists, and takes no other option. Make the backup first.");
            if (lists) return await RepositoryAt(target, parsed).ListAsync(cancellationToken);
            return await VerifyAsync(target, parsed, cancellationToken);
        }

        var isRepository = addsPoint || age is not null || Repository.IsAt(target);
        if (isRepository && (target == StandardStreams.Dash || File.Exists(target) || data is not null || parsed.GetValue(_stream)))
            throw Misuse("A repository is a directory, and is read from the cluster. It takes neither --data nor --stream.");
        if (age is not null && !addsPoint && !hasUrl && !hasPort)
            return await RepositoryAt(target, parsed).PruneAsync(age.Value, cancellationToken);
        isStream |= isRepository;
        // Whoever names a .kvb file does not mean a copy of data that happens to lie here.
        isStream |= target == StandardStreams.Dash || (data is null && target.EndsWith(".kvb", StringComparison.Ordinal));
        if (isStream && data is not null)
            throw Misuse("With --data, TARGET must be a directory, and the options for one file do not apply. For one file, use --url.");
        var door = doors.Read(parsed);
        var hasVariable = !hasUrl && !hasPort && ClusterUrl.OfVariable() is not null;
        var namesCluster = hasUrl || hasPort || hasVariable;
        if (!isStream && (data is not null || !namesCluster || DirectoryBackup.HasUsualData))
        {
            var copy = await DirectoryBackup.PrepareAsync(data, door, cancellationToken);
            // Data that merely lies here stands for a named cluster only if it is all of that cluster's.
            if (data is not null || !namesCluster || copy.IsWholeCluster)
            {
                if (copy.CheckOwner(isDataNamed: data is not null, hasUrl, hasPort, hasVariable) is { } warning)
                    await _error.WriteLineAsync(warning);
                return await copy.RunAsync(new DirectoryInfo(target), _output, cancellationToken);
            }
        }

        var progress = new ProgressLine(_error, _console.IsErrorTerminal);
        var others = (parsed.GetValue(_fallbacks) ?? []).Select(url => door with { Url = url });
        using var client = new BackupClient([door, .. others], PatienceOf(parsed), progress.Say);
        if (!isRepository) return await StreamAsync(target, client, progress, parsed, cancellationToken);
        var (repository, isFull) = (RepositoryAt(target, parsed, progress), parsed.GetValue(_full));
        if (follows)
            return await repository.FollowAsync(client, isFull, parsed.GetValue(_every) ?? TimeSpan.FromMinutes(1), age, cancellationToken);
        var exitCode = await repository.AddAsync(client, isFull, cancellationToken);
        return exitCode == ExitCode.Done && age is not null ? await repository.PruneAsync(age.Value, cancellationToken) : exitCode;
    }

    private TimeSpan PatienceOf(ParseResult parsed) => TimeSpan.FromSeconds(parsed.GetValue(_wait));

    private RepositoryCommand RepositoryAt(string target, ParseResult parsed, ProgressLine? progress = null) =>
        new(new Repository(target), _output, progress ?? new ProgressLine(_error, _console.IsErrorTerminal), PatienceOf(parsed))
        {
            AllowsGaps = parsed.GetValue(_allowIncomplete),
        };

    private async Task<int> VerifyAsync(string target, ParseResult parsed, CancellationToken cancellationToken)
    {
        if (Repository.IsAt(target)) return await RepositoryAt(target, parsed).VerifyAsync(cancellationToken);
        var isPiped = target == StandardStreams.Dash;
        if (isPiped && _console.IsInputTerminal) throw Misuse("Standard input is a terminal. Name a file, or pipe a backup in.");
        if (!isPiped && Directory.Exists(target))
            throw Misuse($"{target} has no restore point. Check a copy of data with 'kv store check {target}'.");
        await using var file = isPiped ? null : File.OpenRead(target);
        var progress = new ProgressLine(_error, _console.IsErrorTerminal);
        return await VerifyAsync(file ?? _console.Input, isPiped ? "The input" : target, _output, progress, cancellationToken);
    }

    private async Task<int> StreamAsync(
        string target, BackupClient client, ProgressLine progress, ParseResult parsed, CancellationToken cancellationToken)
    {
        var isPiped = target is StandardStreams.Dash or "/dev/stdout" or "/dev/fd/1" or "/proc/self/fd/1";
        if (isPiped && _console.IsOutputTerminal) throw Misuse("Standard output is a terminal. Name a file, or pipe the backup on.");
        var watch = Stopwatch.StartNew();
        using var file = isPiped ? null : new OutputFile(target, isPrivate: true);
        var (writer, place) = (new BackupWriter(file?.Stream ?? _console.Output), isPiped ? "standard output" : Path.GetFullPath(target));
        var backup = new ClusterBackup(client, writer, PatienceOf(parsed), parsed.GetValue(_allowIncomplete), progress);
        try
        {
            var (header, summary) = await backup.RunAsync(cancellationToken);
            file?.Commit();
            if (summary.Gaps.IsEmpty) await client.CompleteAsync(header.Catalog.Cluster, header.Began, cancellationToken);
            progress.Clear();
            await (isPiped ? _error : _output).WriteLineAsync(
                $"Backed up {Describe(header, summary)}, {PlanText.Bytes(writer.Length)}, in {Seconds(watch.Elapsed)} to {place}");
            return Report(summary, progress);
        }
        catch (IOException exception)
        {
            throw new CommandException($"The backup could not be written to {place}: {exception.Message}");
        }
        finally
        {
            progress.Clear();
        }
    }
}
