using System.Text;
using OrleansKv.Changes;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Listing;
using OrleansKv.Simulation.Changes;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Partitions;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Traps of the paths that skip a read or a round.</summary>
internal static class FastPathScenarios
{
    private const string Bucket = "plain";

    private static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    /// <summary>It lies where the stage's key does.</summary>
    private static readonly ObjectKey Row = Key with { Key = Key.Key + PartitionWorkload.OthersSeparator };

    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        new("copied-vote", stage => CopiedVoteAsync(stage, ReadAsync, Key), PlantedBug.CopyCountsAsVote),
        new("copied-change", CopiedChangeAsync, PlantedBug.CopyCountsAsVote),
        new("copied-row", stage => CopiedVoteAsync(stage, ReadPageAsync, Row), PlantedBug.CopiedRowTrusted)
        {
            Adjust = static plan => plan with { HasPartitions = true },
        },
        new("racing-minters", RacingMintersAsync, PlantedBug.OtherRecordReplaced)
        {
            Adjust = static plan => plan with { Buckets = plan.Buckets.Add(Bucket, Plain) },
        },
    ];

    /// <summary>
    /// Only A has accepted a write. B wins a term with C, misses that write, and fails after its own accept. Repair then copies the write
    /// to C. So a majority holds it, but B's record will replace it. B's steps are delivered by hand, so that it fails between two.
    /// </summary>
    private static async Task CopiedVoteAsync(Stage stage, Func<Stage, Task<string?>> readAtC, ObjectKey key)
    {
        await stage.PauseRepairAsync();
        await stage.Sender.InsistAsync(stage.A, key, Put("first"));
        await stage.PassAsync(0.1);
        var first = RegisterRecords.ProposalOf(LastStored())!;
        stage.Isolate(stage.A);
        await stage.Sender.SendAsync(stage.A, new RegisterCall(key, Put("half")));
        var (half, version) = (LastStored(), stage.World.Ring.VersionOf(stage.Range));

        var term = CasPaxos.TermAfter(RegisterRecords.BallotOf(half), default);
        var prepare = new ConsensusRequest(ConsensusStep.Prepare, stage.Range, version, 3, key, term);
        await StepAsync(stage.B, prepare);
        await StepAsync(stage.C, prepare);
        var fence = first with { Ballot = term + 1 };
        await StepAsync(stage.B, prepare with { Step = ConsensusStep.Accept, Ballot = fence.Ballot, Proposal = fence });
        var replica = stage.C.Replica(stage.Range).AsReference<IReplicaExchangeGrain>();
        var root = await stage.C.Process!.Run(() => replica.GetRootAsync(new ExchangeScope(version, 3)).AsTask());
        var copy = new MergeCommand(key, half, ConflictPolicy.LastWriteWins, version) { RepairTicket = root.RepairTicket };
        await stage.C.Process.Run(() => replica.RepairAsync([copy]).AsTask());

        stage.Isolate(stage.B);
        await stage.PassAsync(8);
        var seen = await readAtC(stage);
        stage.Isolate(stage.A);
        await stage.PassAsync(8);
        stage.Expect(seen == "half", "the read found no majority that holds the write");
        stage.Expect((await stage.Sender.InsistAsync(stage.B, key, Read)).Value == seen, "a value vanished after a read had seen it");

        VersionSet LastStored() => stage.World.History.Stored.Last(stored => stored.Key == key).Set;

        async Task StepAsync(SimulatedNode node, ConsensusRequest step)
        {
            var reply = await node.Process!.Run(() => node.Service<ConsensusCalls>().CallAsync(node.Name, step, TimeSpan.FromSeconds(1)));
            stage.Expect(reply.Status == ConsensusStatus.Ok, $"{node.Name} refused the {step.Step}: {reply.Status}");
        }
    }

    private static async Task<string?> ReadAsync(Stage stage) => (await stage.DoAsync(stage.C, Read)).Value;

    private static async Task<string?> ReadPageAsync(Stage stage)
    {
        var request = new KeyListRequest(Row.Bucket, Prefix: Row.Key);
        var page = await stage.C.Process!.Run(() => stage.C.Lists.ListValuesAsync(request, default).AsTask());
        return page.Keys is [var row] ? Encoding.UTF8.GetString(row.Versions[0].Value.AsSpan()) : null;
    }

    /// <summary>The same trap for a reader of the change feed.</summary>
    private static async Task CopiedChangeAsync(Stage stage)
    {
        var properties = RegisterSender.Properties(3) with { Changes = true };
        var put = await stage.A.Process!.Run(() => stage.A.Coordinator.PutBucketAsync(Key.Bucket, properties, default).AsTask());
        stage.Expect(put.Error is null, "the bucket got no feed");
        await CopiedVoteAsync(stage, ReadFeedAsync, Key);

        static async Task<string?> ReadFeedAsync(Stage stage)
        {
            var (request, feed) = (new ChangesRequest(WithValues: true), MirrorWorkload.GrainOf(stage.C));
            for (var attempt = 0; attempt < 20; attempt++)
            {
                var page = await stage.C.Process!.Run(() => feed.ReadAsync(Key.Bucket, request, default).AsTask());
                if (page is { Error: null, Changes: [var change] }) return Encoding.UTF8.GetString(change.Versions[0].Value.AsSpan());
                request = request with { Since = page.Next ?? request.Since };
            }

            return null;
        }
    }

    /// <summary>Clients write the same keys at once, through different minters. So replicas meet sets that lack what they hold.</summary>
    private static async Task RacingMintersAsync(Stage stage)
    {
        await stage.PauseRepairAsync();
        SimulatedClient[] clients = [.. Enumerable.Range(1, 3).Select(i => new SimulatedClient(stage.World, SimulatedClient.NameOf(i)))];
        foreach (var key in Enumerable.Range(0, 16).Select(static i => new ObjectKey(Bucket, $"k{i}")))
        {
            await clients[0].PutAsync(key);
            await stage.PassAsync(0.1);
            await Task.WhenAll(clients.Select(client => client.PutAsync(key)));
            await stage.PassAsync(0.1);
            // No write has a context, so each set must have the siblings of the one before it.
            foreach (var writes in stage.World.History.Stored.Where(stored => stored.Key == key).GroupBy(static stored => stored.Node))
            {
                var keepsAll = writes.Zip(writes.Skip(1))
                    .All(static pair => pair.First.Set.Siblings.All(sibling => pair.Second.Set.Find(sibling.Dot) is not null));
                stage.Expect(keepsAll, $"{writes.Key} has dropped a sibling of {key}");
            }
        }
    }
}
