using System.Collections.Immutable;
using System.Text;
using OrleansKv.Cluster;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Replication;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Replication;
using OrleansKv.Usage;

namespace OrleansKv.Transactions;

public sealed partial class ClientTransactionTests(LinearizableCluster cluster) : IClassFixture<LinearizableCluster>, IAsyncLifetime
{
    private const int Mebibyte = 1 << 20;
    private static readonly string[] Nodes = ["Silo_0", "Silo_1", "Silo_2"];
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private KvTestCluster _kv = cluster.Kv;

    /// <summary>Keys of two buckets.</summary>
    private ObjectKey _a, _b;

    public async Task InitializeAsync() => (_a, _b) = ((await cluster.NewKeyAsync()).Key, (await cluster.NewKeyAsync()).Key);

    public Task DisposeAsync()
    {
        cluster.Refuses = null;
        return Task.CompletedTask;
    }

    [Fact]
    public async Task Each_operation_sees_the_earlier_ones_and_has_its_result_in_its_place()
    {
        var results = await DoneAsync(
            Get(_a), Put(_a, "4"), Delete(_b), Add(_a, 3) with { AtLeast = 4, AtMost = 4 }, Put(_b, "x"), Get(_a), Delete(_b), Get(_b));

        var revision = (await _kv.GetAsync(_a, timeout: Patience)).Revision;
        Assert.Equal([new(null), new(revision), new(null), new OperationResult(revision, Number: 7)], results.Take(4));
        Assert.Equal(("7", revision), (TextOf(results[5]), results[5].Revision));
        Assert.NotNull(results[6].Revision);
        Assert.Equal(new(null), results[7]);
        Assert.Equal(("7", null), await ReadAsync());
    }

    [Fact]
    public async Task A_transaction_on_one_key_is_atomic_without_a_transaction_table()
    {
        cluster.Refuses = static (_, key) => RegisterRecords.IsTransactions(key.Bucket);

        Assert.Equal([new(null)], (await DoneAsync(Delete(_a))).AsEnumerable());
        var results = await DoneAsync(Put(_a, "4"), Add(_a, 3), Get(_a));
        AssertRefused(await RunAsync(Add(_a, 1), Get(_a) with { AtMost = 7 }), KvErrorCode.PreconditionFailed, 1);

        var stored = Assert.Single(await DoneAsync(Get(_a)));
        Assert.Equal(("7", "7"), (TextOf(results[2]), TextOf(stored)));
        Assert.All(results, result => Assert.Equal(stored.Revision, result.Revision));
    }

