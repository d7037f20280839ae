using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Queue;
using OrleansKv.Audit;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Audit;

/// <summary>
/// A node's copy of the audit trail: a grow-only set, of which the newest entries are kept. It is not in the catalog, because drains and
/// the recovery from a lost majority must be recorded while no majority answers.
/// </summary>
internal sealed class NodeAuditGrain(Peers peers, NodeStates states, ILogger<AuditTrail> logger) : PinnedGrain, INodeAuditGrain
{
    private static readonly TimeSpan CompareInterval = TimeSpan.FromSeconds(30);

    private readonly StateKeeper<AuditState> _keeper = states.KeeperOf<AuditState>("audit", GrainId.Create("audit", peers.Node));

    /// <summary>What the next write adds. Changes that come together share it.</summary>
    private ImmutableArray<AuditEntry> _unsaved = [];
    private int _turn;

    private ImmutableArray<AuditEntry> Entries => AuditState.Join(_keeper.Stored?.Entries ?? [], _unsaved);

    private List<string> Nodes => [.. peers.MembersAndSpares.Order(StringComparer.Ordinal)];

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        this.RegisterGrainTimer(CompareAsync, new GrainTimerCreationOptions(CompareInterval, CompareInterval) { Interleave = true });
        return Task.CompletedTask;
    }

    public ValueTask StartAsync() => ValueTask.CompletedTask;

    public async ValueTask RecordAsync(AuditEntry entry)
    {
        var (stored, twice) = (0, new TaskCompletionSource());
        await Task.WhenAny(twice.Task, peers.AskAllAsync<INodeAuditGrain, bool>(Nodes, SendAsync, peers.Options.ReplicaTimeout, Failed));

        async ValueTask<bool> SendAsync(INodeAuditGrain node) => await node.MergeAsync([entry]) && ++stored >= 2 && twice.TrySetResult();
    }

    public async ValueTask<bool> MergeAsync(ImmutableArray<AuditEntry> entries)
    {
        _unsaved = AuditState.Join(_unsaved, entries);
        ImmutableArray<AuditEntry> saved = [];
        if (!await _keeper.SaveAsync(Add)) return false;
        _unsaved = [.. _unsaved.Except(saved)];
        return true;

        AuditState Add(AuditState stored) =>
            (saved = _unsaved).IsEmpty ? stored : new() { Entries = AuditState.Join(stored.Entries, saved) };
    }

    public async ValueTask<ImmutableArray<AuditEntry>?> ReadAsync(long? unlessDigest)
    {
        if (_keeper.Stored is null && !await MergeAsync([])) throw new IOException("The node cannot read its audit trail.");
        var entries = Entries;
        return AuditState.DigestOf(entries) == unlessDigest ? null : entries;
    }

    /// <summary>Brings one other node what it has missed. A node without entries has nothing to bring, and sends nothing.</summary>
    private async Task CompareAsync()
    {
        var others = Nodes.FindAll(node => node != peers.Node && peers.IsReachable(node));
        if (!await MergeAsync([]) || Entries is not { IsEmpty: false } own || others.Count == 0) return;
        var next = others[_turn++ % others.Count];
        await peers.AskAllAsync<INodeAuditGrain, bool>([next], ExchangeAsync, peers.Options.RequestTimeout, Failed);

        async ValueTask<bool> ExchangeAsync(INodeAuditGrain other) => await other.ReadAsync(AuditState.DigestOf(own)) is not { } theirs
            || (await MergeAsync(theirs) && await other.MergeAsync([.. own.Except(theirs)]));
    }

    private void Failed(string node, Exception exception) => logger.NotSent(node, exception.Reason());
}

/// <summary>What a node stores of the audit trail, the oldest entry first.</summary>
internal sealed record AuditState
{
    public ImmutableArray<AuditEntry> Entries { get; init; } = [];

    public static ImmutableArray<AuditEntry> Join(ImmutableArray<AuditEntry> some, IEnumerable<AuditEntry> others) =>
    [
        // One busy access key must not push out what the others have done.
        .. some.UnionBy(others, static each => each.Id).GroupBy(static each => each.AccessKey)
            .SelectMany(static ofKey => ofKey.OrderBy(static each => (each.At, each.Id)).TakeLast(AuditEntry.Capacity / 2))
            .OrderBy(static each => (each.At, each.Id)).TakeLast(AuditEntry.Capacity),
    ];

    public static long DigestOf(ImmutableArray<AuditEntry> entries) => entries.Aggregate(0L, static (digest, each) => digest ^ each.Id);
}

/// <summary>Joins the copies of all nodes, on the silo that took the call.</summary>
internal sealed class AuditGrain(Peers peers) : WorkerGrain, IAuditGrain, IOpenToClients
{
    public async ValueTask<AuditView> GetAuditAsync(int limit)
    {
        var nodes = peers.MembersAndSpares.Order(StringComparer.Ordinal).ToList();
        var copies = await peers.AskAllAsync(
            nodes, static (INodeAuditGrain node) => node.ReadAsync(null), 2 * peers.Options.ReplicaTimeout);
        var entries = AuditState.Join([], copies.Values.SelectMany(static copy => copy!.Value));
        return new([.. entries.TakeLast(limit)], [.. nodes.Except(copies.Keys)]);
    }
}

/// <inheritdoc/>
internal sealed class AuditTrail(Peers peers, NodeLinks links, ILogger<AuditTrail> logger) : IAuditTrail
{
    private const int MaxActionLength = 300;

    public Task RecordAsync(Requester who, string action, bool isSure) => RecordAsync(links.NextRandom() >> 9, who, action, isSure);

    /// <summary>Records a change of that catalog version which no client has asked for. Nodes that all record it make one entry.</summary>
    public Task RecordSharedAsync(string action, long version, bool isSure) =>
        RecordAsync((long)(KeyPosition.Of($"{version}", action) >> 74), default, action, isSure);

    private async Task RecordAsync(long id, Requester who, string action, bool isSure)
    {
        // Names come from callers, and must not forge lines of the log.
        action = string.Concat(action.Take(MaxActionLength).Select(static c => char.IsControl(c) || char.IsSurrogate(c) ? '?' : c));
        logger.Changed(who.Key ?? "-", who.Address ?? "-", action, isSure ? "done" : "outcome unknown");
        try
        {
            var entry = new AuditEntry(id, peers.Time.GetUtcNow(), peers.Node, who.Key, who.Address, action, isSure);
            await peers.Grains.GetGrain<INodeAuditGrain>(peers.Node).RecordAsync(entry);
        }
        catch (Exception exception)
        {
            logger.NotRecorded(exception.Reason());
        }
    }
}

/// <summary>Log messages about the audit trail: event ids 1810 to 1819.</summary>
internal static partial class AuditLog
{
    [LoggerMessage(1810, LogLevel.Information, "Audit: access key {AccessKey} from {Address}: {Action} ({Outcome})")]
    public static partial void Changed(this ILogger logger, string accessKey, string address, string action, string outcome);

    [LoggerMessage(1811, LogLevel.Warning, "An administrative change is only in this log, and missing in the audit trail: {Reason}")]
    public static partial void NotRecorded(this ILogger logger, string reason);

    [LoggerMessage(1812, LogLevel.Debug, "Node {Node} did not get entries of the audit trail; it gets them later: {Reason}")]
    public static partial void NotSent(this ILogger logger, string node, string reason);
}
