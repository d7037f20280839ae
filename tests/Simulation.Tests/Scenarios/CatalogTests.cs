using System.Text;
using OrleansKv.Access;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Membership;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Redis;
using OrleansKv.Replication;
using OrleansKv.Services.Replication;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Simulation.World;
using OrleansKv.Transactions;
using static OrleansKv.Simulation.Catalog.CatalogClient;

namespace OrleansKv.Simulation.Tests.Scenarios;

public sealed class CatalogTests
{
    private const int Limit = 2_000;

    private static readonly AccessKey First = AdminKeyOf(new("first")), Second = AdminKeyOf(new("second"));

    [Theory]
    [InlineData(3, false, 0)]
    [InlineData(3, true, 0)]
    [InlineData(3, true, 15)]
    [InlineData(5, false, 0)]
    [InlineData(5, false, 15)]
    [InlineData(5, true, 0)]
    public Task Each_change_takes_two_seconds_at_most_without_one_node_which_then_agrees(int nodes, bool isFrozen, int awayFor) =>
        Scenario.RunAsync(nodes, links: static clock => new OtherCluster(clock), test: cluster =>
        {
            // The first member has duties of its own.
            var away = cluster.Nodes[0];
            var link = new LinkRequest(LinkAction.Add, "west") { Target = new(["https://west"]), Buckets = ["linked"] };
            Func<SimulatedNode, ValueTask<object?>>[] changes =
            [
                node => SetAsync(node, "locks", Locks),
                node => SetAsync(node, "counters", Counters),
                node => SetAsync(node, "followed", Plain with { Changes = true }),
                node => SetAsync(node, "pairs", Plain with { N = 2 }),
                async node => await Grain<IKeyspaceGrain>(node).CreateAsync("redis0"),
                async node => (await Grain<IReplicationGrain>(node).ManageAsync(link)).Error,
                async node => (await DeletionWorkload.GrainOf(node).StartAsync("pairs", DeletionScope.Bucket, null)).Error,
                async node => ProblemOf(await Grain<IAccessGrain>(node).AddAsync(First)),
                async node => ProblemOf(await Grain<IAccessGrain>(node).AddAsync(Second)),
                async node => ProblemOf(await Grain<IAccessGrain>(node).WithdrawAsync(First.Id)),
            ];
            Assert.All(changes, change =>
            {
                if (isFrozen) away.Process!.Pause();
                else away.Kill(isHostGone: true);
                cluster.Pass(awayFor);
                var before = CatalogOf(cluster.Nodes[1]);
                try
                {
                    Assert.Null(cluster.At(1, change, Limit));
                }
                finally
                {
                    if (isFrozen) away.Process!.Resume();
                    cluster.Run(away.EnsureRunningAsync);
                    cluster.Pass(8);
                }

                Assert.NotEqual(before, Assert.Single(cluster.Nodes.Select(CatalogOf).Distinct()));
            });
        });

    [Fact]
    public Task The_minority_writes_to_an_unused_bucket_and_asks_again_for_existing_properties() => Scenario.RunAsync(5, cluster =>
    {
        cluster.MakeBucket("counters", Counters);
        cluster.MakeBucket("locks", Locks);
        var split = cluster.LinksAround(static node => node < 2);
        split.ForEach(static link => link.Cut());
        foreach (var key in new[] { 0, 1 })
        {
            cluster.MakeBucket("counters", Counters, Limit);
            cluster.MakeBucket("locks", Locks, Limit);
            cluster.Write(0, Scenario.Put($"unused{key}", key));
            var refusal = Assert.IsType<RequestError>(cluster.At(0, static node => SetAsync(node, "new", Counters)));
            Assert.Equal((KvErrorCode.QuorumNotMet, FailureOutcome.NotDone), (refusal.Code, refusal.Outcome));
            cluster.Pass(15);
        }

        var absent = Assert.IsType<RequestError>(cluster.At(4, static node => SetAsync(node, "unused0", Locks)));
        Assert.Contains("n0, n1", absent.Detail, StringComparison.Ordinal);
        Assert.Null(cluster.At(4, static node => SetAsync(node, "unused1", Locks with { DeadNodes = "n0,n1" }), Limit));

        split.ForEach(static link => link.Mend());
        cluster.Pass(30);
        Assert.Equal((1, 0, 1), (Count("unused0", "k0"), Count("unused1", "k1"), Count("unused1.set-aside", "k1")));

        int Count(string bucket, string key) => cluster.At(4, node => node.Coordinator.GetAsync(new((bucket, key), null, null), default))
            .Siblings.DistinctBy(static each => each.Content.Checksum).Count();
    });

