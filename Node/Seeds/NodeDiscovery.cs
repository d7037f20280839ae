using OrleansKv.Hosting;
using OrleansKv.Seeds;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Node.Seeds;

/// <summary>
/// Finds the other nodes through seeds (DeCandia et al., "Dynamo", section 4.8.2), and tells them of this node's start and stop. It
/// waits for nobody beyond a time-out, so a node starts with whomever it reaches.
/// </summary>
internal sealed class NodeDiscovery(
    ClusterIdentity cluster, ISeedSource source, AddressExchange exchange, NodeMembershipTable table, CurrentRing ring,
    FoundingSettings settings, ActiveNodes nodes, OldPeers oldPeers,
    Action<string> endDuplicate, TimeProvider time, ILogger<NodeDiscovery> logger) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>How many nodes are asked at once. With the time-out, it bounds the open connections.</summary>
    private const int Fanout = 32;

    /// <summary>A node that has met all others asks only in one of so many rounds: nodes that start or stop tell it themselves.</summary>
    private const int QuietRounds = 5;

    private const int LonelyRoundsToLog = 60;

    private static readonly TimeSpan Round = TimeSpan.FromSeconds(1);

    /// <summary>How long a start or a stop waits for nodes that do not answer its announcement.</summary>
    private static readonly TimeSpan AnnounceTimeout = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private Task _rounds = Task.CompletedTask;
    private Task _syncing = Task.CompletedTask;

    private AddressBook Book => table.Book;

    public void Participate(ISiloLifecycle lifecycle)
    {
        // The store is read and checked by then. The silo's start goes on while silent nodes use up their time.
        var looking = Task.CompletedTask;
        lifecycle.Subscribe(
            nameof(NodeDiscovery), StoreCheck.Stage + 1,
            start =>
            {
                looking = LookAroundAsync(start);
                return Task.CompletedTask;
            },
            end => LeaveAsync(ProcessState.Stopped, end));
        lifecycle.Subscribe(nameof(NodeDiscovery), ServiceLifecycleStage.BecomeActive - 1, _ => looking);
        lifecycle.Subscribe(nameof(NodeDiscovery), ServiceLifecycleStage.Active, JoinAsync);
        // After the node has handed its roles over: the others send it nothing from here on, not even replies.
        lifecycle.Subscribe(
            nameof(NodeDiscovery), ServiceLifecycleStage.BecomeActive, static _ => Task.CompletedTask,
            end => LeaveAsync(ProcessState.Stopping, end));
    }

    public void Dispose() => _stopping.Cancel();

    /// <summary>Learns addresses before any node takes this one's. So a start that is refused disturbs nobody.</summary>
    /// <exception cref="OrleansConfigurationException">The name is in use, or the node does not fit to its seeds.</exception>
    private async Task LookAroundAsync(CancellationToken cancellationToken)
    {
        await exchange.LearnAsync(await source.RecallAsync(cluster));
        using var overdue = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        overdue.CancelAfter(AddressWire.Timeout);
        // Beside the others: after a move, the node's own last address may be silent too.
        var (recalled, askingNamesake) = (Book.Namesake?.Endpoint, AskNamesakeAsync());
        var known = Book.Others.Values.Shuffle().Take(Fanout).Select(static other => new Seed($"{other.Silo.Address}", other.Silo.Port));
        var asked = source.Seeds.Concat(known).DistinctBy(static seed => $"{seed}").Select(seed => exchange.AskAsync(seed, overdue.Token));
        var replies = new List<AddressMessage>();
        await foreach (var answered in Task.WhenEach(asked))
        {
            replies.AddRange(await answered);
            if (replies.Exists(static reply => reply.Sender?.State == ProcessState.Running)) break;
        }

        oldPeers.ThrowIfMet();
        exchange.HasAskedSeeds = true;
        var answer = await (Book.Namesake?.Endpoint == recalled ? askingNamesake : AskNamesakeAsync());
        // Others would find it in a shared directory. And it must not record settings that its cluster refuses.
        var mustFit = source is DirectorySeeds || settings.HaveNewValue;
        var misfit = mustFit ? replies.Append(answer).FirstOrDefault(static reply => reply is { Card: not null, Sender: null }) : null;
        // Any other node that knows its cluster starts anyway: a stranger may have got the address of a seed.
        var refused = misfit ?? (Book.Others.IsEmpty ? replies.FirstOrDefault() : null);
        if (refused is not null && replies.TrueForAll(static reply => reply.Sender is null))
            throw new OrleansConfigurationException($"Node '{Book.Own.Node}' was refused by a node that it asked. {refused.Refusal}");
        if (answer is { Sender: { State: ProcessState.Running } live } && live.Node == Book.Own.Node)
            throw new OrleansConfigurationException(NameInUse(live));

        async Task<AddressMessage?> AskNamesakeAsync() =>
            Book.Namesake is { } at ? await exchange.AskAsync(at.Silo, cancellationToken) : null;
    }

    private async Task JoinAsync(CancellationToken cancellationToken)
    {
        table.Change(static book => book.With(ProcessState.Running));
        await SyncAsync();
        var known = Unmet().ToList();
        await WaitBrieflyAsync(Task.WhenAll([TellAsync(known, _stopping.Token), .. source.Seeds.Select(AskSeedAsync)]), cancellationToken);
        // The seeds may have named more nodes.
        await WaitBrieflyAsync(TellAsync(Unmet().Except(known), _stopping.Token), cancellationToken);
        await SyncAsync();
        _rounds = Task.Run(RunRoundsAsync, CancellationToken.None);
    }

    private async Task LeaveAsync(ProcessState state, CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync();
        await _rounds;
        if (Book.Own.State == ProcessState.Starting || cancellationToken.IsCancellationRequested) return;
        table.Change(book => book.With(state));
        // One save at a time, or an earlier state could reach the disk last.
        _syncing = _syncing.ContinueWith(_ => SyncAsync(), TaskScheduler.Default).Unwrap();
        await WaitBrieflyAsync(Task.WhenAll(_syncing, TellAsync(Unmet(), cancellationToken)), cancellationToken);
    }

    /// <summary>A round waits neither for exchanges nor for the disk: a silent node must not delay the next one.</summary>
    private async Task RunRoundsAsync()
    {
        using var timer = new PeriodicTimer(Round, time);
        await using var stop = _stopping.Token.Register(timer.Dispose);
        for (var round = 1L; await timer.WaitForNextTickAsync(); round++)
        {
            if (Book is { IsDuplicate: true, Namesake: { } first })
            {
                endDuplicate(NameInUse(first));
                return;
            }

            if (_syncing.IsCompleted) _syncing = SyncAsync();
            // A killed member may be back with an empty disk, and know nobody.
            var silent = Book.Others.Values.Where(other => ring.Snapshot.Contains(other.Node) && SeemsKilled(other.Node)).Shuffle();
            var unmet = Unmet().Union(silent.Select(static other => other.Silo)).Take(Fanout).ToList();
            var lacksMember = ring.Snapshot.Nodes.Any(node => node != Book.Own.Node
                && (SeemsKilled(node) || !Book.Others.TryGetValue(node, out var other) || !exchange.HasMet(other)));
            if (!lacksMember && round % QuietRounds != 0) continue;
            var met = Book.Others.Values.Where(exchange.HasMet).Shuffle().Take(1).Select(static other => other.Silo).ToList();
            foreach (var target in unmet.Concat(met)) _ = exchange.AskAsync(target, _stopping.Token);
            foreach (var seed in source.Seeds.Shuffle().Take(lacksMember ? Fanout : 1)) _ = AskSeedAsync(seed);
            if (round == LonelyRoundsToLog && lacksMember && met.Count == 0) logger.NobodyFound(exchange.LastFailure ?? "none.");
        }
    }

    /// <summary>A member that has stopped is asked too: it may be back, and believe the same of this node.</summary>
    private IEnumerable<IPEndPoint> Unmet() => Book.Others.Values
        .Where(other => !exchange.HasMet(other) && (other.State == ProcessState.Running || ring.Snapshot.Contains(other.Node)))
        .Shuffle().Select(static other => other.Silo);

    private Task TellAsync(IEnumerable<IPEndPoint> targets, CancellationToken cancellationToken) => Parallel.ForEachAsync(
        targets, new ParallelOptions { MaxDegreeOfParallelism = Fanout },
        async (target, _) => await exchange.AskAsync(target, cancellationToken));

    private Task AskSeedAsync(Seed seed) => exchange.AskAsync(seed, _stopping.Token);

    private Task WaitBrieflyAsync(Task announcement, CancellationToken cancellationToken) =>
        Task.WhenAny(announcement, Task.Delay(AnnounceTimeout, time, cancellationToken));

    private async Task SyncAsync()
    {
        try
        {
            await source.RememberAsync(cluster, Book);
            await exchange.LearnAsync(await source.RecallAsync(cluster));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            logger.NotRemembered(exception.Message);
        }
    }

    private static string NameInUse(NodeAddress first) =>
        $"The name '{first.Node}' is in use: another process runs as that node at {first.Endpoint}. Stop it, or choose another name.";

    /// <summary>True for a node whose silo has not stopped in order, and does not answer. It may only be cut off.</summary>
    private bool SeemsKilled(string node) => nodes.AddressOf(node) is not null && nodes.ContactWith(node) >= Standing.Silent;
}

/// <summary>The log events of finding other nodes.</summary>
internal static partial class SeedLog
{
    [LoggerMessage(5300, LogLevel.Warning, "This node refuses {Peer}. {Reason}")]
    public static partial void Refused(this ILogger logger, string peer, string reason);

    [LoggerMessage(5301, LogLevel.Warning, "{Peer} refuses this node. {Reason}")]
    public static partial void RefusedBy(this ILogger logger, string peer, string reason);

    [LoggerMessage(
        5302, LogLevel.Warning,
        "This node has found no other node in its first minute, and keeps looking. Check Kv:Clustering:Seeds. Last failure: {Reason}")]
    public static partial void NobodyFound(this ILogger logger, string reason);

    [LoggerMessage(5303, LogLevel.Warning, "The addresses of nodes cannot be read or saved: {Reason}")]
    public static partial void NotRemembered(this ILogger logger, string reason);

    [LoggerMessage(5304, LogLevel.Debug, "An address exchange failed. {Reason}")]
    public static partial void ExchangeFailed(this ILogger logger, string reason);
}
