using OrleansKv.AntiEntropy;
using OrleansKv.Commands.Data;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Storage.Files;

namespace OrleansKv.Commands.Backup.Repositories;

/// <summary>
/// A directory of restore points. Each has two files, which never change: a backup stream, and a <see cref="StoredPoint"/>.
/// </summary>
internal sealed partial class Repository(string path)
{
    private const int RecordBytesPerFrame = 2 << 20;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);

    /// <summary>As long as a cluster keeps a tombstone by default.</summary>
    private static readonly TimeSpan TombstonesKeptFor = TimeSpan.FromDays(1);

    /// <summary>By name. A backup that follows reads only the new ones each time.</summary>
    private readonly Dictionary<string, StoredPoint> _stored = [];

    public string Path { get; } = System.IO.Path.GetFullPath(path);

    /// <summary>Oldest first. After an interrupted pruning, a full backup follows the increment that it replaces.</summary>
    public List<StoredPoint> Points { get; private set; } = [];

    /// <summary>By the number of a point that has no readable file, a sentence on that. One may stand for several in a row.</summary>
    public SortedDictionary<long, string> Unreadable { get; } = [];

    /// <summary>The number after all that files have.</summary>
    public long NextNumber { get; private set; } = 1;

    public static bool IsAt(string path) => Directory.Exists(path) && NamesIn(path).Any();

    /// <summary>Finds the points. One whose small file is missing or damaged is read from its stream.</summary>
    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        var (names, points) = (Directory.Exists(Path) ? NamesIn(Path).Distinct().ToList() : [], new List<StoredPoint>());
        Unreadable.Clear();
        foreach (var gone in _stored.Keys.Except(names).ToList()) _stored.Remove(gone);
        foreach (var name in names)
        {
            var file = FileOf(name, StoredPoint.Extension);
            if (!_stored.ContainsKey(name) && File.Exists(file)
                && StoredPoint.Read(await File.ReadAllBytesAsync(file, cancellationToken)) is { } read && read.Name == name)
                _stored[name] = read;
            try
            {
                points.Add(_stored.GetValueOrDefault(name) ?? await ReadStreamAsync(name, checksValues: true, cancellationToken));
            }
            catch (CommandException exception)
            {
                Unreadable[NumberOf(name)] = exception.Message;
            }
        }

        Points = [.. points.OrderBy(static point => point.Number).ThenBy(static point => point.Parent is null)];
        foreach (var (point, next) in Points.Zip(Points.Skip(1)).Where(static pair => pair.Second.Number > pair.First.Number + 1))
        {
            var reason = $"The points between {point.Number} and {next.Number} are missing.";
            Unreadable.TryAdd(point.Number + 1, $"{reason} If pruning was interrupted, prune again.");
        }

        NextNumber = names.Select(NumberOf).DefaultIfEmpty().Max() + 1;
    }

    /// <summary>By point, why it cannot be restored; null if its files and those that it needs are there. It reads no stream.</summary>
    public Dictionary<Guid, string?> FindMissing()
    {
        var missing = new Dictionary<Guid, string?>();
        foreach (var point in Points)
        {
            var file = new FileInfo(FileOf(point.Name, StoredPoint.StreamExtension));
            missing[point.Id] = !file.Exists ? $"{file.Name} is missing."
                : file.Length != point.Bytes ? $"{file.Name} has {file.Length} bytes, and should have {point.Bytes}."
                : point.Parent is { } parent ? missing.GetValueOrDefault(parent, $"The point before {file.Name} is missing.")
                : null;
        }

        return missing;
    }

    /// <summary>The points whose streams a point needs, from its full backup on.</summary>
    /// <exception cref="CommandException">A file is missing.</exception>
    public List<StoredPoint> ChainOf(StoredPoint point)
    {
        if (FindMissing()[point.Id] is { } missing) throw new CommandException($"Point {point.Number} cannot be read: {missing}");
        var (byId, chain) = (Points.ToLookup(static each => each.Id), new List<StoredPoint>());
        for (var next = (Guid?)point.Id; next is { } id; next = chain[^1].Parent) chain.Add(byId[id].Last());
        chain.Reverse();
        return chain;
    }

    /// <summary>The streams of <see cref="ChainOf"/>.</summary>
    public List<BackupLayer> LayersOf(StoredPoint point) =>
    [
        .. ChainOf(point).Select(each => FileOf(each.Name, StoredPoint.StreamExtension))
            .Select(static file => new BackupLayer(System.IO.Path.GetFileName(file), () => File.OpenRead(file))),
    ];

    /// <summary>Reads every byte. Returns a sentence for each file that is missing or damaged.</summary>
    public async Task<List<string>> VerifyAsync(Action<StoredPoint> report, CancellationToken cancellationToken)
    {
        var problems = Unreadable.Values.Union(FindMissing().Values.OfType<string>()).ToList();
        foreach (var point in Points)
        {
            report(point);
            if (!_stored.ContainsKey(point.Name))
                problems.Add($"{point.Name}{StoredPoint.Extension} is missing or damaged. The next backup writes it again.");
            else if (await FindDamageAsync(point, checksValues: true, cancellationToken) is { } damage) problems.Add(damage);
        }

        return [.. problems.Distinct()];
    }

    /// <summary>Reads a point's own stream, and says what is wrong with it; null if nothing.</summary>
    /// <remarks><paramref name="checksValues"/>: whether the records are decoded too. The frames' checksums cover every byte.</remarks>
    public async Task<string?> FindDamageAsync(StoredPoint point, bool checksValues, CancellationToken cancellationToken)
    {
        try
        {
            return (await ReadStreamAsync(point.Name, checksValues, cancellationToken)).Checksum == point.Checksum ? null
                : $"{point.Name}{StoredPoint.StreamExtension} is another backup than the one that was stored.";
        }
        catch (CommandException exception)
        {
            return exception.Message;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return $"{point.Name}{StoredPoint.StreamExtension} cannot be read: {exception.Message}";
        }
    }

    /// <summary>Keeps other writers out, and tidies up after one that was killed.</summary>
    /// <exception cref="CommandException">Another writer does not end in time.</exception>
    public async Task<IDisposable> LockAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        DurableFiles.CreateDirectory(Path, isPrivate: true);
        var held = await WaitForLockAsync(patience, cancellationToken);
        try
        {
            foreach (var partial in Directory.GetFiles(Path, ".kv-*.part")) File.Delete(partial);
            await LoadAsync(cancellationToken);
            foreach (var point in Points.Where(point => !_stored.ContainsKey(point.Name))) Store(point);
            return held;
        }
        catch
        {
            await held.DisposeAsync();
            throw;
        }
    }

    /// <summary>Adds a point. <paramref name="write"/> writes its stream. For the holder of the lock.</summary>
    public async Task<StoredPoint> AddAsync(
        long number, Guid id, bool isFull, Func<BackupWriter, Task<(BackupHeader Header, BackupSummary Summary)>> write)
    {
        using var file = new OutputFile(FileOf(StoredPoint.NameOf(number, id, isFull), StoredPoint.StreamExtension), isPrivate: true);
        var writer = new BackupWriter(file.Stream);
        var (header, summary) = await write(writer);
        file.Commit();
        return Store(StoredPoint.Of(number, header, summary, writer.Length, writer.Checksum));
    }

    /// <summary>
    /// Removes the points that no time within <paramref name="age"/> before the last point needs, and returns how many. So only the
    /// cluster's clock counts. The first point that stays becomes a full backup. For the holder of the lock.
    /// </summary>
    /// <exception cref="CommandException">That point cannot be read, or a restore reads the old ones. Nothing is removed then.</exception>
    public async Task<int> PruneAsync(TimeSpan age, CancellationToken cancellationToken)
    {
        if (Points is not [.., { Time: var now }]) return 0;
        // A point from a moment when the cluster's clock was wrong neither takes younger ones with it, nor holds pruning up.
        var aged = Points.Where(point => point.Time <= now).TakeWhile(point => now - point.Time >= age);
        // A point with gaps must not take the place of the last whole one.
        if (aged.LastOrDefault(static point => point.IsComplete) is not { } first) return 0;
        var old = NamesIn(Path).Distinct().Where(name => NumberOf(name) <= first.Number).OrderDescending(StringComparer.Ordinal).ToList();
        if (old is [_]) return 0;
        // This also verifies all that stays of the old points.
        var layers = await BackupLayers.OpenAsync(LayersOf(first), new(), cancellationToken);
        if (first.Parent is not null)
            first = await AddAsync(first.Number, first.Id, isFull: true, writer => WriteMergedAsync(layers, writer, cancellationToken));
        foreach (var name in old.Where(name => name != first.Name && name.EndsWith("-full", StringComparison.Ordinal))) CheckUnused(name);
        // Newest first, so that an interruption leaves no point without its parent.
        foreach (var name in old.Where(name => name != first.Name))
        {
            File.Delete(FileOf(name, StoredPoint.Extension));
            File.Delete(FileOf(name, StoredPoint.StreamExtension));
        }

        return old.Count(name => NumberOf(name) < first.Number);
    }

    private static async Task<(BackupHeader, BackupSummary)> WriteMergedAsync(
        BackupLayers layers, BackupWriter writer, CancellationToken cancellationToken)
    {
        var (frame, bytes, endedBy) = (new List<KeyVersions>(), 0L, layers.Summary.Ended - TombstonesKeptFor);
        await writer.BeginAsync(layers.Header, cancellationToken);
        await foreach (var piece in layers.ReadAsync(cancellationToken))
        {
            // Otherwise the repository would keep every key that the cluster ever had.
            foreach (var record in piece().Where(record => !(record.Set.EndsAt() < endedBy)))
            {
                frame.Add(record);
                if ((bytes += ExchangeSize.Of(record.Key, record.Set)) >= RecordBytesPerFrame) await FlushAsync();
            }
        }

        await FlushAsync();
        var moment = layers.Summary.Moment is { } last ? last with { Catalog = null } : null;
        var summary = layers.Summary with { Records = writer.Records, Bytes = writer.RecordBytes, Moment = moment };
        await writer.EndAsync(summary, cancellationToken);
        return (layers.Header, summary);

        async Task FlushAsync()
        {
            await writer.WriteAsync(FrameKind.Records, frame, cancellationToken);
            (frame, bytes) = ([], 0);
        }
    }

    private static IEnumerable<string> NamesIn(string directory) =>
        from file in Directory.EnumerateFiles(directory)
        let match = FileName().Match(System.IO.Path.GetFileName(file))
        where match.Success
        select match.Groups[1].Value;

    private static long NumberOf(string name) => long.Parse(name.AsSpan(0, name.IndexOf('-')), CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^([0-9]{8,12}-[0-9a-f]{8}-(?:full|changes))\.(?:kvb|point)$")]
    private static partial Regex FileName();

    private string FileOf(string name, string extension) => System.IO.Path.Combine(Path, name + extension);

    /// <summary>A restore keeps its full backup open, which locks it against this.</summary>
    private void CheckUnused(string name)
    {
        var file = FileOf(name, StoredPoint.StreamExtension);
        try
        {
            if (File.Exists(file)) File.OpenHandle(file, share: FileShare.None).Dispose();
        }
        catch (IOException exception)
        {
            throw new CommandException($"A restore may be reading the old points. Prune again when it has ended. {exception.Message}");
        }
    }

    private StoredPoint Store(StoredPoint point)
    {
        using var file = new OutputFile(FileOf(point.Name, StoredPoint.Extension), isPrivate: true);
        file.Stream.Write(point.Write());
        file.Commit();
        return _stored[point.Name] = point;
    }

    /// <exception cref="CommandException">The stream is missing or damaged.</exception>
    private async Task<StoredPoint> ReadStreamAsync(string name, bool checksValues, CancellationToken cancellationToken)
    {
        var file = new FileInfo(FileOf(name, StoredPoint.StreamExtension));
        await using var stream = file.Exists ? file.OpenRead() : throw new CommandException($"{file.Name} is missing.");
        var reader = await BackupReader.OpenAsync(stream, file.Name, cancellationToken);
        if (checksValues) await reader.VerifyAsync(static (_, _, _) => { }, cancellationToken);
        else await reader.ReadAsync(cancellationToken).CountAsync(cancellationToken);
        var point = StoredPoint.Of(NumberOf(name), reader.Header, reader.Summary, stream.Length, reader.Checksum);
        return point.Name == name ? point : throw new CommandException($"{file.Name} is another backup than its name says.");
    }

    private async Task<FileStream> WaitForLockAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var file = FileOf(".kv-lock", "");
        for (var watch = Stopwatch.StartNew(); ; await Task.Delay(Poll, cancellationToken))
        {
            try
            {
                return new FileStream(file, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None, 0, FileOptions.DeleteOnClose);
            }
            catch (IOException) when (File.Exists(file) || watch.Elapsed < Poll)
            {
                if (watch.Elapsed >= patience) throw new CommandException($"Another 'kv backup' is writing to {Path}.");
            }
        }
    }
}
