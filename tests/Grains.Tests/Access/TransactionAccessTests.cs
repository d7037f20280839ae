using System.Collections.Immutable;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Transactions;
using static OrleansKv.Transactions.TransactionAction;

namespace OrleansKv.Access;

public sealed class TransactionAccessTests
{
    [Fact]
    public async Task Each_operation_needs_its_rights_and_a_writer_learns_nothing()
    {
        await using var kv = await KvTestCluster.StartAsync(1);
        foreach (var bucket in new[] { "all-1", "read", "write", "delete" })
            Assert.Null((await kv.Coordinator.PutBucketAsync(bucket, BucketLookup.Linearizable with { N = 1 }, default)).Error);
        var (key, text) = AccessTests.New("app", new AccessGrant(null, AccessRights.Administer));
        var grants = key.Grants.AddRange(
            new("all-*", AccessRights.Read | AccessRights.Write), new("read", AccessRights.Read), new("write", AccessRights.Write),
            new AccessGrant("delete", AccessRights.Delete));
        Assert.Null((await kv.Service<IGrainFactory>().GetGrain<IAccessGrain>(0).AddAsync(key with { Grants = grants })).Refusal);
        TransactionOperation[] forbidden =
        [
            On("other", Get), On("write", Get), On("write", Check), On("write", Delete), On("read", Put), On("delete", Increment),
            On("write", Put) with { Condition = BulkPut.Absent }, On("write", Increment) with { AtLeast = 0 },
            On("delete", Delete) with { AtMost = 0 },
        ];
        var count = On("all-1", Increment) with { Amount = 1, AtLeast = 0 };

        // An Orleans client, and the node's own front door.
        foreach (var (earlier, door) in new[] { kv.Grains.GetGrain<ITransactionGrain>(0), kv.Service<OwnCoordinators>() }.Index())
        {
            foreach (var operation in forbidden)
            {
                var refusal = await Assert.ThrowsAsync<AccessRefusedException>(() => RunAsync(door, count, operation));
                Assert.StartsWith("operations[1]", refusal.Message);
            }

            var done = await RunAsync(door, count, On("write", Increment), On("read", Get), On("delete", Delete));
            Assert.Null(done.Error);
            Assert.Equal(earlier + 1, done.Results[0].Number);
            Assert.Equal(new(null), done.Results[1]);
        }

        async Task<TransactionResult> RunAsync(ITransactionGrain door, params ImmutableArray<TransactionOperation> operations)
        {
            RequestContext.Set(PresentedKey.ContextName, text);
            return await door.TransactAsync(new(operations) { Timeout = TimeSpan.FromSeconds(30) }, default);
        }
    }

    private static TransactionOperation On(string bucket, TransactionAction action) => new(action, new(bucket, "k"));
}
