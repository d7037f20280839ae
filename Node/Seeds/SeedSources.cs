using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Seeds;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.States;

namespace OrleansKv.Node.Seeds;

/// <summary>Where a node begins to look for the others.</summary>
internal interface ISeedSource
{
    /// <summary>The seeds as of now.</summary>
    IReadOnlyList<Seed> Seeds { get; }

    /// <summary>Tells apart clusters of one machine that have the same id and members, and may get each other's ports.</summary>
    string Scope => "";

    /// <summary>The addresses that are known without asking a node.</summary>
    Task<NodeAddress[]> RecallAsync(ClusterIdentity cluster) => Task.FromResult<NodeAddress[]>([]);

    /// <summary>Keeps what a later start needs.</summary>
    Task RememberAsync(ClusterIdentity cluster, AddressBook book) => Task.CompletedTask;
}

/// <summary>The seeds of one run of <c>kv up</c>. Nothing is remembered, because the next run has other ports.</summary>
internal sealed record RunSeeds(IReadOnlyList<Seed> Seeds, string Scope) : ISeedSource;

/// <summary>Configured seeds, and the addresses in the node's store. With those the node starts while all seeds are down.</summary>
internal sealed class StoredSeeds(IReadOnlyList<Seed> seeds, NodeStates states, ILocalSiloDetails silo) : ISeedSource
{
    private readonly StateKeeper<Stored> _keeper = states.KeeperOf<Stored>("addresses", GrainId.Create("seeds", silo.Name));

    public IReadOnlyList<Seed> Seeds => seeds;

    private IEnumerable<string> SeedTexts => seeds.Select(static seed => seed.ToString());

    /// <summary>Orleans calls remembered addresses before any exchange. So a node that the others would refuse recalls none.</summary>
    public async Task<NodeAddress[]> RecallAsync(ClusterIdentity cluster)
    {
        var stored = _keeper.Stored ?? await _keeper.ReadAsync();
        // Data at another address with other seeds is a copy, as in a rehearsal. It must not call the original nodes.
        var isCopy = stored.Addresses is [var own, ..] && !own.Silo.Equals(silo.SiloAddress.Endpoint)
            && !stored.Seeds.Intersect(SeedTexts).Any();
        return stored.Cluster == cluster && !isCopy ? stored.Addresses : [];
    }

    public Task RememberAsync(ClusterIdentity cluster, AddressBook book)
    {
        var next = new Stored { Cluster = cluster, Seeds = [.. SeedTexts], Addresses = [book.Own, .. book.Others.Values] };
        return _keeper.SaveAsync(stored => stored.Addresses.SequenceEqual(next.Addresses) ? stored : next);
    }

    private sealed record Stored
    {
        public ClusterIdentity? Cluster { get; init; }

        public string[] Seeds { get; init; } = [];

        /// <summary>The node's own comes first.</summary>
        public NodeAddress[] Addresses { get; init; } = [];
    }
}

/// <summary>
/// The seeds of nodes on one machine that are given none: each node lists itself in a file of a shared directory. Release c601a0c keeps
/// Orleans' membership table in that file. The format is the same, so a node finds out that such nodes still run.
/// </summary>
internal sealed class DirectorySeeds : ISeedSource
{
    private const string FileName = "silos.json";

    /// <summary>The role in the row of a node that answers address exchanges.</summary>
    private const string SeedRole = "seed";

    /// <summary>A change takes about a millisecond. A process that holds the lock for so long is frozen.</summary>
    private static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(10);

    private static readonly JsonSerializerOptions Json = new() { Converters = { new JsonStringEnumConverter() } };

    private readonly string _directory;
    private NodeAddress? _listed;

    /// <exception cref="IOException">The directory cannot be used.</exception>
    public DirectorySeeds(string directory)
    {
        _directory = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        try
        {
            DurableFiles.CreateDirectory(directory, isPrivate: true);
            File.Create(PathOf(Path.GetRandomFileName()), bufferSize: 1, FileOptions.DeleteOnClose).Dispose();
        }
        catch (UnauthorizedAccessException exception)
        {
            throw new IOException($"The directory {directory} for this machine's nodes cannot be used: {exception.Message}", exception);
        }
    }

