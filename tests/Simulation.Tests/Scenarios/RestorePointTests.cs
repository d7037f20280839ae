using OrleansKv.Backup;
using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Deletions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Simulation.Backups;
using OrleansKv.Transactions;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Cuts and increments of the linearizable bucket "b".</summary>
public sealed class RestorePointTests
{
    private static readonly BucketProperties Registers = FeedSteps.Fed with { Consistency = Consistency.Linearizable };

    [Fact]
    public Task A_backup_that_dies_in_a_cut_holds_writes_only_for_its_lease_and_is_forgotten() => Scenario.RunAsync(3, kv =>
    {
        var (feed, _) = Begin(kv);
        var cut = Guid.NewGuid();
        for (var node = 0; node < 3; node++)
            Assert.True(kv.At(node, at => CutOf(at).HoldAsync(cut, TimeSpan.FromMilliseconds(200))));
        var held = feed.BeginWrites(0, 1);
        kv.Pass(TimeSpan.FromMilliseconds(150));
        Assert.False(held.IsCompleted);
        kv.Pass(TimeSpan.FromMilliseconds(100));
        Assert.True(held is { IsCompleted: true, Result: [{ Error: null }] });
        Assert.Null(kv.At(0, at => CutOf(at).ReleaseAsync(cut)));

        Assert.True(kv.At(0, at => CutOf(at).HoldAsync(cut, TimeSpan.FromMilliseconds(200))));
        Assert.NotNull(kv.At(0, at => CutOf(at).ReleaseAsync(cut)));
        Assert.True(kv.Nodes[0].Service<NodeHistory>().HasCut);
        kv.Pass(31);
        Assert.All(kv.Nodes, static node => Assert.False(node.Service<NodeHistory>().HasCut));

        static ICutGrain CutOf(World.SimulatedNode node) => node.Service<IGrainFactory>().GetGrain<ICutGrain>(node.Name);
    });

    [Fact]
    public Task Increments_go_on_through_a_dead_node_a_lost_disk_a_join_and_a_leave() => Scenario.RunAsync(4, kv =>
    {
        var (feed, backup) = Begin(kv);
        var keys = 20;
        Step(() => kv.Nodes[3].Kill());
        Step(() => feed.Restart(3));
        Step(() => feed.Restart(0, 1, 2, 3));
        Step(() =>
        {
            kv.Nodes[2].Kill();
            kv.Nodes[2].Wipe();
            feed.Restart(2);
        });
        Step(() => feed.ChangeRing(RingChangeKind.Join, 4, 5));
        Step(() =>
        {
            feed.ChangeRing(RingChangeKind.Leave, 3);
            kv.Nodes[3].Kill();
        });

        void Step(Action trouble)
        {
            feed.Write(keys, 10);
            trouble();
            kv.Pass(5);
            feed.Write(keys + 10, 10);
            var state = Take(kv, backup);
            Assert.True(state.IsIncrement, backup.Failure?.Message);
            Assert.Equal(FeedSteps.Keys(0, keys += 20), KeysOf(state));
        }
    }, spares: 2);

    [Fact]
    public Task A_key_that_was_deleted_and_reaped_between_two_points_is_gone() => Scenario.RunAsync(3, kv =>
    {
        var (_, backup) = Begin(kv);
        kv.Write(0, Scenario.Put("b", 0) with { Ttl = TimeSpan.FromSeconds(1) });
        kv.Pass(300);
        Assert.All(Enumerable.Range(0, 3), node => Assert.False(kv.Holds(node, "b", 0)));

        var state = Take(kv, backup);
        Assert.True(state.IsIncrement);
        Assert.Equal(FeedSteps.Keys(1, 19), KeysOf(state));
    });

