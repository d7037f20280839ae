using System.Runtime.CompilerServices;
using OrleansKv.Client;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Commands.Data.FromRedis;
using OrleansKv.Commands.Data.FromRedis.Rdb;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Rules;
using OrleansKv.Redis;
using OrleansKv.Redis.Listener.Keyspace;

namespace OrleansKv.Commands.Data.Import;

/// <summary>Makes rows of the keys of one Redis file or server. It names and counts those that do not fit, and goes on.</summary>
internal sealed class RedisImport(
    string source, EntryFile how, ImportMode mode, RedisTarget target, ImportCounts counts, ProgressLine progress)
{
    private readonly Dictionary<string, string?> _problemOfBucket = [];
    private readonly Stopwatch _sinceLimits = new();
    private ImportLimits _limits = null!;
    private bool _hasCluster;
    private long _total;
    private long _read;

    /// <summary>Which part of the keys has been read; null if their number is not known.</summary>
    public double? Part => _total == 0 ? null : (double)_read / _total;

    /// <summary>By the cluster's clock, in Unix milliseconds.</summary>
    private long Now => _limits.Now + _sinceLimits.ElapsedMilliseconds;

    /// <param name="file">The file as it was opened.</param>
    /// <param name="content">All of its content, for a file that cannot seek.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    public async IAsyncEnumerable<FileRow> ReadFileAsync(
        Stream file, Stream content, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await BeginAsync(cancellationToken);
        await using var copy = file.CanSeek ? null : RedisSnapshot.CreateFile();
        if (copy is not null) await content.CopyToAsync(copy, cancellationToken);
        file = copy ?? file;
        var (reader, databases) = Check(file, null, cancellationToken);
        const string commands = "This append-only file (AOF) has commands after its snapshot, and an import does not run them. "
            + "Let Redis load it, and import from that server, or the file that SAVE writes.";
        if (reader.HasCommands && !mode.KeepsGoing) throw new CommandException(commands);
        if (reader.IsOfCluster) AllowPart("This file is from one node of a Redis Cluster, so it lacks the keys of the other shards.");
        if (reader is { IsBaseOfAof: true, HasCommands: false })
            AllowPart("This is the base of an append-only file (AOF). Later writes are in its .incr.aof files, which are not read.");
        await foreach (var row in RowsAsync(RedisSnapshot.Open(file, _limits, cancellationToken).ReadFile(), databases, cancellationToken))
            yield return row;
        Report(reader.Omissions);
        if (reader.HasCommands) throw new CommandException(commands);
    }

    public async IAsyncEnumerable<FileRow> ReadServerAsync(
        RedisUrl url, RedisShards shards, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await BeginAsync(cancellationToken);
        var (file, databases) = await TrySnapshotAsync(url, shards, cancellationToken);
        await using var snapshot = file;
        using var server = snapshot is null ? await RedisConnection.OpenAsync(url, mode.Tls, cancellationToken) : null;
        IEnumerable<RedisKey> keys;
        Omissions omissions;
        if (snapshot is not null)
        {
            var reader = RedisSnapshot.Open(snapshot, _limits, cancellationToken);
            (keys, omissions) = (Of(url.Database, reader), reader.Omissions);
        }
        else
        {
            var scan = new RedisScan(server!, _limits, () => Now, cancellationToken);
            var found = url.Database is { } only ? [only] : scan.FindDatabases();
            if (!scan.FindOmissions()) Warn("The user may not run FUNCTION LIST, so it is not known whether functions are left out.");
            (keys, databases, omissions) = (scan.Read(found), found.Count, scan.Omissions);
        }

        await foreach (var row in RowsAsync(keys, databases, cancellationToken)) yield return row;
        Report(omissions);
    }

    private static IEnumerable<RedisKey> Of(int? database, RdbReader reader) =>
        reader.ReadFile().Where(key => database is null || key.Database == database);

    private async Task BeginAsync(CancellationToken cancellationToken)
    {
        if (how is not { Format: null, Encoding: null, KeyColumn: null, ValueColumn: null, Table: null })
            throw new CommandException("--format, --encoding, --key-column, --value-column and --table do not apply to Redis data.");
        try
        {
            (_limits, _hasCluster) = (await target.DescribeAsync(waits: !mode.IsDry, cancellationToken), true);
        }
        catch (KvException failure) when (mode.IsDry)
        {
            Warn($"The keys are checked against the default limits, because the cluster did not tell its own: {failure.Message}");
            var (prefix, count) = DatabaseNames.Default;
            _limits = new(prefix, count, new CoordinationOptions().MaxValueBytes, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())
            {
                MaxCollectionBytes = ImportLimits.LargestCollection,
            };
        }

        _sinceLimits.Start();
        if (how.Bucket is { } bucket && !new DatabaseNames(_limits.BucketPrefix, _limits.Databases).Contains(bucket))
            throw new CommandException(
                $"--bucket must name a Redis database: {_limits.BucketPrefix}0 to {_limits.BucketPrefix}{_limits.Databases - 1}.");
    }

    /// <summary>A checked snapshot and its number of databases; no file if the server has to be scanned.</summary>
    private async Task<(Stream? File, int Databases)> TrySnapshotAsync(RedisUrl url, RedisShards shards, CancellationToken token)
    {
        using var server = await RedisConnection.OpenAsync(url, mode.Tls, token);
        shards.Note(server, url);
        // A snapshot would not show a wrong number. A user who may only replicate cannot ask.
        if (url.Database > 0 && server.Call("SELECT", $"{url.Database}").Error is { } error && RedisScan.IsBeyondLastDatabase(error))
            throw new CommandException($"The server has no database {url.Database}.");
        if (mode.Scans) return default;
        Stream? file = null;
        try
        {
            progress.Show(static () => "getting a snapshot from the server");
            using (server) RedisSnapshot.Download(server, file = RedisSnapshot.CreateFile());
            return (file, Check(file, url.Database, token).Databases);
        }
        catch (Exception exception) when (exception is CommandException or IOException && !token.IsCancellationRequested)
        {
            file?.Dispose();
            Warn($"SYNC gave no snapshot. {exception.Message} The keys are read one by one, so writes during the import may be missed.");
            return default;
        }
    }

    /// <summary>Reads all of a file, so that damage is found before anything is written.</summary>
    private (RdbReader Reader, int Databases) Check(Stream file, int? database, CancellationToken cancellationToken)
    {
        var (reader, databases, total) = (RedisSnapshot.Open(file, _limits, cancellationToken), new HashSet<long>(), 0L);
        foreach (var key in Of(database, reader))
        {
            total++;
            databases.Add(key.Database);
            progress.Show(() => $"checking the snapshot: {total:N0} keys");
        }

        _total = total;
        if (!reader.HasChecksum) Warn("There is no checksum, so damage within a value cannot be found.");
        return (reader, databases.Count);
    }

    private async IAsyncEnumerable<FileRow> RowsAsync(
        IEnumerable<RedisKey> keys, int databases, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (how.Bucket is not null && databases > 1)
            throw new CommandException("--bucket takes one database, and there are several. Leave it out, or name one in a URL, as /0.");
        var (hyperLogLogs, example) = (0L, default(RedisKey));
        foreach (var key in keys)
        {
            _read++;
            var (bucket, name) = (how.Bucket ?? $"{_limits.BucketPrefix}{key.Database}", KeyNames.ToKey(key.Name.Bytes));
            if (key.ExpiresAt <= Now || key.Value == default) counts.Add(ImportOutcome.Expired);
            else if ((ProblemOf(key, name) ?? await ProblemOfAsync(bucket, cancellationToken)) is { } problem)
            {
                counts.AddProblem();
                progress.Say(TerminalText.OneLine($"kv: {source}, {key}: {problem}"));
            }
            else
            {
                if (key.Value.Bytes.AsSpan().StartsWith("HYLL"u8)) (hyperLogLogs, example) = (hyperLogLogs + 1, example ?? key);
                yield return new(0, new(bucket, name, [new(key.Value.Bytes, key.Value.MediaType, null)]) { Origin = key }, null);
            }
        }

        if (example is not null)
            Warn($"{hyperLogLogs:N0} HyperLogLog(s) are kept as strings, but OrleansKv has no PFADD or PFCOUNT. The first is {example}.");
    }

    private string? ProblemOf(RedisKey key, string name)
    {
        if (how.Bucket is null && key.Database >= _limits.Databases)
            return $"the cluster has only the databases 0 to {_limits.Databases - 1} (Kv:Redis:Databases).";
        var bytes = key.Name.IsWhole ? Encoding.UTF8.GetByteCount(name) : key.Name.Length;
        return bytes <= RequestRules.MaxKeyBytes ? key.Value.Problem
            : $"its name is too long: it takes {bytes:N0} bytes, and the limit is {RequestRules.MaxKeyBytes:N0}."
                + (bytes > key.Name.Length ? " A byte that is not UTF-8 takes three." : "");
    }

    private async ValueTask<string?> ProblemOfAsync(string bucket, CancellationToken cancellationToken) => !_hasCluster ? null
        : _problemOfBucket.TryGetValue(bucket, out var known) ? known
        : _problemOfBucket[bucket] = await target.ProblemOfAsync(bucket, cancellationToken);

    /// <summary>Like a key that does not fit, each fails the import without stopping it.</summary>
    private void Report(Omissions omissions)
    {
        foreach (var sentence in omissions.Sentences)
        {
            if (how.AllowsPart) Warn(sentence);
            else
            {
                counts.AddProblem();
                progress.Say(TerminalText.OneLine($"kv: {source}: {sentence} Add --partial to accept that."));
            }
        }
    }

    private void AllowPart(string lack) =>
        Warn(how.AllowsPart ? lack : throw new CommandException($"{lack} Import from the running Redis, or add --partial."));

    private void Warn(string warning) => how.Warn?.Invoke(warning);
}
