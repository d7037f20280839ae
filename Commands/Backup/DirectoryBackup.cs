using OrleansKv.Commands.Data;
using OrleansKv.Commands.Plans;
using OrleansKv.Commands.Store;
using OrleansKv.Node.Stores;
using OrleansKv.Services.Backup;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;

namespace OrleansKv.Commands.Backup;

/// <summary>Copies the log stores of the nodes of this machine, while they run or not.</summary>
internal sealed class DirectoryBackup
{
    /// <summary>
    /// A node that kept a write for another one drops it some 3 seconds after it has handed it over. Copies that are closer together than
    /// that have it from one or the other.
    /// </summary>
    private static readonly TimeSpan MostApart = TimeSpan.FromSeconds(2);

    private const int MostTries = 5;

    private const string OverNetwork =
        "To back up a running cluster from any machine, also one with PostgreSQL, use 'kv backup FILE --url URL' without --data.";

    /// <summary>A front door that is not there refuses at once. One that is asks all nodes, which may be busy.</summary>
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(30);

    /// <summary>Where <c>kv up</c> and <c>kv cluster up</c> keep data unless they are told otherwise.</summary>
    private static readonly string[] UsualData = ["data", Path.Combine("data", "cluster")];

    private readonly List<string> _sources;
    private readonly List<string> _names;
    private readonly Door _door;
    private readonly ClusterTime _time = new();

    /// <summary>What the cluster at the door says of itself; null if none answers.</summary>
    private JsonElement? _answer;
    private bool _isInUse;
    private bool _needsKey;

    private DirectoryBackup(List<string> sources, Door door) =>
        (_sources, _door, _names) = (sources, door, sources.ConvertAll(static each => StoreCopy.NodeOf(each) ?? Path.GetFileName(each)));

    /// <summary>Whether there is one obvious directory to copy.</summary>
    public static bool HasUsualData => UsualData.Count(static path => StoresIn(new DirectoryInfo(path)).Count > 0) == 1;

    /// <summary>True if a cluster answers, and the data is not its own.</summary>
    private bool IsOfOtherCluster { get; set; }

    /// <summary>True if a cluster answers, runs on the data, and has no other node.</summary>
    public bool IsWholeCluster => IsOfRunningCluster && Members.TrueForAll(_names.Contains!);

    private bool IsOfRunningCluster => _isInUse && HasSameNames && !IsOfOtherCluster;

    private List<string?> Members => _answer is { } cluster ? MembersOf(cluster) : [];

    private bool HasSameNames => _names.TrueForAll(Members.Contains);

    /// <summary>Null until a new cluster has begun its catalog.</summary>
    private string? Identity =>
        _answer is { } cluster && cluster.TryGetProperty("catalog", out var catalog) && catalog.ValueKind == JsonValueKind.Object
        && catalog.TryGetProperty("identity", out var identity)
            ? identity.GetString() : null;

    /// <summary>Finds the stores, and whose they are.</summary>
    public static async Task<DirectoryBackup> PrepareAsync(DirectoryInfo? data, Door door, CancellationToken cancellationToken)
    {
        var backup = new DirectoryBackup(Find(data is null ? null : WithoutSlash(data)), door);
        backup._answer = await backup.AskClusterAsync(cancellationToken);
        backup._isInUse = (backup._answer is not null || backup._needsKey) && await IsAnyInUseAsync(backup._sources);
        if (backup._answer is not null) backup.IsOfOtherCluster = !await backup.IsOfAnsweringClusterAsync(cancellationToken);
        return backup;
    }

    /// <summary>Refuses data that is not what the command line means. Stopped data may be named beside a port that is reused.</summary>
    /// <returns>A warning if the owner is in doubt. Jobs must go on copying while the cluster is stopped, or without its key.</returns>
    public string? CheckOwner(bool isDataNamed, bool hasUrl, bool hasPort, bool hasVariable)
    {
        var place = _sources is [var only] ? only : Path.GetDirectoryName(_sources[0]);
        var cluster = $"The cluster on {_door.Place}{(hasVariable ? $" ({ClusterUrl.Variable})" : "")}";
        var hasAddress = hasUrl || hasVariable;
        var advice = IsOfOtherCluster && (hasAddress || (hasPort && _isInUse)) ? "that belongs to another cluster"
            : _needsKey && hasAddress && !_isInUse ? "no node runs on it. To check whose it is, give an administrator's key with --key-file"
            : !isDataNamed && !_isInUse && HasSameNames ? "say with --data which is meant" : null;
        if (advice is not null) throw new CommandException($"{cluster} does not use the data in {place}: {advice}. {OverNetwork}");
        var reason = _needsKey ? "needs an administrator's key (--key-file)" : "does not answer";
        return _answer is null && hasAddress
            ? $"Warning: {cluster} {reason}. This copies {place} without checking that it is that cluster's data."
            : null;
    }