    [Fact]
    public Task An_abandoned_repository_costs_bounded_space_and_later_none() => Scenario.RunAsync(3, kv =>
    {
        var (feed, backup) = Begin(kv);
        for (var round = 0; round < 10; round++) feed.Write(20, 200);
        kv.Pass(1);
        Assert.All(kv.Nodes, static node => Assert.InRange(node.Service<NodeJournals>().History!.Bytes, 1, 8_192));

        kv.Pass(ClusterHistory.ShortLease + TimeSpan.FromSeconds(1));
        Assert.All(kv.Nodes, static node => Assert.Null(node.Service<NodeJournals>().History));
        var state = Take(kv, backup);
        Assert.Equal((false, HistoryStatus.Lost), (state.IsIncrement, backup.Failure?.Status));
        Assert.Equal(FeedSteps.Keys(0, 220), KeysOf(state));
    }, changes: new() { MaxBackupBytes = 8_192, BackupRetention = TimeSpan.FromMinutes(5) }, keyRanges: 8);

    [Fact]
    public Task A_backup_fails_if_two_histories_are_lost_during_its_copy() => Scenario.RunAsync(3, kv =>
    {
        var (feed, _) = Begin(kv);
        var backup = kv.NewBackup(isRepository: false);
        backup.AfterCopy = async () =>
        {
            await feed.BeginWrites(20, 5);
            foreach (var node in kv.Nodes.Skip(1)) node.Service<NodeJournals>().CloseHistory();
            backup.AfterCopy = null;
        };

        kv.Run(async () => Assert.Null(await backup.TakeAsync()));
        Assert.Equal(FeedSteps.Keys(0, 25), KeysOf(Take(kv, backup)));
    });

    [Fact]
    public Task A_bucket_made_during_a_backup_keeps_its_keys_if_the_node_reads_their_names_but_no_catalog() => Scenario.RunAsync(3, kv =>
    {
        var (backup, taking) = (kv.NewBackup(isRepository: false, door: kv.Nodes[2]), default(Task<RestoredState?>));
        var (copied, goesOn) = (new TaskCompletionSource(), new TaskCompletionSource());
        backup.AfterCopy = () =>
        {
            copied.SetResult();
            return goesOn.Task;
        };
        kv.Run(() => Task.WhenAny(taking = backup.TakeAsync(), copied.Task));
        var links = kv.LinksAround(static node => node == 2);
        links.ForEach(static link => link.Cut());
        kv.MakeBucket("b", Registers);
        Assert.Null(kv.Write(0, Scenario.Put("b", 0)).Error);

        // The node is cut off again while the names are on their way to it.
        links.ForEach(static link => link.Mend());
        kv.Link(0, 2).ExtraDelay = kv.Link(1, 2).ExtraDelay = TimeSpan.FromMilliseconds(100);
        kv.Run(() =>
        {
            goesOn.SetResult();
            return kv.DelayAsync(TimeSpan.FromMilliseconds(50));
        });
        links.ForEach(static link => link.Cut());
        kv.Pass(6);
        links.ForEach(static link => link.Mend());
        kv.Link(0, 2).ExtraDelay = kv.Link(1, 2).ExtraDelay = TimeSpan.Zero;

        kv.Run(() => taking!);
        Assert.Equal(["k0"], KeysOf(taking!.Result ?? throw backup.Failure!));
    });

