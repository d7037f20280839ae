using OrleansKv.Backup;
using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Replication;
using OrleansKv.Services.Replication;
using OrleansKv.Simulation.Deletions;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>A bucket is linked again after its link was removed. Each other cluster is named like its host.</summary>
public sealed class PartedLinkTests
{
    private const int Grace = 20;

    [Fact]
    public Task A_link_that_was_removed_within_the_grace_is_added_again() => RunAsync(kv =>
    {
        kv.Pass(Grace / 4);
        Assert.Null(Add(kv, "west"));
    });

    [Fact]
    public Task After_the_grace_it_takes_consent_once() => RunAsync(kv =>
    {
        kv.Pass(Grace + 1);
        Assert.Contains("--allow-revive", Add(kv, "west")?.Detail, StringComparison.Ordinal);
        Assert.Null(Add(kv, "north"));
        Assert.NotNull(CheckFrom(kv, "west").PartedAt);
        Assert.Null(CheckFrom(kv, "north").PartedAt);
        Assert.Null(Add(kv, "west", allowsRevive: true));
        Assert.Null(CheckFrom(kv, "west").PartedAt);
    });

    [Fact]
    public Task A_bucket_that_was_emptied_since_needs_no_consent() => RunAsync(kv =>
    {
        kv.Pass(Grace + 1);
        Assert.Null(kv.At(0, static node => DeletionWorkload.GrainOf(node).StartAsync("b", DeletionScope.Keys, null)).Error);
        Assert.NotNull(CheckFrom(kv, "west").EmptiedAt);
        Assert.Null(Add(kv, "west"));
    });

    [Fact]
    public Task The_other_direction_is_refused_if_the_target_reports_that_they_parted() => RunAsync(kv =>
        Assert.Contains("--allow-revive", Add(kv, "parted")?.Detail, StringComparison.Ordinal));

    private static Task RunAsync(Action<Scenario> test) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain);
        Assert.Null(Add(kv, "west"));
        kv.Pass(2);
        Assert.Null(kv.At(0, static node => GrainOf(node).ManageAsync(new(LinkAction.Remove, "west"))).Error);
        test(kv);
    }, links: static clock => new OtherClusters(clock), reaping: new() { Grace = TimeSpan.FromSeconds(Grace) });

    private static IReplicationGrain GrainOf(World.SimulatedNode node) => node.Service<IGrainFactory>().GetGrain<IReplicationGrain>(0);

    private static RequestError? Add(Scenario kv, string name, bool allowsRevive = false) => kv.At(1, node => GrainOf(node).ManageAsync(
        new(LinkAction.Add, name) { Target = new([$"https://{name}"]), Buckets = ["b"], AllowsRevive = allowsRevive })).Error;

    private static TargetReport CheckFrom(Scenario kv, string source)
    {
        var batch = LinkBatch.Of(BatchKind.Check, new("back", "id", 1, null, []), Scenario.Plain) with { History = source };
        return kv.At(2, node => GrainOf(node).ReceiveAsync("b", new BackupRecords([.. batch.Write()]))).Receipt!.Report!;
    }

    private sealed class OtherClusters(TimeProvider clock) : ILinkTransport
    {
        public Task<BatchReceipt> SendAsync(LinkTarget target, string url, string bucket, byte[] batch, CancellationToken cancellationToken)
        {
            var name = new Uri(url).Host;
            var report = new TargetReport(name, "first") { PartedAt = name == "parted" ? DateTimeOffset.UnixEpoch : null };
            return Task.FromResult(new BatchReceipt(name, clock.GetUtcNow(), "first") { Report = report });
        }
    }
}
