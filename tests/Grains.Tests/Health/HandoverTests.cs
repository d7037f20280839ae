using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Hosting;
using OrleansKv.Membership;
using OrleansKv.Replicas;
using OrleansKv.Storage.Files;

namespace OrleansKv.Health;

/// <summary>Three silos with log stores, whose disks a test can stop.</summary>
public sealed class HandoverTests : IAsyncLifetime
{
    private const string Sick = "Silo_2";

    private static readonly string[] Nodes = ["Silo_0", "Silo_1", Sick];

    private readonly ConcurrentDictionary<string, FakeDirectory> _disks = new();
    private readonly TaskCompletionSource _recovery = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private KvTestCluster _kv = null!;

    public async Task InitializeAsync()
    {
        // A busy test machine delays single answers at random.
        var second = TimeSpan.FromSeconds(1);
        var health = new HealthOptions { NetworkMargin = 10 * second, DiskMargin = second, WarmUp = TimeSpan.Zero, ReturnAfter = second };
        _kv = await KvTestCluster.StartAsync(
            Nodes.Length, options => options with { Ring = KvTestCluster.SmallRing, Health = health },
            configureSilo: (node, silo) => silo.UseLogStore(_disks.GetOrAdd(node, static _ => new()), new()));
        _kv.EntersByFirstNode = true;
        await Eventually.TrueAsync(
            () => Task.FromResult(Nodes.All(node => Nodes.All(PeersOf(node).HasGossiped))), "all nodes have heard of each other");
    }

    public async Task DisposeAsync()
    {
        _recovery.TrySetResult();
        await _kv.DisposeAsync();
    }

    [Fact]
    public async Task A_node_whose_disk_hangs_hands_over_its_roles_without_it_and_gets_them_back()
    {
        var (key, _) = await _kv.FindKeyAsync(static homes => homes[0] == Sick);
        Assert.Equal(Sick, await UpdateAsync(key));

        _disks[Sick].BeforeSync = () => _recovery.Task;
        var (other, _) = await _kv.FindKeyAsync(static homes => homes[0] != Sick);
        Assert.Null((await _kv.PutAsync(other, "reaches all three disks")).Error);
        await AllSeeAsync(static condition => condition is { Cause: Ailment.DiskWrites, Handover: > 0 });
        foreach (var node in Nodes)
        {
            _kv.EntersByNode = node;
            Assert.NotEqual(Sick, await UpdateAsync(key));
        }

        _recovery.SetResult();
        await AllSeeAsync(static condition => condition is null);
        Assert.Equal(Sick, await UpdateAsync(key));
    }

    [Fact]
    public async Task A_drain_outlasts_a_restart_and_can_be_undone()
    {
        var (key, _) = await _kv.FindKeyAsync(static homes => homes[0] == Sick);
        await SetDrainedAsync(true);
        Assert.All(Nodes, node => Assert.True(PeersOf(node).ConditionOf(Sick) is { IsDrained: true, Handover: > 0 }));
        Assert.NotEqual(Sick, await UpdateAsync(key));

        var incarnation = IncarnationAt("Silo_0");
        await _kv.KillAsync(Sick);
        _disks[Sick].Crash();
        await _kv.RestartAsync(Sick);
        await Eventually.TrueAsync(() => Task.FromResult(Nodes.All(node => IncarnationAt(node) > incarnation)), "all know the new process");
        await AllSeeAsync(static condition => condition is { IsDrained: true, Handover: > 0 });

        await SetDrainedAsync(false);
        await Eventually.TrueAsync(async () => await UpdateAsync(key) == Sick, "the node mints again");

        long? IncarnationAt(string node) => PeersOf(node).Members.Current.Find(Sick)?.Record.Incarnation;
    }

    [Fact]
    public async Task A_drain_works_while_the_disk_hangs_and_says_that_it_is_not_stored()
    {
        _disks[Sick].BeforeSync = () => _recovery.Task;
        await Eventually.TrueAsync(async () => await Checkups.SetDrainedAsync(true) == DrainOutcome.NotStored, "the drain is in force");
        _recovery.SetResult();
        await SetDrainedAsync(true);
    }

    private ICheckupGrain Checkups => _kv.Grains.GetGrain<ICheckupGrain>(Sick);

    private Peers PeersOf(string node) => _kv.ServiceOf<Peers>(node);

    private Task SetDrainedAsync(bool isDrained) =>
        Eventually.TrueAsync(async () => await Checkups.SetDrainedAsync(isDrained) == DrainOutcome.Done, "the drain is confirmed");

    private Task AllSeeAsync(Func<NodeCondition?, bool> expected) => Eventually.TrueAsync(
        () => Task.FromResult(Nodes.All(node => expected(PeersOf(node).ConditionOf(Sick)))), "all nodes know the condition");

    /// <summary>Writes under a condition, and returns the node that has minted the one resulting version.</summary>
    private async Task<string> UpdateAsync(ObjectKey key)
    {
        var read = await _kv.GetAsync(key);
        var condition = read.Siblings.IsEmpty ? new Precondition(MustBeAbsent: true, []) : new(MustBeAbsent: false, [read.ETag!]);
        Assert.Null((await _kv.PutAsync(key, "value", precondition: condition)).Error);
        return Assert.Single((await _kv.GetAsync(key)).Siblings).Dot.Actor.Node;
    }
}