    [Fact]
    public Task A_backup_waits_at_its_start_for_the_only_replica_of_a_key() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv, Registers with { N = 1 });
        feed.Write(0, 20);
        kv.Nodes[2].Kill();
        kv.Pass(10);
        var (backup, taking) = (kv.NewBackup(isRepository: false), default(Task<RestoredState?>));
        kv.Run(() => Task.FromResult(taking = backup.TakeAsync()));
        kv.Pass(3);
        feed.Restart(2);

        kv.Run(() => taking!);
        Assert.Equal(FeedSteps.Keys(0, 20), KeysOf(taking!.Result ?? throw backup.Failure!));
    });

    [Fact]
    public Task A_bucket_that_once_had_one_replica_is_backed_up_during_a_join_with_a_node_down() => Scenario.RunAsync(4, kv =>
    {
        var feed = new FeedSteps(kv, Registers with { N = 1 });
        feed.Write(0, 20);
        kv.MakeBucket("b", Registers);
        kv.Pass(120);
        var backup = kv.NewBackup(isRepository: true);
        Take(kv, backup);
        feed.ChangeRing(RingChangeKind.Join, 4);
        kv.Nodes[3].Kill();
        kv.Pass(10);

        Assert.True(Take(kv, backup).IsIncrement, backup.Failure?.Message);
    }, spares: 1);

    [Fact]
    public Task A_cut_that_outlasts_the_patience_is_made_again() => Scenario.RunAsync(3, kv =>
    {
        var (feed, backup) = Begin(kv);
        feed.Write(20, 200);
        Task? stall = null;
        backup.AfterChanges = () => stall ??= kv.DelayAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(FeedSteps.Keys(0, 220), KeysOf(Take(kv, backup)));
    });

    [Fact]
    public Task An_emptied_key_that_a_hand_over_takes_before_the_sweep_is_named() => Scenario.RunAsync(3, kv =>
    {
        var (_, backup) = Begin(kv);
        var range = kv.Place("b", 0).Range;
        var cutoff = kv.Nodes[0].Service<TimeProvider>().GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var (i, node) in kv.Nodes.Index())
        {
            Assert.True(kv.At(i, at =>
            {
                // Only the table knows it, so the point's catalog is like one that has forgotten it.
                at.Service<DeletionTable>().Learn([new Deletion("d", "b", DeletionScope.Prefix, "k0", cutoff)]);
                return new ValueTask<bool>(node.Service<OwnReplicas>().Find(range)!.RemoveAsync(("b", "k0")));
            }));
        }

        Assert.Equal(FeedSteps.Keys(1, 19), KeysOf(Take(kv, backup)));
    });

    /// <summary>
    /// At some of the cuts, the commit is still on its way to slow disks. It arrives between two pages, or the one node that has it dies.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_transaction_is_in_a_point_whole_or_not_at_all_wherever_the_cut_falls(bool losesNode) => Scenario.RunAsync(3, kv =>
    {
        var (feed, _) = Begin(kv);
        var backup = kv.NewBackup(isRepository: true, door: kv.Nodes[0]);
        Take(kv, backup);
        foreach (var node in kv.Nodes.Take(losesNode ? 2 : 3)) node.Disk.SyncTime = TimeSpan.FromMilliseconds(60);
        backup.AfterChanges = () =>
        {
            if (losesNode && kv.Nodes[2].IsRunning) kv.Nodes[2].Kill();
            return kv.DelayAsync(TimeSpan.FromMilliseconds(30));
        };
        var (door, outcomes) = (kv.Nodes[0], new HashSet<bool>());
        for (byte round = 2; round < 50; round++)
        {
            var request = new TransactionRequest(
                [.. FeedSteps.Keys(0, 20).Select(key => new TransactionOperation(TransactionAction.Put, ("b", key)) { Value = [round] })]);
            Task<TransactionResult>? running = null;
            backup.BeforeCut = () =>
            {
                running ??= door.Process!.Run(
                    () => door.Service<IGrainFactory>().GetGrain<ITransactionGrain>(0).TransactAsync(request, default).AsTask());
                return kv.DelayAsync(TimeSpan.FromMilliseconds(10 * round));
            };

            var values = Take(kv, backup).Sets.Values.Select(static set => RegisterRecords.ProposalOf(set)!.Content.Value[0]);
            outcomes.Add(Assert.Single(values.Distinct()) == round);
            kv.Run(async () => Assert.Null((await running!).Error));
            if (losesNode) feed.Restart(2);
        }

        Assert.Equal([false, true], outcomes.Order());
    });

    private static (FeedSteps Feed, SimulatedBackup Backup) Begin(Scenario kv)
    {
        var (feed, backup) = (new FeedSteps(kv, Registers), kv.NewBackup(isRepository: true));
        feed.Write(0, 20);
        Assert.Equal(FeedSteps.Keys(0, 20), KeysOf(Take(kv, backup)));
        return (feed, backup);
    }

    private static RestoredState Take(Scenario kv, SimulatedBackup backup)
    {
        RestoredState? state = null;
        kv.Run(async () => state = await backup.TakeAsync());
        Assert.True(state is not null, backup.Failure?.Message);
        return state;
    }

    private static List<string> KeysOf(RestoredState state) =>
        [.. state.Sets.Where(static each => !each.Value.Siblings[0].Content.IsTombstone).Select(static each => each.Key.Key).Order()];
}