    [Fact]
    public async Task A_refusal_names_the_lowest_failed_operation_and_changes_nothing()
    {
        var (text, missing) = (new ObjectKey(_b.Bucket, "text"), new ObjectKey(_b.Bucket, "missing"));
        await DoneAsync(Put(_b, "5"), Put(text, "x"));
        (TransactionOperation, string?)[] cases =
        [
            (Put(_b, "x") with { Condition = BulkPut.Absent }, "ifNoneMatch"), (Delete(_b) with { Condition = Tag("1") }, "ifMatch"),
            (Check(missing, Tag("*")), "ifMatch"), (Get(missing) with { AtLeast = 1 }, "ifAtLeast"),
            (Add(_b, 1) with { AtLeast = 6 }, "ifAtLeast"), (Add(_b, -1) with { AtLeast = 5, AtMost = 4 }, "ifAtMost"),
            (Add(_b, long.MaxValue), null), (Add(text, 1), null), (Get(text) with { AtMost = 1 }, null),
        ];
        foreach (var (operation, condition) in cases)
        {
            var result = await RunAsync(Put(_a, "x"), operation);
            AssertRefused(result, condition is null ? KvErrorCode.InvalidArgument : KvErrorCode.PreconditionFailed, 1);
            Assert.Equal(condition, result.FailedCondition);
        }

        AssertRefused(await RunAsync(Put(_a, "x"), Check(_b, BulkPut.Absent), Add(_a, 1)), KvErrorCode.PreconditionFailed, 1);
        Assert.Equal((null, "5"), await ReadAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Of_two_that_each_check_what_the_other_writes_exactly_one_commits(bool areMissing)
    {
        for (var round = 0; round < 10; round++)
        {
            var before = await (areMissing ? DoneAsync(Delete(_a), Delete(_b)) : DoneAsync(Put(_a, "on"), Put(_b, "on")));
            var seen = before.Select(each => areMissing ? BulkPut.Absent : Tag($"{each.Revision}")).ToArray();
            var results = await Task.WhenAll(
                FinishAsync(Once($"a{round}", Check(_a, seen[0]), Put(_b, "off")), 0),
                FinishAsync(Once($"b{round}", Check(_b, seen[1]), Put(_a, "off")), 1));
            Assert.Single(results, static result => result.Error is null);
        }
    }

    [Fact]
    public async Task Concurrent_transfers_keep_the_sum_in_every_read()
    {
        ObjectKey[] accounts = [_a, _b, new(_a.Bucket, "third")];
        await DoneAsync([.. accounts.Select(static account => Put(account, "100"))]);
        var transfers = Task.WhenAll(Enumerable.Range(0, 3).Select(async from =>
        {
            for (var i = 0; i < 10; i++)
            {
                var transfer = Once($"{from}/{i}", Add(accounts[from], -(from + 1)), Add(accounts[(from + 1) % 3], from + 1));
                Assert.Null((await FinishAsync(transfer, from)).Error);
            }
        }));

        while (!transfers.IsCompleted) Assert.Equal(300, (await BalancesAsync()).Sum());
        await transfers;
        Assert.Equal([120, 90, 90], await BalancesAsync());

        async Task<List<long?>> BalancesAsync() =>
            [.. (await DoneAsync([.. accounts.Select(Get)])).Select(static each => Register.NumberOf(each.Value!.Content))];
    }

    [Fact]
    public async Task Times_to_live_work_as_for_one_key()
    {
        await SetAsync(_a, BucketLookup.Linearizable with { Ttl = TimeSpan.FromDays(1) });
        TransactionOperation[] writes =
        [
            Add(_a, 1), Put(_a, "1") with { Ttl = TimeSpan.FromDays(2) }, Add(_a, 1), Put(_a, "1") with { Ttl = KeptTtl.Value },
            Add(_a, 1) with { Ttl = TimeSpan.Zero }, Add(_a, 1), Put(_a, "1"),
        ];
        var results = await DoneAsync([.. writes.SelectMany(write => new[] { write, Get(_a) })]);
        Assert.Equal(
            [1, 2, 2, 2, null, null, 1],
            results.Where(static each => each.Value is not null).Select(static each =>
                (each.Value!.Content.ExpiresAt - each.Value.Written.UnixMilliseconds + 60_000) / TimeSpan.MillisecondsPerDay));
    }

    [Fact]
    public async Task Bad_input_is_refused_and_changes_nothing()
    {
        TransactionOperation[] bad =
        [
            Get(new(RegisterRecords.TransactionsOf(3), "k")), Put(new(RegisterRecords.Scripts, "k"), "x"), Get(default),
            Get(new(_b.Bucket, new('k', 1025))), new((TransactionAction)9, _b), Put(_b, "x") with { ContentType = "\n" },
            Put(_b, "x") with { Value = default }, Put(_b, "x") with { Ttl = TimeSpan.MaxValue }, Add(_b, 1) with { Ttl = KeptTtl.Value },
            Check(_b, new(MustBeAbsent: true, ["1"])),
        ];
        foreach (var operation in bad) AssertRefused(await RunAsync(Put(_a, "x"), operation), KvErrorCode.InvalidArgument, 1);
        TransactionRequest[] requests =
        [
            new([]), new(Operations: default), new([Put(_a, "x"), Get(new("plain", "k"))]), Once("", Put(_a, "x")),
            Once(new('i', 65), Put(_a, "x")), new([Put(_a, "x")]) { Timeout = TimeSpan.FromDays(1) },
        ];
        foreach (var request in requests) AssertRefused(await SendAsync(request), KvErrorCode.InvalidArgument);
        Assert.Equal((null, null), await ReadAsync());
    }

    [Fact]
    public async Task A_hundred_operations_fit_and_one_more_does_not()
    {
        var puts = Enumerable.Range(0, 100).Select(i => Put(new(_a.Bucket, $"{i}".PadRight(1024)), "x")).ToImmutableArray();
        AssertRefused(await RunAsync(puts.Add(Get(_b))), KvErrorCode.InvalidArgument);
        Assert.Equal(100, (await FinishAsync(Once(new('i', 64), puts))).Results.Length);
    }

    [Fact]
    public async Task Four_mebibytes_fit_each_way_and_one_more_byte_does_not()
    {
        var (put, get) = (Put(_a, new('x', Mebibyte)), Get(_a));
        AssertRefused(await RunAsync(Put(_a, new('x', Mebibyte + 1))), KvErrorCode.ValueTooLarge, 0);
        AssertRefused(await RunAsync(put, put, put, put, Put(_b, "x")), KvErrorCode.ValueTooLarge);
        await DoneAsync(put, put, put, put, get, get, get, get, Get(_b));
        AssertRefused(await RunAsync(get, get, get, get, Put(_b, "x"), Get(_b)), KvErrorCode.ValueTooLarge);
        Assert.Null((await ReadAsync()).B);
    }

    [Fact]
    public async Task A_read_only_copy_can_be_checked_but_not_written()
    {
        foreach (var node in Nodes)
            _kv.ServiceOf<ReplicationTable>(node).Learn(new() { Copies = [new BucketCopy(_b.Bucket, 1, "g") { LinkId = "link" }] });
        await DoneAsync(Put(_a, "1"), Check(_b, BulkPut.Absent));
        AssertRefused(await RunAsync(Put(_a, "2"), Put(_b, "2")), KvErrorCode.ReadOnly);
        Assert.Equal(("1", null), await ReadAsync());
    }

    [Fact]
    public async Task A_bucket_at_its_quota_refuses_puts_but_no_delete_and_no_repeat()
    {
        var first = Once("first", Put(_b, "1"));
        await FinishAsync(first);
        await Eventually.TrueAsync(async () => (await _kv.Cluster.GetUsageAsync(_b.Bucket)).Buckets[0].Keys > 0, "the key is counted");
        await SetAsync(_b, BucketLookup.Linearizable with { QuotaBytes = 1 });

        AssertRefused(await SendAsync(Once("second", Put(_a, "2"), Put(_b, "2"))), KvErrorCode.StoreFull);
        Assert.Null((await SendAsync(first)).Error);
        await DoneAsync(Add(_a, 1), Delete(_b));
        Assert.Equal(("1", null), await ReadAsync());
    }

    private static TransactionOperation Get(ObjectKey key) => new(TransactionAction.Get, key);

    private static TransactionOperation Put(ObjectKey key, string text) =>
        new(TransactionAction.Put, key) { Value = [.. Encoding.UTF8.GetBytes(text)] };

    private static TransactionOperation Delete(ObjectKey key) => new(TransactionAction.Delete, key);

    private static TransactionOperation Add(ObjectKey key, long amount) => new(TransactionAction.Increment, key) { Amount = amount };

    private static TransactionOperation Check(ObjectKey key, Precondition holds) => new(TransactionAction.Check, key) { Condition = holds };

    private static Precondition Tag(string tag) => new(MustBeAbsent: false, [tag]);

    private static TransactionRequest Once(string id, params ImmutableArray<TransactionOperation> operations) =>
        new(operations) { IdempotencyKey = id };

    private static string? TextOf(OperationResult read) => read.Value is { } v ? Encoding.UTF8.GetString(v.Content.Value.AsSpan()) : null;

    private static void AssertRefused(TransactionResult result, KvErrorCode code, int? operation = null) =>
        Assert.Equal((code, FailureOutcome.NotDone, operation), (result.Error?.Code, result.Error?.Outcome, result.FailedOperation));

    private async Task SetAsync(ObjectKey key, BucketProperties properties) =>
        Assert.Null((await _kv.Service<ICoordinatorGrain>().PutBucketAsync(key.Bucket, properties, default)).Error);

    private async Task<TransactionResult> SendAsync(TransactionRequest request, int node = 0) =>
        await _kv.ServiceOf<OwnCoordinators>(Nodes[node]).TransactAsync(request with { Timeout = request.Timeout ?? Patience }, default);

    /// <summary>Repeats the request as the manual says.</summary>
    private async Task<TransactionResult> FinishAsync(TransactionRequest request, int node = 0)
    {
        TransactionResult result = null!;
        await Eventually.TrueAsync(async () => (result = await SendAsync(request, node)).IsFinal(), "the transaction has its answer");
        return result;
    }

    private Task<TransactionResult> RunAsync(params ImmutableArray<TransactionOperation> operations) => SendAsync(new(operations));

    private async Task<ImmutableArray<OperationResult>> DoneAsync(params ImmutableArray<TransactionOperation> operations)
    {
        var result = await RunAsync(operations);
        Assert.Null(result.Error);
        return result.Results;
    }

    private async Task<(string? A, string? B)> ReadAsync()
    {
        var results = await DoneAsync(Get(_a), Get(_b));
        return (TextOf(results[0]), TextOf(results[1]));
    }
}
