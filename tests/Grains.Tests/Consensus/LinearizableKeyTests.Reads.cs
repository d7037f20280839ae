using OrleansKv.AntiEntropy;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Consensus;

/// <summary>Quorum reads, which need no proposer.</summary>
public sealed partial class LinearizableKeyTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_read_of_a_settled_key_reaches_no_proposer(int home)
    {
        var (key, homes) = await cluster.NewKeyAsync();
        var revision = (await _kv.PutAsync(key, "value")).Revision;
        await cluster.UntilAllHoldAsync(key, revision);
        var (inARow, reads) = (0, _kv.ServiceOf<IGrainFactory>(homes[home]).GetGrain<ICoordinatorGrain>(0));

        // A read whose replica is slow for a moment does go there.
        await Eventually.TrueAsync(
            async () =>
            {
                var before = Proposals();
                var found = await reads.GetAsync(new(key, null, null), default);
                Assert.Equal((revision, "value"), (found.Revision, KvTestCluster.Texts(found).Single()));
                return (inARow = Proposals() == before ? inARow + 1 : 0) == 5;
            },
            "five reads in a row reach no proposer");

        long Proposals() => homes.Sum(node => _kv.ServiceOf<ConsensusCalls>(node).Proposals.Ended);
    }

    [Fact]
    public async Task An_accepted_record_stays_a_vote_under_a_later_promise_and_a_copy_is_one_only_above_the_promise()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        var (node, first) = (homes[2], (await _kv.PutAsync(key, "value")).Revision!.Value);
        await cluster.UntilAllHoldAsync(key, first);
        var (held, term) = (RegisterRecords.ProposalOf(await cluster.HeldAsync(node, key))!, CasPaxos.TermAfter(first, default));
        var learn = new ConsensusRequest(ConsensusStep.Learn, LinearizableCluster.RangeOf(key), 1, 3, key);

        var promised = await cluster.SendAsync(node, learn with { Step = ConsensusStep.Prepare, Ballot = term });
        Assert.Equal(ConsensusStatus.Ok, promised.Status);
        Assert.Equal((ConsensusStatus.Ok, first), await LearnAsync());
        await CopyAsync(first + 1);
        Assert.Equal((ConsensusStatus.NoVote, 0), await LearnAsync());
        await CopyAsync(term + 1);
        Assert.Equal((ConsensusStatus.Ok, term + 1), await LearnAsync());
        Assert.Equal(ConsensusReply.NoVote, await cluster.SendAsync(node, learn with { Key = key with { Key = "missing" } }));

        async Task<(ConsensusStatus, long)> LearnAsync()
        {
            var reply = await cluster.SendAsync(node, learn);
            return (reply.Status, reply.Ballot);
        }

        async Task CopyAsync(long ballot)
        {
            var replica = cluster.ReplicaOf<IReplicaExchangeGrain>(node, key);
            var ticket = (await replica.GetRootAsync(new ExchangeScope(1, 3))).RepairTicket;
            var copy = new MergeCommand(key, RegisterRecords.SetOf(held with { Ballot = ballot }), ConflictPolicy.LastWriteWins, 1);
            await replica.RepairAsync([copy with { RepairTicket = ticket }]);
            Assert.Equal(ballot, RegisterRecords.BallotOf((await cluster.HeldAsync(node, key))!));
        }
    }

    [Fact]
    public async Task A_replica_that_missed_a_write_does_not_show_the_value_before_it()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        await cluster.UntilAllHoldAsync(key, (await _kv.PutAsync(key, "old")).Revision);
        cluster.Refuses = (node, _) => node == homes[2];
        Assert.Null((await _kv.PutAsync(key, "new")).Error);

        var behind = _kv.ServiceOf<IGrainFactory>(homes[2]).GetGrain<ICoordinatorGrain>(0);
        for (var i = 0; i < 2 * LearnerReads.MaxMisses; i++)
            Assert.Equal(["new"], KvTestCluster.Texts(await behind.GetAsync(new(key, null, null), default)));
    }
}
