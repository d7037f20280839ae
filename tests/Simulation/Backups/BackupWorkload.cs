using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Backups;

/// <summary>A key that is put once, and perhaps deleted afterwards. A time is null until that has happened.</summary>
internal sealed class KeptKey(ObjectKey key, TimeSpan putSent)
{
    public ObjectKey Key => key;

    public TimeSpan PutSent => putSent;

    public TimeSpan? PutDone { get; set; }

    public TimeSpan? DeleteSent { get; set; }

    public TimeSpan? DeleteDone { get; set; }
}

/// <summary>
/// Follows the cluster into a repository, and takes single backups, beside the transactions. Each restored state enters their history as
/// a read of all lists, so that it must fit into their one order. It also puts and deletes keys of its own.
/// </summary>
internal sealed class BackupWorkload(SimulatedWorld world)
{
    /// <summary>Tells a restored state from a client's transaction in a report.</summary>
    private const int FirstNumber = 1_000_000;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(4);
    private static readonly BucketProperties Strong =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Strong);
    private static readonly (string Name, BucketProperties Properties)[] Kinds =
    [
        ("kept-strong", Strong),
        ("kept-registers", Strong with { Consistency = Consistency.Linearizable, Conflict = ConflictPolicy.LastWriteWins }),
    ];

    private readonly Random _random = Randomness.Stream(world.Plan.Seed, "backups");
    private readonly List<(RestoredState State, bool IsRepository)> _points = [];
    private SimulatedBackup[] _backups = [];

    /// <summary>The points that were complete before the faults ended.</summary>
    public int Points => _points.Count(point => point.State.Ended < world.SafetyEnd);

    private AnyNode Nodes => new(world, _random);

    public async Task CreateAsync()
    {
        foreach (var (name, properties) in Kinds)
            await Nodes.InsistAsync(node => node.Coordinator.PutBucketAsync(name, properties, default), static put => put.Error is null);
        _backups = [Of(isRepository: true), Of(isRepository: false)];

        SimulatedBackup Of(bool isRepository) => new(world, new Random(_random.Next()), isRepository, Patience)
        {
            FewNames = _random.Pick([0, 4, int.MaxValue]),
            MostNames = _random.Pick([3, int.MaxValue, int.MaxValue]),
            BeforeCut = AwaitIntentAsync,
        };
    }

    public Task RunAsync() => Task.WhenAll(_backups.Select(BackUpAsync).Concat(Kinds.Select(each => WriteAsync(each.Name))));

    /// <summary>After the faults, both backups must succeed. Then all points are recorded for the checks.</summary>
    public async Task FinishAsync()
    {
        foreach (var backup in _backups)
        {
            RestoredState? state = null;
            for (var tries = 0; tries < 5 && state is null; tries++) state = await backup.TakeAsync();
            _points.Add(
                (state ?? throw new SimulationStalledException($"No backup succeeds: {backup.Failure!.Message}"), backup.IsRepository));
        }

        var lists = world.History.Transactions.SelectMany(static each => each.Steps).Select(static step => step.Key).Distinct().ToList();
        foreach (var (number, (state, isRepository)) in _points.Index())
        {
            ListStep[] reads = [.. lists.Select(key => new ListStep(key, Seen: ListIn(state, key)))];
            var read = new ListTransaction(FirstNumber + number, TransactionPath.Grain, reads);
            read.Attempts.Add(new(state.Began, state.Ended, CallOutcome.Ok, reads));
            world.History.Transactions.Add(read);
            // A single backup has the other buckets as they were at some time of its full copy.
            world.History.RestorePoints.Add((state, [.. Kinds.Skip(isRepository ? 0 : 1).Select(static each => each.Name)]));
        }
    }

    private static int[] ListIn(RestoredState state, ObjectKey key) => ContentOf(state, key) is var content && PageNames.IsHead(content)
        ? RedisLists.Read(content!, id => PageNames.BytesOf(PageNames.KeyOf(key, id), ContentOf(state, PageNames.KeyOf(key, id))))
        : ListRequests.ListOf(content);

    private static ValueContent? ContentOf(RestoredState state, ObjectKey key) =>
        RegisterRecords.ProposalOf(state.Sets.GetValueOrDefault(key))?.Content;

    /// <summary>A cut at a random time seldom meets a transaction. So most come right after a replica has stored an intent.</summary>
    private async Task AwaitIntentAsync()
    {
        if (_random.Chance(0.2)) return;
        var (stored, step) = (world.History.Stored, TimeSpan.FromMilliseconds(1));
        for (var waits = 0; waits < 500 && !world.IsSafetyOver; waits++)
        {
            var seen = stored.Count;
            await world.DelayAsync(step);
            if (stored.Skip(seen).Any(static write => write.Set.HasIntent())) break;
        }

        await world.DelayAsync(_random.Exponential(_random.Pick([step, 5 * step])));
    }

    private async Task BackUpAsync(SimulatedBackup backup)
    {
        for (var pause = TimeSpan.FromMilliseconds(_random.Pick([300, 1_000, 4_000])); !world.IsSafetyOver;)
        {
            if (await backup.TakeAsync() is { } state) _points.Add((state, backup.IsRepository));
            await world.DelayAsync(_random.Exponential(backup.IsRepository ? pause : 2 * pause));
        }
    }

    private async Task WriteAsync(string bucket)
    {
        for (var number = 0; !world.IsSafetyOver; await world.DelayAsync(_random.Exponential(TimeSpan.FromMilliseconds(300))))
        {
            var present =
                world.History.KeptKeys.FindAll(each => each.Key.Bucket == bucket && each is { PutDone: not null, DeleteSent: null });
            if (present.Count > 0 && _random.Chance(0.4))
            {
                var old = _random.Pick(present);
                old.DeleteSent = world.Now;
                var delete = new DeleteRequest(old.Key, null, null, null, null);
                if (await Nodes.CallAsync(node => node.Coordinator.DeleteAsync(delete, default)) is { Error: null })
                    old.DeleteDone = world.Now;
                continue;
            }

            var kept = new KeptKey((bucket, $"k{++number}"), world.Now);
            world.History.KeptKeys.Add(kept);
            var put = new PutRequest(kept.Key, [1], null, null, null, null, null);
            if (await Nodes.CallAsync(node => node.Coordinator.PutAsync(put, default)) is { Error: null }) kept.PutDone = world.Now;
        }
    }
}
