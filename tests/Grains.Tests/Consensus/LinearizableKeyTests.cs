using System.Text;
using OrleansKv.AntiEntropy;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Consensus;
using OrleansKv.DataTypes;
using OrleansKv.Primitives;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Reaping;
using OrleansKv.Replicas;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Consensus;

public sealed partial class LinearizableKeyTests(LinearizableCluster cluster) : IClassFixture<LinearizableCluster>, IDisposable
{
    private static readonly Precondition Absent = new(MustBeAbsent: true, []);
    private static readonly RegisterOperation PutHalf = new(RegisterAction.Put) { Content = ValueChecksum.Create([.. "half"u8], null) };

    private readonly KvTestCluster _kv = cluster.Kv;

    public void Dispose() => cluster.Refuses = null;

    [Fact]
    public async Task Creators_that_race_have_one_winner()
    {
        var (key, _) = await cluster.NewKeyAsync();

        var results = await Task.WhenAll(Enumerable.Range(0, 30).Select(i => _kv.PutAsync(key, $"{i}", precondition: Absent)));

        var winner = Assert.Single(results.Index(), static each => each.Item.Error is null);
        Assert.Equal(
            29, results.Count(static each => each.Error is { Code: KvErrorCode.PreconditionFailed, Outcome: FailureOutcome.NotDone }));
        Assert.Equal([$"{winner.Index}"], await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task Increments_share_writes_and_repeat_their_first_answers_at_a_new_proposer()
    {
        var (key, homes) = await cluster.NewKeyAsync();

        var first = await IncrementAllAsync();
        Assert.Equal(Enumerable.Range(1, 640), first.Select(static each => (int)each.Value!.Number).Order());
        Assert.InRange(cluster.Writes.Count(write => write == (homes[0], key)), 1, 639);
        Assert.InRange(RegisterNotes.Read((await cluster.HeldAsync(homes[0], key))!.Siblings[1].Content).Answers.Count, 1, 136);

        await WithoutVoteAsync(homes[0], async () => Assert.Equal(first, await IncrementAllAsync()));
        Assert.Equal(["640"], await _kv.ValuesAsync(key));

        async Task<List<DataResult>> IncrementAllAsync()
        {
            var (data, results) = (_kv.Grains.GetGrain<IDataGrain>(0), new List<DataResult>());
            foreach (var ids in Enumerable.Range(0, 640).Chunk(64))
                results.AddRange(
                    await Task.WhenAll(
                        ids.Select(id => data.UpdateAsync(new(key, DataOperation.Increment(1), $"{id}"), default).AsTask())));
            return [.. results.Select(static result => result with { Value = DataValue.Counter(result.Value!.Number) })];
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_key_remembers_as_many_pages_of_answers_as_it_may_and_no_more()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        var full = (AnswerPages.MaxPages * AnswerPages.PageSize) + RegisterNotes.AlwaysKept + 1;
        for (var id = 1; id <= full; id++) await IncrementAsync(id);
        Assert.Equal(1, await IncrementAsync(1));

        for (var id = 1; id <= AnswerPages.PageSize; id++) await IncrementAsync(full + id);
        Assert.Equal(full + AnswerPages.PageSize + 1, await IncrementAsync(1));

        async Task<long> IncrementAsync(int id) =>
            (await cluster.ProposeAsync(homes[0], key, new(RegisterAction.Increment) { Amount = 1, Id = (ulong)id })).Answer!.Number;
    }

    [Fact]
    public async Task A_write_stores_one_record_on_each_replica_and_reads_and_promises_store_no_key()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        await cluster.UntilAllHoldAsync(key, (await _kv.PutAsync(key, "one")).Revision);
        cluster.Writes.Clear();
        await cluster.UntilAllHoldAsync(key, (await _kv.PutAsync(key, "two")).Revision);
        Assert.Equal(["two"], await _kv.ValuesAsync(key));
        Assert.NotNull((await _kv.PutAsync(key, "three", precondition: Absent)).Error);
        Assert.Equal([key, key, key], Written().Where(written => RegisterRecords.OwnerOf(written.Bucket) == key.Bucket));

        cluster.Writes.Clear();
        Assert.Equal(AnswerKind.Done, (await cluster.ProposeAsync(homes[1], key, RegisterOperation.Read)).Answer!.Kind);
        for (var i = 0; i < 100; i++) Assert.Empty(await _kv.ValuesAsync(key with { Key = $"missing-{i}" }));
        Assert.DoesNotContain(Written(), written => written.Bucket == key.Bucket);

        IEnumerable<ObjectKey> Written() => cluster.Writes.Select(static write => write.Key);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Missing_keys_need_no_query_after_the_scan_but_a_key_that_only_others_hold_is_found(bool reapsAfterScan)
    {
        var (key, homes) = await cluster.NewKeyAsync();
        if (reapsAfterScan)
        {
            await _kv.PutAsync(key, "old");
            await cluster.UntilAllHoldAsync(key, (await _kv.DeleteAsync(key)).Revision);
        }
        cluster.Refuses = (node, written) => node == homes[0] && written == key;
        Assert.Equal(ConsensusStatus.Ok, (await cluster.ProposeAsync(homes[1], key, PutHalf)).Status);
        var neighbours = Enumerable.Range(0, int.MaxValue).Select(i => key with { Key = $"{i}" });
        var (missing, queries) = (neighbours.First(other => LinearizableCluster.RangeOf(other) == LinearizableCluster.RangeOf(key)), 0);
        cluster.StoreOf(homes[1]).BeforeRead = read => Task.FromResult(read == missing ? Interlocked.Increment(ref queries) : 0);

        await Eventually.TrueAsync(
            async () => await _kv.ValuesAsync(missing) is [] && Interlocked.Exchange(ref queries, 0) == 0, "a read needs no query");

        cluster.Refuses = null;
        if (reapsAfterScan) await ReapAsync(homes[0], key);
        Assert.Null(await cluster.HeldAsync(homes[0], key));
        Assert.Equal(KvErrorCode.PreconditionFailed, (await _kv.PutAsync(key, "new", precondition: Absent)).Error?.Code);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_read_at_a_proposer_or_a_failed_condition_fences_a_half_accepted_write(bool exists, bool byCondition)
    {
        var (key, homes) = await cluster.NewKeyAsync();
        string[] before = exists ? ["old"] : [];
        if (exists) await cluster.UntilAllHoldAsync(key, (await _kv.PutAsync(key, "old")).Revision);
        await AcceptHalfAsync(key, homes[0]);

        await WithoutVoteAsync(homes[0], async () =>
        {
            if (byCondition)
                Assert.Equal(KvErrorCode.PreconditionFailed, (await _kv.DeleteAsync(key, null, new(false, ["1"]))).Error?.Code);
            else Assert.Equal(before, await ReadAtProposerAsync(key));
        });

        Assert.Equal(before, await ReadAtProposerAsync(key));
        Assert.Equal(before, await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_read_that_shows_a_half_accepted_write_finishes_it()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        await AcceptHalfAsync(key, homes[0]);

        Assert.Equal(["half"], await _kv.ValuesAsync(key));
        await WithoutVoteAsync(homes[0], async () => Assert.Equal(["half"], await _kv.ValuesAsync(key)));
    }

    [Fact]
    public async Task A_write_that_no_majority_stored_is_unknown()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        await _kv.PutAsync(key, "old");
        cluster.Refuses = (node, written) => node != homes[0] && written == key;

        var error = (await _kv.PutAsync(key, "new", timeout: TimeSpan.FromSeconds(1))).Error!;

        Assert.Equal((KvErrorCode.QuorumNotMet, FailureOutcome.Unknown), (error.Code, error.Outcome));
    }

    [Fact]
    public async Task No_late_accept_or_copy_brings_a_reaped_key_back_and_its_revisions_go_on_rising()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        await _kv.PutAsync(key, "old");
        var (old, exchange) = ((await cluster.HeldAsync(homes[0], key))!, cluster.ReplicaOf<IReplicaExchangeGrain>(homes[1], key));
        var copy = new MergeCommand(key, old, ConflictPolicy.LastWriteWins, 1)
        {
            RepairTicket = (await exchange.GetRootAsync(new ExchangeScope(1, 2))).RepairTicket,
        };
        var deleted = (await _kv.DeleteAsync(key)).Revision;
        await cluster.UntilAllHoldAsync(key, deleted);
        Assert.Equal(1, (await exchange.RepairAsync([copy])).Stored);
        foreach (var node in homes) await ReapAsync(node, key);

        var proposal = RegisterRecords.ProposalOf(old)!;
        var accept = new ConsensusRequest(ConsensusStep.Accept, LinearizableCluster.RangeOf(key), 1, 3, key, proposal.Ballot);
        Assert.Equal(ConsensusStatus.Conflict, (await cluster.SendAsync(homes[1], accept with { Proposal = proposal })).Status);
        Assert.Equal(WriteStatus.NeedsConsensus, (await exchange.RepairAsync([copy])).Refusal);
        Assert.Null(await cluster.HeldAsync(homes[1], key));
        Assert.True((await _kv.PutAsync(key, "new", precondition: Absent)).Revision > deleted);
    }

    [Fact]
    public async Task A_first_replica_that_cannot_store_does_not_end_the_term_of_the_next()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        cluster.Refuses = (node, _) => node == homes[0];

        var first = (await _kv.PutAsync(key, "one")).Revision!.Value;

        Assert.Equal(first + 1, (await _kv.PutAsync(key, "two")).Revision);
        Assert.Equal(first + 2, (await _kv.PutAsync(key, "three")).Revision);
    }

    private async Task ReapAsync(string node, ObjectKey key)
    {
        var (reaper, set) = (cluster.ReplicaOf<IReapPageGrain>(node, key), (await cluster.HeldAsync(node, key))!);
        var held = new KeyDigest(KeyHash.Of(key), RecordCodec.DigestOf(LinearizableCluster.RangeOf(key), key, set));
        var lookups = (await reaper.ConfirmAsync(1, [held])).Lookups;
        Assert.Single(await reaper.RemoveAsync(new PageRemoval(1, key.Bucket, [held], RegisterRecords.ProposalOf(set)!.Ballot, lookups)));
    }

    private async Task AcceptHalfAsync(ObjectKey key, string proposer)
    {
        cluster.Refuses = (node, written) => node != proposer && written == key;
        Assert.Equal(ConsensusStatus.StoreFailed, (await cluster.ProposeAsync(proposer, key, PutHalf)).Status);
        cluster.Refuses = null;
    }

    /// <summary>As a client's read does where the replicas that it asks differ.</summary>
    private async Task<string[]> ReadAtProposerAsync(ObjectKey key)
    {
        var deadline = _kv.Service<TimeProvider>().GetUtcNow().AddSeconds(30);
        var (error, answer, _) = await _kv.Service<Registers>().RunAsync(key, 3, RegisterOperation.Read, deadline);
        Assert.Null(error);
        return answer!.Content is { } content ? [Encoding.UTF8.GetString(content.Value.AsSpan())] : [];
    }

    /// <summary>Meanwhile the node neither proposes nor accepts: its store takes nothing, and cannot be read.</summary>
    private async Task WithoutVoteAsync(string node, Func<Task> act)
    {
        cluster.Refuses = (at, _) => at == node;
        cluster.StoreOf(node).BeforeRead = static _ => Task.FromException(new IOException("The test refuses it."));
        try
        {
            await act();
        }
        finally
        {
            (cluster.Refuses, cluster.StoreOf(node).BeforeRead) = (null, null);
        }
    }
}
