using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Transfer;

namespace OrleansKv.Silo.Data;

public sealed class HealthWaitTests
{
    private static readonly TransferStatus Idle = new(0, 0, 0, 0, 100, false, false, false);
    private static readonly NodeState Well = new("n1", "z", "member", "up")
    {
        Address = "a@1",
        Belief = new("alive", 1, 1),
        Hints = [],
        AntiEntropy = new(false, 0, OldestExchangeSeconds: 0.5),
        Transfer = Idle,
    };

    private static readonly Dictionary<string, NodeState> Troubles = new()
    {
        ["is down"] = Well with { Status = "down" },
        ["does not answer"] = Well with { AntiEntropy = null },
        ["n1 is sick: its disk hangs"] = Well with { Condition = new("disk-writes", false, true, default, Detail: "its disk hangs") },
        ["n1 is sick: it pauses"] = Well with { AntiEntropy = null, Condition = new("stalls", true, true, default, Detail: "it pauses") },
        ["not all nodes see"] = Well with { SeenBy = new() { ["n0"] = "suspect" } },
        ["n1: its disk is full"] = Well with { Troubles = [new("disk-full", "its disk is full")] },
        ["n1: it has expired"] = Well with { Status = "down", Troubles = [new("certificate-expired", "it has expired")] },
        ["paused"] = Well with { AntiEntropy = new(true, 0, 0.5) },
        ["leaving"] = Well with { Role = "leaving" },
        ["ring is changing"] = Well with { Belief = new("alive", 1, 2) },
        ["refilled; 900 keys lack a copy, 100 keys/s, 9 s left"] = Well with { Transfer = new(900, 0, 100, 9, 50, false, true, false) },
        ["holds writes"] = Well with { Hints = [new("n0", 1)] },
        ["for other nodes"] = Well with { Transfer = Idle with { HandingOver = true } },
        ["of n1 failed"] = Well with { AntiEntropy = new(false, 1, 30, new("r", true, 1, 0, 1, 0, 0)) },
        ["being compared"] = Well with { AntiEntropy = new(false, 0, 30) },
    };

    private readonly HealthWait _wait = new() { WaitsForOperator = true };
    private TimeSpan _now;

    public static TheoryData<string> Reasons => [.. Troubles.Keys];

    [Theory]
    [MemberData(nameof(Reasons))]
    public void It_waits_while_there_is_a_reason_and_names_it(string reason)
    {
        for (var i = 0; i < 5; i++) Assert.NotNull(Look(Troubles[reason]));
        Assert.Contains(reason, Look(Troubles[reason]));
    }

    [Theory]
    [InlineData("far", false)]
    [InlineData(null, true)]
    public void A_far_or_drained_node_is_no_reason_to_wait(string? cause, bool isDrained)
    {
        var node = Well with { Condition = new(cause, isDrained, HandedOver: false, default) };
        for (var i = 0; i < 2; i++) Assert.NotNull(Look(node));
        Assert.Null(Look(node));
    }

    [Fact]
    public void A_round_that_failed_is_repeated_only_after_a_pause() =>
        Assert.Equal(2, Enumerable.Range(0, 20).Count(_ => Look(Troubles["of n1 failed"]) is not null && _wait.NeedsRound));

    [Fact]
    public void All_replicas_are_compared_twice_after_a_restart_or_a_ring_change_also_on_an_earlier_release()
    {
        var restarted = Well with { Address = "a@2", Transfer = null };
        foreach (var node in new[] { Well, Well, restarted, restarted }) Assert.NotNull(Look(node));
        Assert.NotNull(Look(restarted, isRingChanging: true));
        for (var i = 0; i < 2; i++) Assert.NotNull(Look(restarted));
        Assert.Null(Look(restarted));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_repair_round_under_way_is_not_replaced(bool hasEnded)
    {
        Look(Well with { AntiEntropy = new(false, 0, 30, new("other", hasEnded, 1, 0, 0, 0, 0)) });
        Assert.Equal(hasEnded, _wait.NeedsRound);
    }

    [Fact]
    public async Task An_operator_sets_the_pace_and_waits_for_a_real_cluster()
    {
        await using var up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory), CancellationToken.None);
        foreach (var wrong in new[] { "pace 0", "pace 101", "pace fast", "status --timeout 5", "status --watch --wait-healthy" })
            Assert.Equal(ExitCode.WrongCommandLine, (await RunAsync(wrong)).Code);
        Assert.Equal(0, (await RunAsync("pace 1")).Code);
        Assert.Contains("pace:    fixed at 1 %\n", (await RunAsync("status")).Text);
        Assert.Equal(0, (await RunAsync("pace auto")).Code);
        var healthy = await RunAsync("status --wait-healthy --timeout 60");
        Assert.Equal(0, healthy.Code);
        Assert.Contains("pace:    auto", healthy.Text);

        using var http = new HttpClient();
        using var paused = await http.PostAsync(new Uri(new Uri(up.Url), "/v1/cluster/anti-entropy/pause"), null);
        Assert.Equal(ExitCode.Unavailable, (await RunAsync("status --wait-healthy --timeout 1")).Code);
        Assert.Contains("pace:    paused", (await RunAsync("status")).Text);

        Task<CommandRun.Result> RunAsync(string line) => CommandRun.RunAsync(up.Url, [], isTerminal: false, line.Split(' '));
    }

    private string? Look(NodeState node, bool isRingChanging = false)
    {
        _now += TimeSpan.FromSeconds(1);
        return _wait.Judge([Well with { Node = "n0" }, node, new NodeState("gone", "z", "spare", "down")], isRingChanging, _now, _now);
    }
}
