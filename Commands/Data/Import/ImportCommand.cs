using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Commands.Data.FromRedis;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Import;

/// <summary><c>kv import</c>: brings files of keys, or the keys of a Redis, into a cluster.</summary>
internal static class ImportCommand
{
    private const string StandardInput = StandardStreams.Dash;

    /// <summary>The rest is only counted.</summary>
    private const int MostProblems = 20;

    public static Command Create(DataConsole console)
    {
        var files = new Argument<string[]>("FILE")
        {
            Description = "JSON, JSON lines, CSV or Redis' RDB, also with gzip; - is standard input. Or a server: redis://HOST:PORT.",
            Arity = ArgumentArity.OneOrMore,
        };
        var bucket = Symbols.Value<string?>("--bucket", "BUCKET", "The bucket of all keys; when left out the files say it.");
        var format = Symbols.Value<FileFormat?>("--format", "FORMAT", "jsonl (any JSON) or csv; when left out the first character tells.");
        var keyColumn = Symbols.Value<string?>(
            "--key-column", "NAME", "The column or field with the keys; 'key', 'id' or '_id' when left out.");
        var table = Symbols.Value<string?>("--table", "NAME", "The table to take from a DynamoDB batch; all when left out.");
        var valueColumn = Symbols.Value<string?>(
            "--value-column", "NAME",
            "The column or field with the values; 'value' when left out, or else the whole row as a JSON object.");
        var encoding = new Option<Encoding?>("--encoding")
        {
            Description = "The code page of old files, such as windows-1252. UTF-8 and UTF-16 need none.",
            HelpName = "NAME",
            CustomParser = static result =>
            {
                try
                {
                    return TextInput.EncodingOf(result.Tokens[0].Value);
                }
                catch (CommandException exception)
                {
                    result.AddError(exception.Message);
                    return null;
                }
            },
        };
        var absent = new Option<bool>("--if-absent") { Description = "Leaves keys alone that have a value." };
        var keepGoing = new Option<bool>("--keep-going") { Description = "Goes on after a problem; when left out the first one ends it." };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only counts the rows, and names bad ones. It needs no cluster." };
        var partial = new Option<bool>("--partial")
        {
            Description = "Accepts a part of the data, such as one page of a dump, or a Redis without its functions. Otherwise that fails.",
        };
        var scan = new Option<bool>("--scan") { Description = "Reads a Redis server key by key, so that it need not make a snapshot." };
        var authority = Symbols.Value<string?>("--redis-ca", "FILE", "The authority of a rediss:// server; the machine's when left out.");
        var certificate = Symbols.Value<string?>("--redis-cert", "FILE", "The client certificate for a rediss:// server, in PEM.");
        var key = Symbols.Value<string?>("--redis-key", "FILE", "The private key of that certificate, if its file does not have it.");
        Symbol[] symbols =
        [
            files, bucket, format, keyColumn, valueColumn, table, encoding, absent, keepGoing, partial, dryRun, scan, authority,
            certificate, key,
        ];
        const string description = "Imports files or a Redis server. Safe to repeat; see docs/reference/import.md.";
        return DataCommand.Create("import", description, symbols, console, async (parsed, cluster, cancellationToken) =>
        {
            var how = new EntryFile(
                parsed.GetValue(bucket), parsed.GetValue(format), parsed.GetValue(encoding), parsed.GetValue(keyColumn),
                parsed.GetValue(valueColumn));
            var mode = new ImportMode(
                parsed.GetValue(absent), parsed.GetValue(keepGoing), parsed.GetValue(dryRun), parsed.GetValue(scan),
                new(parsed.GetValue(authority), parsed.GetValue(certificate), parsed.GetValue(key)));
            how = how with { Table = parsed.GetValue(table), AllowsPart = parsed.GetValue(partial) };
            return await ImportAsync(parsed.GetValue(files)!, how, cluster, mode, console, cancellationToken);
        });
    }

    private static string? ProblemOf(Exception exception) => exception switch
    {
        EndOfStreamException => "The server closed the connection.",
        CommandException or IOException => exception.Message,
        InvalidDataException => "The gzip data is cut off or damaged.",
        OutOfMemoryException =>
            $"A row does not fit the memory limit of this process, {GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >> 20} MiB.",
        _ => null,
    };

    private static long LengthOf(string file) => file == StandardInput || RedisUrl.IsMeant(file) ? 0 : new FileInfo(file).Length;

    /// <summary>Checks all arguments before the first one is begun. Returns the server of each; null for a file.</summary>
    private static RedisUrl?[] ServersOf(string[] files, ImportMode mode)
    {
        var password = Environment.GetEnvironmentVariable(RedisUrl.PasswordVariable);
        var servers = Array.ConvertAll(files, file => RedisUrl.IsMeant(file) ? RedisUrl.Parse(file, password) : null);
        foreach (var missing in files.Where((file, i) => servers[i] is null && file != StandardInput && !File.Exists(file)))
            throw new CommandException($"There is no file {missing}.");
        var misuse = mode switch
        {
            { Scans: true } when servers.All(static url => url is null) => "--scan is for a server: redis://HOST:PORT.",
            { Tls: (_, null, not null) } => "--redis-key needs --redis-cert.",
            { Tls: not (null, null, _) } when !servers.Any(static url => url is { IsTls: true }) =>
                "--redis-ca and --redis-cert are for a server with TLS: rediss://HOST:PORT.",
            _ => null,
        };
        return misuse is null ? servers : throw new CommandException(misuse, ExitCode.WrongCommandLine);
    }

