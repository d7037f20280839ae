using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Differential;

[Collection(RedisCluster.Name)]
public sealed class ClusterDifferentialTests(RedisCluster cluster, ReferenceServer server) : IClassFixture<ReferenceServer>
{
    public static TheoryData<int> Runs => [1, 2, 3, 4, 5, 6];

    [Fact]
    public void Random_pipelines_and_transactions_get_the_replies_of_Redis() => Run(Comparison.FirstSeed, connections: 50);

    [Theory, MemberData(nameof(Runs)), Trait("Part", "slow")]
    public void Many_more_do_too(int run) => Run(Comparison.FirstSeed + run, connections: 150);

    private void Run(int seed, int connections)
    {
        var comparison = new Comparison(seed);
        var script = new SessionScript(new(seed), comparison);
        for (var i = 0; i < connections; i++)
        {
            using Pipeline redis = server.Connect(), node = new(cluster.PortOf(i % 3));
            if (i == 0) Compare([new(["FLUSHALL"]), new(["SCRIPT", "FLUSH"])]);
            foreach (var pipeline in script.Pipelines()) Compare(pipeline);

            void Compare(Step[] steps)
            {
                var theirs = redis.Send([.. steps.Select(step => step.ForRedis)]);
                var ours = node.Send([.. steps.Select(step => step.Words)]);
                for (var at = 0; at < steps.Length; at++) comparison.Check(steps[at], theirs[at], ours[at]);
            }
        }
        comparison.AssertSucceeded(SessionScript.Covered);
    }
}
