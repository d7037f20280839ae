using System.Reflection;
using OrleansKv.Backup;
using OrleansKv.Silo.Data;
using OrleansKv.Silo.Plans;
using OrleansKv.Silo.Store;
using OrleansKv.Silo.Up;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;

namespace OrleansKv.Silo.Backup;

/// <summary><c>kv backup</c>: copies the log stores of all nodes of this machine, while they run or not.</summary>
internal static class BackupCommand
{
    /// <summary>
    /// A node that kept a write for another one drops it some 3 seconds after it has handed it over. Copies that are closer together than
    /// that have it from one or the other.
    /// </summary>
    private static readonly TimeSpan MostApart = TimeSpan.FromSeconds(2);

    private const int MostTries = 5;

    private const string InPostgres =
        "Nodes that keep their data in PostgreSQL are backed up by PostgreSQL's own means: see \"Backups\" in docs/operate/postgres.md.";

    /// <summary>A front door that is not there refuses at once. One that is asks all nodes, which may be busy.</summary>
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(30);

    /// <summary>Where <c>kv up</c> and <c>kv cluster up</c> keep data unless they are told otherwise.</summary>
    private static readonly string[] UsualData = ["data", Path.Combine("data", "cluster")];

    public static Command Create(TextWriter output)
    {
        var target = new Argument<DirectoryInfo>("DIR") { Description = "The directory for the backup: an empty one, or none yet." };
        var data = new Option<DirectoryInfo?>("--data")
        {
            Description = "The data directory of all nodes, or of one. When left out: data or data/cluster, if only one has data.",
        };
        var command = new Command("backup", "Copies the data of all nodes, while they run or not.") { target, data };
        var door = DoorOptions.OfMachine(command);
        command.SetAction((parsed, cancellationToken) =>
        {
            var (to, from) = (WithoutSlash(parsed.GetValue(target)!), parsed.GetValue(data) is { } named ? WithoutSlash(named) : null);
            return BackUpAsync(to, Find(from), isNamed: from is not null, door.Read(parsed), output, cancellationToken);
        });
        return command;
    }

    /// <remarks><paramref name="isNamed"/>: whether it was said that these are meant.</remarks>
    private static async Task BackUpAsync(
        DirectoryInfo target, List<string> sources, bool isNamed, Door door, TextWriter output, CancellationToken cancellationToken)
    {
        using var directory = new BackupDirectory(target);
        var (began, watch, progress) = (DateTimeOffset.UtcNow, Stopwatch.StartNew(), new ProgressLine(output));
        var copies = sources.ConvertAll(source => new StoreCopy(source, directory.PathFor(Path.GetFileName(source))));
        var names = sources.ConvertAll(static source => StoreCopy.NodeOf(source) ?? Path.GetFileName(source));
        var cluster = await AskClusterAsync(door, names, cancellationToken);
        if (cluster is not null && !await IsAnyInUseAsync(sources))
        {
            // Another cluster whose nodes have the same names.
            cluster = null;
            if (!isNamed)
            {
                var found = Path.GetDirectoryName(sources[0]);
                throw new CommandException(
                    $"The cluster on {door.Place} does not use the data in {found}: say with --data which is meant. {InPostgres}");
            }
        }

        // What is closed may take long where it has to be copied. What has been written since does not.
        foreach (var (i, copy) in copies.Index())
        {
            progress.Show(() => $"{names[i]}, {i + 1} of {copies.Count}");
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
        var version = typeof(BackupCommand).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!
            .InformationalVersion.Split('+')[0];
        var nodes = copies.Zip(names, static (copy, name) => new BackupNode(name, copy.Name, copy.Files, copy.Bytes))
            .Select(node => node with { Tail = StoreCopy.TailOf(node.PathIn(target)) });
        var manifest = new BackupManifest(BackupManifest.CurrentFormat, version, began, DateTimeOffset.UtcNow, [.. nodes], cluster);
        manifest.Write(target);

        var bytes = PlanText.Bytes(manifest.Nodes.Sum(static node => node.Bytes));
        progress.Say($"Backed up {copies.Count} nodes, {bytes}, in {Seconds(watch.Elapsed)} to {target.FullName}");
        if (cluster is null)
            await output.WriteLineAsync($"No cluster that uses this data answers on {door.Place}: its settings are not in the backup.");
        if (apart < MostApart) return;
        await output.WriteLineAsync(
            $"The nodes were copied {Seconds(apart)} apart. If one had just come back, writes that others kept for it may be missing: "
            + "make another backup when the machine has less to do.");
    }

    /// <summary>A time for people.</summary>
    public static string Seconds(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.0} s");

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
            : $"There is no log store in {names}: name the nodes' data with --data. {InPostgres}");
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

    /// <summary>What the cluster says of itself that has these nodes; null when none answers.</summary>
    private static async Task<JsonElement?> AskClusterAsync(Door door, List<string> nodes, CancellationToken cancellationToken)
    {
        using var http = door.Connect();
        http.Timeout = AnswerTime;
        try
        {
            using var answer = JsonDocument.Parse(await http.GetByteArrayAsync("v1/cluster", cancellationToken));
            var members = answer.RootElement.GetProperty("nodes").EnumerateArray();
            var isOther = nodes.Except(members.Select(static node => node.GetProperty("node").GetString())).Any();
            return isOther ? null : answer.RootElement.Clone();
        }
        catch (Exception exception) when (exception
            is HttpRequestException or OperationCanceledException or JsonException or KeyNotFoundException or InvalidOperationException)
        {
            // Data of a cluster that does not run is backed up as well.
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }
}