    public IReadOnlyList<Seed> Seeds => [];

    public string Scope => _directory;

    /// <summary>The directory of a cluster that names none. It is this user's own.</summary>
    public static string DefaultDirectory(string clusterId, int port) => Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
        "orleanskv", AddressBook.HashOf([$"{clusterId}:{port}"]));

    public Task<NodeAddress[]> RecallAsync(ClusterIdentity cluster) => Task.FromResult<NodeAddress[]>([.. Read().Silos.Select(AddressOf)]);

    public async Task RememberAsync(ClusterIdentity cluster, AddressBook book)
    {
        var own = book.Own;
        // Somebody may have cleaned the directory.
        if (own == _listed && Read().Silos.Any(row => row.Name == own.Node)) return;
        using var locked = await LockAsync();
        var table = Read();
        var status = own.State switch
        {
            ProcessState.Running => SiloStatus.Active,
            ProcessState.Stopping => SiloStatus.ShuttingDown,
            _ => SiloStatus.Dead,
        };
        var (address, at) = (SiloAddress.New(own.Silo, own.Generation), DateTime.UnixEpoch.AddMilliseconds(own.Version));
        var row = new Row(
            address.ToParsableString(), table.Version + 1, own.Node, own.Node, SeedRole, status, own.GatewayPort, at, at, [], own.Rival);
        Write(new Table(row.Changed, [.. table.Silos.Where(other => other.Name != own.Node), row]));
        _listed = own;
    }

    private static NodeAddress AddressOf(Row row)
    {
        var silo = SiloAddress.FromParsableString(row.Address);
        var state = row.Status switch
        {
            < SiloStatus.Active => ProcessState.Starting,
            SiloStatus.Active => ProcessState.Running,
            SiloStatus.Dead => ProcessState.Stopped,
            _ => ProcessState.Stopping,
        };
        // The row of a seed has its version as the time. Other rows keep one time for all states of a process.
        var version = new DateTimeOffset(row.Started).ToUnixTimeMilliseconds() + (row.Role == SeedRole ? 0 : (int)state);
        return new NodeAddress(row.Name, silo.Endpoint.ToString(), silo.Generation, row.ProxyPort, version, state, row.Rival);
    }

    private Table Read()
    {
        try
        {
            return JsonSerializer.Deserialize<Table>(File.ReadAllBytes(PathOf(FileName)), Json) ?? new Table(0, []);
        }
        catch (Exception exception) when (exception is FileNotFoundException or JsonException)
        {
            // A crash of the machine can leave a damaged file. No process of that time is alive.
            return new Table(0, []);
        }
    }

    /// <summary>Replaces the whole file, so that readers need no lock.</summary>
    private void Write(Table table)
    {
        using (var file = OwnFile.Open(PathOf($"{FileName}.new"), FileMode.Create)) JsonSerializer.Serialize(file, table, Json);
        File.Move(PathOf($"{FileName}.new"), PathOf(FileName), overwrite: true);
    }

    private async Task<FileStream> LockAsync()
    {
        using var overdue = new CancellationTokenSource(LockTimeout);
        while (true)
        {
            try
            {
                return OwnFile.Open(PathOf("lock"), FileMode.OpenOrCreate);
            }
            catch (IOException exception) when (exception.GetType() == typeof(IOException) && !overdue.IsCancellationRequested)
            {
                // Another node has it.
                await Task.Delay(1, CancellationToken.None);
            }
        }
    }

    private string PathOf(string name) => Path.Combine(_directory, name);

    private sealed record Table(int Version, Row[] Silos);

    private sealed record Row(
        string Address, int Changed, string Name, string? Host, string? Role, SiloStatus Status, int ProxyPort, DateTime Started,
        DateTime Alive, JsonElement[] Suspicions, string? Rival = null);
}