    private static async Task<int> ImportAsync(
        string[] files, EntryFile how, Cluster cluster, ImportMode mode, DataConsole console, CancellationToken cancellationToken)
    {
        var (servers, shards, target) = (ServersOf(files, mode), new RedisShards(), new RedisTarget(cluster.Http, mode.KeepsExisting));
        var (watch, current, isWhole, badLines) = (Stopwatch.StartNew(), "", true, 0L);
        var progress = new ProgressLine(console.Error, console.IsErrorTerminal);
        using var repeats = new RepeatedKeys(Path.GetTempPath());
        using var collisions = new KeyCollisions(Path.GetTempPath());
        using var inputs = new ImportFiles(files, console.Input);
        var lacks = await inputs.FindLacksAsync(how, cancellationToken);
        foreach (var lack in lacks) progress.Say(TerminalText.Lines($"kv: {(how.AllowsPart ? "warning: " : "")}{lack}"));
        if (lacks.Count > 0 && !how.AllowsPart)
            throw new CommandException("Nothing was imported. Name all pages in their order, or add --partial to import these alone.");
        var keys = new KeyImporter(cluster.Client, mode.KeepsExisting, new ClusterTime());
        var importer = new Importer(cluster.Client.Bulk, keys, target, repeats, collisions, Report, mode.KeepsGoing);
        how = how with { Warn = warning => progress.Say(TerminalText.Lines($"kv: {current}: warning: {warning}")) };
        long read = 0, length = files.Sum(LengthOf);
        foreach (var (place, (file, server)) in files.Zip(servers).Index())
        {
            if (!isWhole && !mode.KeepsGoing) break;
            current = server?.ToString() ?? ImportFiles.Describe(file);
            await using var stream = server is null ? inputs.Open(place) : Stream.Null;
            try
            {
                var rows = await RowsAsync(server, stream);
                isWhole &= await (mode.IsDry
                    ? importer.CheckAsync(rows, cancellationToken) : importer.ImportAsync(rows, cancellationToken));
            }
            catch (Exception closed) when (closed is IOException or ObjectDisposedException && cancellationToken.IsCancellationRequested)
            {
                // Closing the socket is what ends a wait for a server.
                throw new OperationCanceledException(cancellationToken);
            }
            catch (Exception exception) when (ProblemOf(exception) is { } problem)
            {
                // The file as a whole cannot be read, or its rest.
                progress.Say(TerminalText.Lines($"kv: {current}: {problem}"));
                isWhole = false;
            }

            read += LengthOf(file);
        }

        if (repeats.SpillFailure is { } failure)
            progress.Say($"kv: warning: Repeated keys were counted in memory, for lack of a temporary file: {failure}");
        var repeated = repeats.Count() is > 0 and var count ? $", {count:N0} {mode.RepeatText}" : "";
        progress.Say($"{(mode.IsDry ? "Dry run: " : "")}{importer.Counts}{repeated}, in {BackupCommand.Seconds(watch.Elapsed)}");
        if (!how.AllowsPart && collisions.Count() is > 0 and var lost)
            throw new CommandException(
                $"{lost:N0} record(s) are left out, because a different one has the same key. Name unique fields with --key-column, "
                + "such as _id or PARTITION,SORT. To keep only one for each key, add --partial.");
        if (isWhole && shards.Problem is { } gap) throw new CommandException(gap);
        if (isWhole) return importer.Counts.Problems == 0 ? ExitCode.Done : ExitCode.Failed;
        if (!mode.KeepsGoing)
            await console.SayAsync(
                "kv: it stopped there. Run it again when that is mended: what is stored stays as it is. "
                + "--keep-going passes over what is wrong.");
        return ExitCode.Failed;

        async Task<IAsyncEnumerable<FileRow>> RowsAsync(RedisUrl? server, Stream stream)
        {
            var redis = new RedisImport(current, how, mode, target, importer.Counts, progress);
            if (server is not null) return Watched(redis.ReadServerAsync(server, shards, cancellationToken), () => redis.Part);
            var input = await TextInput.OpenAsync(stream, how.Encoding, cancellationToken);
            // Empty text has no rows, but an empty dump is cut off.
            return input.IsRdb || (input.Sample.Length == 0 && Path.GetFileName(current).Contains(".rdb", StringComparison.Ordinal))
                ? Watched(redis.ReadFileAsync(stream, input.Reader.AsStream(), cancellationToken), () => redis.Part)
                : Watched(await how.ReadAsync(input, cancellationToken), () => PartOf(stream));
        }

        async IAsyncEnumerable<FileRow> Watched(IAsyncEnumerable<FileRow> rows, Func<double?> part)
        {
            await foreach (var row in rows)
            {
                progress.Show(() => RateText.Of(importer.Counts.Done, "keys", watch.Elapsed, part()));
                yield return row;
            }
        }

        double? PartOf(Stream stream) => length == 0 || !stream.CanSeek ? null : (double)(read + stream.Position) / length;

        void Report(long line, string problem)
        {
            // A Redis key has no line to look up, so each one is named.
            if (line == 0) progress.Say(TerminalText.OneLine($"kv: {current}, {problem}"));
            else if (Interlocked.Increment(ref badLines) is <= MostProblems and var number)
            {
                progress.Say(TerminalText.Lines(string.Create(CultureInfo.InvariantCulture, $"kv: {current}, line {line}, {problem}")));
                if (number == MostProblems) progress.Say("kv: further problems are only counted.");
            }
        }
    }
}

/// <summary>How an import runs. The last two members are for Redis servers.</summary>
internal sealed record ImportMode(bool KeepsExisting, bool KeepsGoing, bool IsDry, bool Scans, RedisTls Tls)
{
    /// <summary>What became of the rows whose key an earlier row had.</summary>
    public string RepeatText => KeepsExisting ? $"{(IsDry ? "would be " : "")}skipped as duplicate(s) of an earlier row"
        : $"{(IsDry ? "would replace" : "replaced")} an earlier row with the same key";
}