    [Fact]
    public Task A_node_that_is_about_to_get_its_catalog_shows_the_level_of_its_cluster() => Scenario.RunAsync(3, static cluster =>
    {
        foreach (var node in cluster.Nodes)
        {
            node.Kill();
            node.Wipe();
        }

        // The first founder cannot tell that the cluster is new until another one answers.
        cluster.Run(cluster.Nodes[0].EnsureRunningAsync);
        cluster.Run(() => Task.WhenAll(cluster.Nodes.Skip(1).Select(static node => node.EnsureRunningAsync())));
        Assert.False(cluster.Nodes[0].Service<NodeCatalog>().Known.IsCompleted);

        Assert.Equal(FeatureLevel.Latest, cluster.At(0, static node => Grain<IClusterGrain>(node).GetNodesAsync()).ClusterLevel);
    });

    [Fact]
    public Task A_node_that_missed_a_new_bucket_never_calls_its_transactions_invalid() => Scenario.RunAsync(3, static cluster =>
    {
        var split = cluster.LinksAround(static node => node == 2);
        split.ForEach(static link => link.Cut());
        cluster.MakeBucket("locks", Locks);
        var refusal = Transact("locks");
        Assert.Equal((KvErrorCode.QuorumNotMet, FailureOutcome.NotDone), (refusal?.Code, refusal?.Outcome));

        split.ForEach(static link => link.Mend());
        Assert.Null(Transact("locks"));
        Assert.Equal(KvErrorCode.InvalidArgument, Transact("plain")?.Code);

        RequestError? Transact(string bucket) => cluster.At(2, node => Grain<ITransactionGrain>(node)
            .TransactAsync(new([new(TransactionAction.Put, (bucket, "key")) { Value = [1] }]), default)).Error;
    });

    [Theory]
    [InlineData(1, "catalog/record/0.0")]
    [InlineData(1, "catalog/record/2.0")]
    [InlineData(1, "catalog/record/")]
    [InlineData(1, "agreement/")]
    [InlineData(3, "catalog/record/0.0")]
    [InlineData(3, "catalog/record/2.0")]
    [InlineData(3, "catalog/record/")]
    [InlineData(3, "agreement/")]
    public Task A_damaged_record_loses_nothing_of_the_catalog(int nodes, string record) => Scenario.RunAsync(nodes, cluster =>
    {
        var damaged = cluster.Nodes[0];
        cluster.MakeBucket("locks", Locks with { N = nodes });
        foreach (var key in new[] { First, Second })
            Assert.Null(ProblemOf(cluster.At(0, node => Grain<IAccessGrain>(node).AddAsync(key))));
        Assert.Null(ProblemOf(cluster.At(0, static node => Grain<IAccessGrain>(node).WithdrawAsync(First.Id))));
        foreach (var bucket in new[] { "after-damage", "after-restart" })
        {
            cluster.Write(0, Scenario.Put("plain", 0));
            var before = CatalogOf(damaged);
            damaged.Kill();
            if (bucket == "after-damage") DamageLast(damaged, record);
            cluster.Run(damaged.EnsureRunningAsync);
            cluster.Pass(5);
            Assert.Equal(before, CatalogOf(damaged));
            cluster.MakeBucket(bucket, Counters with { N = nodes }, Limit);
        }
    });

    private static void DamageLast(SimulatedNode node, string record)
    {
        var flips = 0;
        foreach (var file in node.Disk.Names.Values)
        {
            var bytes = new byte[file.Durable.Written];
            file.Durable.Read(0, bytes);
            if (bytes.AsSpan().LastIndexOf(Encoding.UTF8.GetBytes(record)) is not (>= 0 and var offset)) continue;
            file.Durable.Flip(offset, 0);
            flips++;
        }
        Assert.NotEqual(0, flips);
    }

    private static T Grain<T>(SimulatedNode node) where T : IGrainWithIntegerKey => node.Service<IGrainFactory>().GetGrain<T>(0);

    private static string CatalogOf(SimulatedNode node) => node.Service<NodeCatalog>().State.Snapshot().Changes;

    private static string? ProblemOf(AccessReply reply) => reply.IsUnknown ? "no such key" : reply.Error?.Detail ?? reply.Refusal;

    private static async ValueTask<object?> SetAsync(SimulatedNode node, string bucket, BucketProperties properties) =>
        (await node.Coordinator.PutBucketAsync(bucket, properties, default)).Error;

    private sealed class OtherCluster(TimeProvider clock) : ILinkTransport
    {
        public Task<BatchReceipt> SendAsync(
            LinkTarget target, string url, string bucket, byte[] batch, CancellationToken cancellationToken) =>
            Task.FromResult(new BatchReceipt("other", clock.GetUtcNow(), "first"));
    }
}