    /// <summary>Returns the exit code.</summary>
    public async Task<int> RunAsync(DirectoryInfo target, TextWriter output, CancellationToken cancellationToken)
    {
        target = WithoutSlash(target);
        using var directory = new BackupDirectory(target);
        var (began, watch, progress) = (_time.Now, Stopwatch.StartNew(), new ProgressLine(output));
        var copies = _sources.ConvertAll(source => new StoreCopy(source, directory.PathFor(Path.GetFileName(source))));
        var cluster = IsOfRunningCluster ? _answer : null;

        // What is closed may take long where it has to be copied. What has been written since does not.
        foreach (var (i, copy) in copies.Index())
        {
            progress.Show(() => $"{_names[i]}, {i + 1} of {copies.Count}");
            copy.TakeClosed();
        }

        var apart = MostApart;
        for (var tries = 0; apart >= MostApart && tries < MostTries; tries++)
        {
            var since = Stopwatch.StartNew();
            foreach (var copy in copies) copy.TakeAll();
            apart = since.Elapsed;
        }

        foreach (var copy in copies) copy.Sync();
        var version = BackupCommand.Version;
        var nodes = copies.Zip(_names, static (copy, name) => new BackupNode(name, copy.Name, copy.Files, copy.Bytes))
            .Select(node => node with { Tail = StoreCopy.TailOf(node.PathIn(target)) });
        var manifest = new BackupManifest(BackupManifest.CurrentFormat, version, began, _time.Now, [.. nodes], cluster);
        manifest.Write(target);

        var bytes = PlanText.Bytes(manifest.Nodes.Sum(static node => node.Bytes));
        progress.Say($"Backed up {copies.Count} nodes, {bytes}, in {BackupCommand.Seconds(watch.Elapsed)} to {target.FullName}");
        if (cluster is null)
            await output.WriteLineAsync($"No cluster that uses this data answers on {_door.Place}: its settings are not in the backup.");
        var others = cluster is null ? [] : Members.Except(_names).ToList();
        if (others.Count > 0) await output.WriteLineAsync($"The cluster also has {string.Join(", ", others)}. Back those up too.");
        if (cluster is not null && others.Count == 0 && apart < MostApart && Identity is { } identity)
        {
            using var client = new BackupClient([_door], AnswerTime, progress.Say);
            await client.CompleteAsync(identity, began, cancellationToken);
        }

        if (apart < MostApart) return ExitCode.Done;
        await output.WriteLineAsync(
            $"The nodes were copied {BackupCommand.Seconds(apart)} apart. If one had just come back, writes that others kept for it "
            + "may be missing: make another backup when the machine has less to do.");
        return ExitCode.Failed;
    }

    private static List<string?> MembersOf(JsonElement cluster) =>
        [.. cluster.GetProperty("nodes").EnumerateArray().Select(static node => node.GetProperty("node").GetString())];

    /// <summary>The same directory: the last part of its path is its name, also where a shell has put a slash after it.</summary>
    private static DirectoryInfo WithoutSlash(DirectoryInfo directory) => new(Path.TrimEndingDirectorySeparator(directory.FullName));

    /// <summary>The directories of the nodes.</summary>
    private static List<string> Find(DirectoryInfo? data)
    {
        var places = data is null ? UsualData.Select(static path => new DirectoryInfo(path)).ToList() : [data];
        var filled = places.FindAll(static place => StoresIn(place).Count > 0);
        if (filled.Count == 1) return StoresIn(filled[0]);
        var names = string.Join(" and in ", (filled.Count > 1 ? filled : places).Select(static place => place.FullName));
        throw new CommandException(filled.Count > 1
            ? $"There is data in {names}: say with --data which is meant."
            : $"There is no log store in {names}: name the nodes' data with --data. {OverNetwork}");
    }

    /// <summary>Without those of nodes that were removed from the cluster: what they have may have been deleted since.</summary>
    private static List<string> StoresIn(DirectoryInfo directory)
    {
        var removed = directory.Exists ? NodeList.Read(directory)?.Removed ?? [] : [];
        // kv cluster has a line for each node that is left, which begins with its name.
        var list = Path.Combine(directory.FullName, "nodes.list");
        var left = File.Exists(list) ? LimitedInput.ReadText(list).Split('\n').Select(static line => line.Split(' ')[0]).ToHashSet()
            : null;
        return
        [
            .. StoreCommand.StoresIn(directory)
                .Where(store => StoreCopy.IsStore(store) && removed.All(node => node.Node != Path.GetFileName(store))
                    && left?.Contains(Path.GetFileName(store)) != false),
        ];
    }

    private static async Task<bool> IsAnyInUseAsync(List<string> sources)
    {
        foreach (var source in sources)
        {
            try
            {
                await (await new SystemStoreDirectory(source).LockAsync()).DisposeAsync();
            }
            catch (StoreUnusableException)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>What the cluster says of itself; null when none answers.</summary>
    private async Task<bool> IsOfAnsweringClusterAsync(CancellationToken cancellationToken)
    {
        if (Identity is null && !_sources.Exists(static source => StoreCopy.HasCatalogOf(source, cluster: null))) return HasSameNames;
        // A new cluster may be storing its first catalog just now.
        for (var asked = 0; Identity is null && asked < MostTries; asked++)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            _answer = await AskClusterAsync(cancellationToken) ?? _answer;
        }

        return Identity is { } identity && _sources.Exists(source => StoreCopy.HasCatalogOf(source, identity));
    }

    private async Task<JsonElement?> AskClusterAsync(CancellationToken cancellationToken)
    {
        using var http = _door.Connect();
        http.Timeout = AnswerTime;
        try
        {
            using var answer = JsonDocument.Parse(await http.GetByteArrayAsync("v1/cluster", cancellationToken));
            if (MembersOf(answer.RootElement).Count == 0) return null;
            using var time = await http.GetAsync(new Uri(ClusterTime.Route, UriKind.Relative), cancellationToken);
            if (time.IsSuccessStatusCode) _time.Read(await time.Content.ReadAsStringAsync(cancellationToken));
            return answer.RootElement.Clone();
        }
        catch (Exception exception) when (exception
            is HttpRequestException or OperationCanceledException or JsonException or KeyNotFoundException or InvalidOperationException)
        {
            // Data of a cluster that does not run is backed up as well.
            cancellationToken.ThrowIfCancellationRequested();
            _needsKey = exception is HttpRequestException { StatusCode: HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden };
            return null;
        }
    }
}
