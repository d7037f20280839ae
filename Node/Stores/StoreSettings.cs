using OrleansKv.Hosting;
using OrleansKv.Ring;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Node.Stores;

/// <summary>Where the nodes of a process keep their data.</summary>
/// <param name="Kind">The kind of store.</param>
internal sealed record StoreSettings(StoreKind Kind)
{
    /// <summary>The environment variable with the connection string: a command line is everybody's to read.</summary>
    public const string ConnectionVariable = "KV_POSTGRES";

    /// <summary>The directory below which each node has one, for the log store.</summary>
    public DirectoryInfo Data { get; init; } = new("data");

    /// <summary>When the log store syncs.</summary>
    public FsyncPolicy Fsync { get; init; } = FsyncPolicy.Always;

    /// <summary>Native memory for the indexes of all nodes.</summary>
    public long IndexMemoryBytes { get; init; } = IndexMemory.DefaultBytes;

    /// <summary>How to reach the PostgreSQL database; a secret.</summary>
    public string? ConnectionString { get; init; }

    /// <summary>A store that ends with the process.</summary>
    public static StoreSettings Memory { get; } = new(StoreKind.Memory);

    /// <summary>A node's directory below <see cref="Data"/>.</summary>
    public string DirectoryOf(string node) => Path.Combine(Data.FullName, node);

    /// <summary>Gives a silo its store.</summary>
    public void Use(ISiloBuilder silo, IStoreDirectory directory)
    {
        if (Kind == StoreKind.Log) silo.UseLogStore(directory, new LogStoreOptions { Fsync = Fsync, IndexMemoryBytes = IndexMemoryBytes });
        if (Kind == StoreKind.Postgres)
            silo.UsePostgresStore(new PostgresStoreOptions { ConnectionString = ConnectionString!, IndexMemoryBytes = IndexMemoryBytes });
    }

    /// <summary>
    /// Refuses a database that nobody has named, and a directory of a cluster that began with another number of nodes: keys would be looked for where they are not. Returns the nodes that came later
    /// and still have a directory.
    /// </summary>
    /// <param name="founding">The nodes that the cluster begins with.</param>
    /// <exception cref="IOException">There is no connection string, or the directory has the data of another cluster.</exception>
    public ImmutableArray<RingMember> Check(IReadOnlyCollection<string> founding)
    {
        if (Kind == StoreKind.Postgres && string.IsNullOrWhiteSpace(ConnectionString))
            throw new IOException($"--store postgres needs a connection string in the environment variable {ConnectionVariable}, such as Host=localhost;Username=kv;Password=...;Database=kv.");
        if (Kind != StoreKind.Log || !Data.Exists) return [];
        var list = NodeList.Read(Data);
        var present = Data.GetDirectories("node-*").Select(static directory => directory.Name).ToHashSet(StringComparer.Ordinal);
        if (list is null && (present.Count == 0 || present.SetEquals(founding))) return [];
        if (list?.Founding == founding.Count) return [.. list.Later.Where(member => Directory.Exists(DirectoryOf(member.Node)))];
        var began = list?.Founding ?? present.Count;
        throw new IOException(
            $"{Data.FullName} has the data of a cluster that began with {began} nodes, not with {founding.Count}. Start with --nodes {began}, or name another directory with --data.");
    }

    /// <summary>The nodes that are not to be started any more, where that is kept.</summary>
    public ImmutableArray<RemovedNode> Removed => Kind == StoreKind.Log && Data.Exists ? NodeList.Read(Data)?.Removed ?? [] : [];

    /// <summary>Refuses a directory that another process uses.</summary>
    /// <exception cref="IOException">It does; the message names the directory.</exception>
    public async Task CheckUnusedAsync()
    {
        if (Kind != StoreKind.Log || !Data.Exists) return;
        foreach (var directory in Data.GetDirectories()) await (await new SystemStoreDirectory(directory.FullName).LockAsync()).DisposeAsync();
    }

    /// <summary>Keeps which nodes there are for the next start, where they have directories.</summary>
    /// <exception cref="IOException">It cannot be kept.</exception>
    public void Note(NodeList nodes)
    {
        if (Kind != StoreKind.Log || (NodeList.Read(Data) is { } known && known.Founding == nodes.Founding && known.Later.SequenceEqual(nodes.Later) && known.Removed.SequenceEqual(nodes.Removed))) return;
        nodes.Write(Data);
    }

    /// <summary>What a person is told about it.</summary>
    public string Describe() => Kind switch
    {
        StoreKind.Log => $"log in {Data.FullName}, synced {Describe(Fsync)}",
        StoreKind.Postgres => $"postgres, in the database that {ConnectionVariable} leads to",
        StoreKind.Memory => "memory: values live as long as this process, a node's as long as the node",
        _ => throw new InvalidOperationException($"No words for {Kind}."),
    };

    /// <summary>Takes away what a node that is not running has on its disk; false where it is not in a directory of its own.</summary>
    public bool TryWipe(string node)
    {
        if (Kind != StoreKind.Log) return false;
        var directory = new DirectoryInfo(DirectoryOf(node));
        if (directory.Exists) directory.Delete(recursive: true);
        return true;
    }

    private static string Describe(FsyncPolicy policy) => policy.LeastInterval switch
    {
        var interval when interval == TimeSpan.Zero => "before each acknowledgement",
        var interval when interval == Timeout.InfiniteTimeSpan => "when a segment is full: a crash of the machine may take acknowledged writes back",
        var interval => $"every {interval.TotalMilliseconds:0} ms: a crash of the machine may take back what was acknowledged since",
    };
}

/// <summary>The stores that a node can have.</summary>
internal enum StoreKind
{
    /// <summary>A log-structured store in a directory of its own.</summary>
    Log,

    /// <summary>A schema of its own in a PostgreSQL database.</summary>
    Postgres,

    /// <summary>Memory: values live as long as the node.</summary>
    Memory,
}

/// <summary>A sync policy as a person writes it: <c>always</c>, <c>never</c>, or <c>interval:250ms</c>, also <c>interval:2s</c>.</summary>
internal static class FsyncText
{
    /// <summary>What may be written, for messages.</summary>
    public const string Forms = "always, never, or interval:TIME, with TIME as 250ms or 2s, at most one hour";

    /// <summary>Reads it; null when it is none.</summary>
    public static FsyncPolicy? Parse(string text) => text switch
    {
        "always" => FsyncPolicy.Always,
        "never" => FsyncPolicy.Never,
        _ when text.StartsWith("interval:", StringComparison.Ordinal) => Interval(text["interval:".Length..]),
        _ => null,
    };

    public static string Write(FsyncPolicy policy) => policy.LeastInterval switch
    {
        var interval when interval == TimeSpan.Zero => "always",
        var interval when interval == Timeout.InfiniteTimeSpan => "never",
        var interval => string.Create(CultureInfo.InvariantCulture, $"interval:{interval.TotalMilliseconds:0}ms"),
    };

    private static FsyncPolicy? Interval(string text)
    {
        var (number, unit) = text.EndsWith("ms", StringComparison.Ordinal) ? (text[..^2], 1) : (text.TrimEnd('s'), 1_000);
        return text.EndsWith('s') && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var count) && count > 0
            && TimeSpan.FromMilliseconds((double)count * unit) is var interval && interval <= TimeSpan.FromHours(1)
            ? FsyncPolicy.Interval(interval)
            : null;
    }
}
