using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Transactions;

/// <summary>
/// Finds what coordinators have left in this node's store: idle table entries, and intents that do not change. It goes by the store alone,
/// so restarts and ring changes lose nothing. Without transactions it only looks at the index's totals. Runs in the sweep grain's turns.
/// </summary>
internal sealed class TransactionSweep(
    Peers peers, NodeIndex index, TableChoice tables, TransactionRecovery recovery, ILogger<TransactionSweep> logger)
{
    private const int EntriesAtOnce = 16, IntentsPerRange = 32;

    /// <summary>Entries lead to nearly all intents. The search for the others is rare, since it reads the index.</summary>
    private static readonly TimeSpan IntentInterval = TimeSpan.FromSeconds(5);

    private static readonly ImmutableArray<string> TableBuckets =
        [.. Enumerable.Range(1, BucketRules.MaxN).Skip(RegisterRecords.InternalN - 1).Select(RegisterRecords.TransactionsOf)];

    private readonly NamedJobs _jobs = new();
    private readonly Queue<HeldEntry> _due = new();
    private Dictionary<(int N, int Table, long Number), HeldEntry> _entries = [];
    private HashSet<IndexedKey> _intents = [];
    private TimeSpan _intentsDueAt;
    private int _workers;

    /// <summary>Like the other figures, as of the last round.</summary>
    public long Entries { get; private set; }

    public long Intents { get; private set; }

    public long OldestSeconds { get; private set; }

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    private IEnumerable<RangeKeys> Ranges => index.Current.Ranges.Where(keys => keys.Range < peers.Ring.Snapshot.KeyRanges);

    /// <summary>Begins the searches that are due, and not under way.</summary>
    public void BeginRound(CancellationToken stopping)
    {
        _ = _jobs.RunAsync(nameof(Entries), () => SweepTablesAsync(stopping), logger.TransactionsNotSwept, stopping);
        if (Now >= _intentsDueAt) _ = _jobs.RunAsync(nameof(Intents), SweepIntentsAsync, logger.TransactionsNotSwept, stopping);
    }

    private async Task SweepTablesAsync(CancellationToken stopping)
    {
        var (found, intents) = (new Dictionary<(int, int, long), HeldEntry>(), 0L);
        foreach (var keys in Ranges)
        {
            intents += keys.Intents;
            foreach (var bucket in TableBuckets)
            {
                // A table with entries is the only key there that never ends.
                if (keys.TotalsOf(bucket) is var totals && totals.Keys == totals.Ending) continue;
                foreach (var held in await ReadTableAsync(RegisterRecords.ReplicasOf(bucket), keys.Range))
                    found[(held.N, held.Table, held.Entry.Number)] = held;
            }
        }

        // A replica that has missed a round holds forgotten entries until repair.
        var open = found.Values.Where(static held => held.Stage != RecoveryStage.Forgotten).ToList();
        (_entries, Entries, Intents) = (found, open.Count, intents);
        OldestSeconds = open.Count == 0 ? 0 : (long)(Now - open.Min(static held => held.SeenAt)).TotalSeconds;
        // Those that wait for a quorum must not keep the others from their turn.
        _due.Clear();
        foreach (var held in open.Where(IsDue).OrderBy(static held => held.TriedAt)) _due.Enqueue(held);
        while (_workers < EntriesAtOnce && _due.Count > 0 && !stopping.IsCancellationRequested) _ = WorkAsync(stopping);
    }

    private async Task<List<HeldEntry>> ReadTableAsync(int n, int range)
    {
        var table = tables.In(n, range);
        if (RegisterRecords.ProposalOf(await ReadAsync(range, TransactionTable.KeyOf(n, table))) is not { } record) return [];
        return TransactionTable.Read(record.Content).Entries.ConvertAll(entry =>
        {
            var held = _entries.GetValueOrDefault((n, table, entry.Number)) ?? new(n, table, range, Now);
            held.Entry = entry;
            return held;
        });
    }

    /// <summary>The table's proposer goes first. Other holders follow one by one, since it may have missed the entry.</summary>
    private bool IsDue(HeldEntry held)
    {
        var homes = peers.Ring.Snapshot.LayoutOf(held.Range).ReadList.Take(held.N);
        var wait = peers.Options.ReplicaTimeout * (1 + homes.TakeWhile(node => node != peers.Node).Count(peers.IsReachable));
        return !held.IsRunning && held.Entry.IsIdle(peers.Time.GetUtcNow().ToUnixTimeMilliseconds(), (long)wait.TotalMilliseconds);
    }

    private async Task WorkAsync(CancellationToken stopping)
    {
        _workers++;
        while (!stopping.IsCancellationRequested && _due.TryDequeue(out var held))
        {
            held.IsRunning = true;
            held.Stage = await Fallible.TryAsync(
                () => recovery.RecoverAsync(held.N, held.Table, held.Entry, held.Stage), logger.TransactionsNotSwept);
            (held.IsRunning, held.TriedAt) = (false, Now);
        }

        _workers--;
    }

    /// <summary>A prepare that comes after its entry is forgotten leaves an intent that no manifest names.</summary>
    private async Task SweepIntentsAsync()
    {
        var found = new HashSet<IndexedKey>();
        foreach (var keys in Ranges.Where(static keys => keys.Intents > 0))
        {
            var page = await keys.ScanAsync(static scan => scan.WithIntents().Take(IntentsPerRange).ToList());
            found.UnionWith(page);
            // One record at a time is in memory: it may have two large values.
            var resolving = new List<Task>();
            foreach (var key in page.Where(_intents.Contains).Select(static unchanged => unchanged.Key))
                if (StoredIntents.IntentOf(await ReadAsync(keys.Range, key)) is { Owner: var owner })
                    resolving.Add(recovery.ResolveAsync(key, owner));
            await Task.WhenAll(resolving);
        }

        (_intents, _intentsDueAt) = (found, Now + IntentInterval);
    }

    private async Task<VersionSet?> ReadAsync(int range, ObjectKey key) =>
        (await (await peers.OpenOwnAsync(range)).ReadAsync(key, peers.Ring.Snapshot.VersionOf(range))).Set;

    private sealed record HeldEntry(int N, int Table, int Range, TimeSpan SeenAt)
    {
        public TableEntry Entry { get; set; }

        public RecoveryStage Stage { get; set; }

        public bool IsRunning { get; set; }

        public TimeSpan TriedAt { get; set; }
    }
}
