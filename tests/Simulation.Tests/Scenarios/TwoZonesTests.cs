using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Two zones with a round trip of 80 ms, shortly after their start. Nodes with even numbers are in one of them.</summary>
public sealed class TwoZonesTests
{
    /// <summary>Milliseconds: too few for a message to reach the other zone.</summary>
    private const int Near = 39;
    private const int Keys = 8;
    private static readonly QuorumSize Local = new(QuorumKind.LocalQuorum, 0);

    [Theory]
    [InlineData(6, 6, ConflictPolicy.Siblings, true)]
    [InlineData(6, 6, ConflictPolicy.LastWriteWins, false)]
    [InlineData(6, 4, ConflictPolicy.Siblings, false)]
    [InlineData(6, 3, ConflictPolicy.LastWriteWins, true)]
    [InlineData(6, 3, ConflictPolicy.Siblings, false)]
    [InlineData(4, 4, ConflictPolicy.LastWriteWins, true)]
    [InlineData(4, 3, ConflictPolicy.Siblings, true)]
    public Task Local_requests_without_a_condition_wait_for_their_own_zone_only(int nodes, int n, ConflictPolicy conflict, bool byBucket) =>
        RunAsync(nodes, Bucket(byBucket) with { N = n, Conflict = conflict }, kv =>
        {
            QuorumSize? size = byBucket ? null : Local;
            for (var i = 0; i < nodes * Keys; i++)
            {
                var (at, put) = (i % nodes, Scenario.Put("b", i) with { W = size });
                Read(0);
                foreach (var hasContext in new[] { true, false })
                {
                    var context = kv.Write(at, put, Near).Context;
                    Read(1);
                    var delete = new DeleteRequest(put.Key, hasContext ? context : null, null, size, null);
                    Assert.Null(kv.At(at, node => node.Coordinator.DeleteAsync(delete, default), Near).Error);
                    Read(0);
                }

                void Read(int values)
                {
                    var (error, found, _, _) = kv.At(at, node => node.Coordinator.GetAsync(new(put.Key, size, null), default), Near);
                    Assert.Equal((null, values), (error, found.Length));
                }
            }
        });

    [Theory]
    [InlineData(DataType.Counter)]
    [InlineData(DataType.Register)]
    [InlineData(DataType.Set)]
    public Task Local_requests_for_data_types_wait_for_their_own_zone_only(DataType type) =>
        RunAsync(6, Scenario.Plain with { Conflict = ConflictPolicy.Merge, Type = type }, kv =>
        {
            DataOperation[] operations = type switch
            {
                DataType.Counter => [DataOperation.Increment(1)],
                DataType.Register => [DataOperation.Assign("1")],
                _ => [DataOperation.ChangeSet(["a", "b"], []), DataOperation.ChangeSet([], ["a"])],
            };
            for (var i = 0; i < 6 * Keys; i++)
            {
                var (at, key) = (i % 6, Scenario.Put("b", i).Key);
                foreach (var operation in operations)
                    Assert.Null(kv.At(at, node => node.Data.UpdateAsync(new(key, operation, null, W: Local), default), Near).Error);
                Assert.NotNull(kv.At(at, node => node.Coordinator.GetAsync(new(key, Local, null), default), Near).ETag);
                Assert.Null(kv.At(at, node => node.Coordinator.DeleteAsync(new(key, null, null, Local, null), default), Near).Error);
                Assert.Null(kv.At(at, node => node.Coordinator.GetAsync(new(key, Local, null), default), Near).ETag);
            }
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_condition_sees_what_the_other_zone_has_just_acknowledged(bool byBucket) => RunAsync(6, Bucket(byBucket), kv =>
    {
        for (var i = 0; i < 6 * Keys; i++)
        {
            kv.Write(i % 6, Scenario.Put("b", i) with { W = Local });
            var create = Scenario.Put("b", i) with { Precondition = new Precondition(MustBeAbsent: true, []) };
            var result = kv.At((i + 1) % 6, node => node.Coordinator.PutAsync(create, default));
            Assert.Equal(KvErrorCode.PreconditionFailed, result.Error?.Code);
        }
    });

    [Fact]
    public Task One_replica_of_each_zone_makes_the_versions_of_a_key() => RunAsync(6, Bucket(isLocal: true) with { N = 6 }, kv =>
    {
        var put = Scenario.Put("b", 0);
        for (var at = 0; at < 6; at++) kv.Write(at, put);
        var (_, found, _, _) = kv.At(0, node => node.Coordinator.GetAsync(new(put.Key, 6, null), default));
        Assert.Equal([3, 3], found.CountBy(static version => version.Dot.Actor).Select(static actor => actor.Value));
    });

    private static BucketProperties Bucket(bool isLocal) => isLocal ? Scenario.Plain with { R = Local, W = Local } : Scenario.Plain;

    private static Task RunAsync(int nodes, BucketProperties bucket, Action<Scenario> test) => Scenario.RunAsync(nodes, kv =>
    {
        kv.LinksAround(static node => node % 2 == 0).ForEach(static link => link.ExtraDelay = TimeSpan.FromMilliseconds(40));
        kv.MakeBucket("b", bucket);
        test(kv);
    }, zones: 2);
}
