using System.Text.Json;
using OrleansKv.AntiEntropy;
using OrleansKv.Cluster;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;

namespace OrleansKv.Transactions;

public sealed partial class ClientTransactionTests
{
    [Fact]
    public async Task A_repeat_gets_the_first_answer_whatever_has_changed()
    {
        TransactionRequest[] requests =
        [
            Once("refused", Add(_a, 1), Check(_b, Tag("*"))),
            Once("create", Get(_b), Put(_b, "x") with { Condition = BulkPut.Absent, ContentType = "a/b", Ttl = TimeSpan.FromDays(1) }),
            Once("add", Add(_a, -5), Get(_b)), Once("no number", Add(_b, 1)),
        ];
        List<TransactionResult> first = [];
        foreach (var request in requests) first.Add(await FinishAsync(request));
        Assert.Equal([1, null, null, 0], first.Select(static result => result.FailedOperation));
        await DoneAsync(Put(_a, "1"), Put(_b, "2"));

        foreach (var (request, answer) in requests.Zip(first))
            Assert.Equal(JsonSerializer.Serialize(answer), JsonSerializer.Serialize(await SendAsync(request with { IsRepeat = true }, 1)));
        Assert.Equal(("1", "2"), await ReadAsync());
    }

    [Fact]
    public async Task A_read_stores_no_answer_and_takes_no_idempotency_key_from_a_writer()
    {
        await FinishAsync(Once("id", Get(_a)));
        Assert.Null((await SendAsync(Once("id", Put(_a, "1")))).Error);
        Assert.Equal("1", TextOf((await FinishAsync(Once("id", Get(_a)))).Results[0]));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(0L)]
    public async Task Concurrent_copies_of_a_request_count_once(long? atMost)
    {
        var request = Once("id", Add(_a, 1) with { AtMost = atMost }, Add(_b, 2));
        var results = await Task.WhenAll(Enumerable.Range(0, 6).Select(i => FinishAsync(request, i % 3)));
        Assert.All(results, static result => Assert.Equal([1, 2], result.Results.Select(static each => each.Number)));
        Assert.Equal(("1", "2"), await ReadAsync());
    }

    [Fact]
    public async Task An_idempotency_key_serves_one_transaction_on_its_buckets()
    {
        var put = Put(_a, "1");
        await FinishAsync(Once("id", put));
        TransactionOperation[] others =
            [Put(_a, "2"), Delete(_a), put with { Key = new(_a.Bucket, "k") }, put with { AtMost = 0 }, put with { Condition = Tag("*") }];
        foreach (var other in others) AssertRefused(await SendAsync(Once("id", other)), KvErrorCode.InvalidArgument);
        await FinishAsync(Once("id", Put(_b, "2")));
        Assert.Equal(("1", "2"), await ReadAsync());
    }

    [Fact]
    public async Task A_repeat_that_writes_and_cannot_run_is_unknown()
    {
        TransactionRequest[] requests = [new([Put(_a, "1")]), Once("id", Put(_a, "1")) with { NotAfter = DateTimeOffset.UnixEpoch }];
        foreach (var request in requests)
            Assert.Equal(FailureOutcome.Unknown, (await SendAsync(request with { IsRepeat = true })).Error?.Outcome);
        Assert.Equal(new(null), Assert.Single((await SendAsync(new([Get(_a)]) { IsRepeat = true })).Results));
    }

    [Fact]
    public async Task A_failed_condition_is_not_reported_until_it_is_stored()
    {
        var request = Once("id", Add(_a, 1) with { AtLeast = 1 });
        var answer = AnswerKeyOf(request);
        cluster.Refuses = (_, key) => key == answer;
        Assert.False((await SendAsync(request with { Timeout = TimeSpan.FromMilliseconds(500) })).IsFinal());
        cluster.Refuses = null;
        AssertRefused(await FinishAsync(request), KvErrorCode.PreconditionFailed, 0);
    }

    [Fact, Trait("Part", "slow")]
    public async Task An_answer_of_four_mebibytes_is_stored_with_an_expiry_and_repaired()
    {
        var request = Once("id", Put(_a, new('x', Mebibyte)), Get(_a), Get(_a), Get(_a), Get(_a), Add(_b, 1));
        var answer = AnswerKeyOf(request);
        var behind = _kv.Service<Peers>().Ring.Snapshot.LayoutOf(LinearizableCluster.RangeOf(answer)).ReadList[2];
        cluster.Refuses = (node, key) => node == behind && key == answer;
        await FinishAsync(request);
        var again = (await FinishAsync(request, 1)).Results;
        Assert.Equal((4 * Mebibyte, 1), (again.Sum(static each => TextOf(each)?.Length), again[^1].Number));
        Assert.Null(RegisterRecords.ProposalOf(await cluster.HeldAsync(behind, answer)));

        cluster.Refuses = null;
        var repair = _kv.Grains.GetGrain<IRepairGrain>(0);
        await repair.SetPausedAsync(false);
        await repair.StartAsync(LinearizableCluster.RangeOf(answer), node: null);
        await Eventually.TrueAsync(
            async () => RegisterRecords.ProposalOf(await cluster.HeldAsync(behind, answer))?.Content
                is { Value.Length: > 4 * Mebibyte, ExpiresAt: not null },
            "the replica has the answer");
        await _kv.PauseAntiEntropyAsync();
    }

    [Fact, Trait("Part", "slow")]
    public async Task Transactions_and_their_answers_outlive_one_node_of_three()
    {
        await using var kv = _kv = await KvTestCluster.StartAsync(3, static options => options with { Ring = KvTestCluster.SmallRing });
        foreach (var key in new[] { _a, _b }) await SetAsync(key, BucketLookup.Linearizable);
        var first = Once("first", Add(_a, 1), Add(_b, 2));
        await FinishAsync(first, 2);

        await kv.KillAsync(Nodes[2]);
        await FinishAsync(first with { IdempotencyKey = "second" });
        Assert.Equal(1, (await FinishAsync(first)).Results[0].Number);
        Assert.Equal(("2", "4"), await ReadAsync());

        await kv.KillUnseenAsync(Nodes[1]);
        first = first with { Timeout = TimeSpan.FromSeconds(2) };
        Assert.Equal(FailureOutcome.Unknown, (await SendAsync(first)).Error?.Outcome);
        Assert.Equal(FailureOutcome.NotDone, (await SendAsync(first with { IdempotencyKey = null })).Error?.Outcome);
    }

    private static ObjectKey AnswerKeyOf(TransactionRequest request)
    {
        var buckets = request.Operations.Select(static each => each.Key.Bucket).Distinct();
        return new StoredAnswer(request, buckets.ToDictionary(static name => name, static _ => BucketLookup.Linearizable.N)).Key;
    }
}
