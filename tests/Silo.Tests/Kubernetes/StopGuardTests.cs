using System.Net;
using System.Net.Http.Json;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Kubernetes;
using OrleansKv.Commands.Plans;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;

namespace OrleansKv.Silo.Kubernetes;

/// <summary>The preStop hook before a real cluster of node-1 to node-3. The project Kubernetes.Tests runs it in pods.</summary>
[Trait("Part", "long")]
public sealed class StopGuardTests : IAsyncLifetime, IDisposable
{
    private static readonly DateTimeOffset Tomorrow = DateTimeOffset.UtcNow.AddDays(1);

    private readonly FakeKubernetes _kubernetes = new();
    private readonly HttpClient _nobody = Door.OnPort(1).Connect();
    private UpApplication? _up;
    private HttpClient? _cluster;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_up is not null) await _up.DisposeAsync();
    }

    public void Dispose()
    {
        _cluster?.Dispose();
        _nobody.Dispose();
        _kubernetes.Dispose();
    }

    [Fact]
    public async Task A_pod_waits_while_another_node_is_down_and_says_so()
    {
        await StartAsync();
        await ControlAsync("node-1", "kill");
        _kubernetes.Pods["node-3"] = Tomorrow;
        var stop = Guard("node-3").RunAsync(CancellationToken.None);
        await Eventually.TrueAsync(() => Task.FromResult(_kubernetes.Events.Count > 0 || stop.IsCompleted), "it reports");
        Assert.Matches("^Waiting: .*node-1", Assert.Single(_kubernetes.Events));
        Assert.False(stop.IsCompleted);

        await ControlAsync("node-1", "restart");
        await stop.WaitAsync(Eventually.Patience);
    }

    [Fact]
    public async Task Pods_that_are_deleted_together_stop_one_by_one()
    {
        await StartAsync();
        (_kubernetes.Pods["node-1"], _kubernetes.Pods["node-2"], _kubernetes.Pods["node-3"]) = (Tomorrow.AddSeconds(1), Tomorrow, Tomorrow);
        // The pod of a node outside the ring holds nobody up, and waits for nobody.
        _kubernetes.Pods["node-0"] = Tomorrow.AddHours(-1);
        Assert.Null(await LookAsync("node-0"));

        await Guard("node-2").RunAsync(CancellationToken.None).WaitAsync(Eventually.Patience);

        Assert.Equal("node-2 stops first", await LookAsync("node-1"));
        Assert.Equal("node-2 stops first", await LookAsync("node-3"));
    }

    [Fact]
    public async Task Pods_beyond_the_size_leave_by_one_plan_before_they_stop()
    {
        await StartAsync();
        (_kubernetes.Replicas, _kubernetes.Pods["node-2"], _kubernetes.Pods["node-3"]) = (2, Tomorrow, Tomorrow);

        await Task.WhenAll(_kubernetes.Pods.Keys.Select(pod => Guard(pod).RunAsync(CancellationToken.None))).WaitAsync(Eventually.Patience);

        var plans = (await new PlanClient(_cluster!).ListAsync(CancellationToken.None)).Plans;
        var plan = Assert.Single(plans, static plan => plan.Status != "cancelled");
        Assert.Equal(("done", "leave node-2; leave node-3"), (plan.Status, string.Join("; ", plan.Changes)));
    }

    [Fact]
    public async Task A_pod_does_not_wait_for_a_full_stop_an_uninstall_a_restart_or_beyond_its_grace_period()
    {
        _kubernetes.Pods["node-1"] = Tomorrow;
        Assert.StartsWith("its node does not answer", await LookAsync("node-1"));
        foreach (var replicas in new int?[] { 0, null })
        {
            _kubernetes.Replicas = replicas;
            Assert.Null(await LookAsync("node-1"));
        }

        (_kubernetes.Replicas, _kubernetes.NamespaceDeletion) = (4, DateTimeOffset.UtcNow);
        Assert.Null(await LookAsync("node-1"));

        _kubernetes.NamespaceDeletion = null;
        foreach (var end in new DateTimeOffset?[] { null, DateTimeOffset.UtcNow.AddSeconds(30) })
        {
            _kubernetes.Pods["node-1"] = end;
            Assert.Null(await LookAsync("node-1"));
        }
    }

    [Fact]
    public async Task A_pod_that_is_not_ready_and_does_not_answer_stops_at_once_unless_it_has_to_leave()
    {
        (_kubernetes.Pods["node-1"], _kubernetes.Pods["node-4"], _kubernetes.AreReady) = (Tomorrow, Tomorrow, false);
        Assert.Null(await LookAsync("node-1"));
        Assert.StartsWith("its node does not answer", await LookAsync("node-4"));
    }

    [Fact]
    public async Task A_node_that_is_cut_off_or_is_being_refilled_does_not_queue_behind_a_pod_that_waits_for_it()
    {
        (_kubernetes.Pods["node-1"], _kubernetes.Pods["node-2"]) = (Tomorrow, Tomorrow.AddMinutes(1));
        Assert.Equal("node-1 stops first", await LookAtAsync("node-2", Well("node-1"), Well("node-2"), Down("node-3")));
        Assert.Null(await LookAtAsync("node-2", Down("node-1"), Well("node-2"), Down("node-3")));

        var empty = Well("node-2") with { Transfer = new(0, 0, 0, 0, 100, false, Refilling: true, false) };
        Assert.Null(await LookAtAsync("node-2", Well("node-1"), empty, Well("node-3")));
        Assert.Equal("node-3 is down", await LookAtAsync("node-2", Well("node-1"), empty, Down("node-3")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_that_is_unfit_may_itself_stop_while_all_others_are_well(bool isSick)
    {
        var unfit = isSick
            ? Well("node-1") with { Condition = new("disk-writes", false, true, default, Detail: "its disk hangs") }
            : Well("node-1") with { Transfer = new(900, 0, 100, 9, 50, false, Refilling: true, false) };
        (_kubernetes.Pods["node-0"], _kubernetes.Pods["node-1"]) = (Tomorrow, Tomorrow);

        Assert.Null(await LookAtAsync("node-1", Well("node-0"), unfit, Well("node-2")));
        Assert.StartsWith("node-1 is ", await LookAtAsync("node-0", Well("node-0"), unfit, Well("node-2")));
        Assert.Equal("node-0 is down", await LookAtAsync("node-1", Down("node-0"), unfit, Well("node-2")));
    }

    [Fact]
    public async Task A_pod_says_how_to_go_on_when_another_has_gone_without_leaving()
    {
        _kubernetes.Pods["node-4"] = Tomorrow;
        Assert.Equal(
            "node-5 has stopped before it left the ring. Set replicas to 6 again, and lower it when that node is up",
            await LookAtAsync("node-4", Well("node-3"), Well("node-4"), Down("node-5")));
    }

    [Fact]
    public async Task A_pod_waits_while_Kubernetes_fails_but_not_when_its_account_is_gone()
    {
        _kubernetes.Refusal = HttpStatusCode.InternalServerError;
        Assert.Equal("Kubernetes does not answer: 500 not now", await LookAsync("node-1"));
        _kubernetes.Refusal = HttpStatusCode.Forbidden;
        Assert.EndsWith("403 not now", (await Assert.ThrowsAsync<CommandException>(() => LookAsync("node-1"))).Message);
    }

    [Fact]
    public async Task The_zone_is_a_label_of_the_worker()
    {
        Assert.Equal(("eu-1a", ""), (await ReadAsync("w1", "zone"), await ReadAsync("w1", "rack")));
        Assert.Equal("There is no worker 'w2'.", (await Assert.ThrowsAsync<CommandException>(() => ReadAsync("w2", "zone"))).Message);
        _kubernetes.Refusal = HttpStatusCode.Forbidden;
        Assert.EndsWith("403 not now", (await Assert.ThrowsAsync<CommandException>(() => ReadAsync("w1", "zone"))).Message);

        Task<string> ReadAsync(string worker, string label) =>
            KubernetesCommand.ReadZoneAsync(_kubernetes.Connect(), worker, label, CancellationToken.None);
    }

    private static NodeState Well(string node) => new(node, "z", "member", "up") { Belief = new("alive"), AntiEntropy = new(false, 0, 0) };

    private static NodeState Down(string node) => new(node, "z", "member", "down");

    /// <summary>Looks at a node that reports these states.</summary>
    private async Task<string?> LookAtAsync(string pod, params NodeState[] nodes)
    {
        using var node = new HttpClient(new FixedCluster(nodes)) { BaseAddress = new("http://node") };
        return await Guard(pod, node).LookAsync(CancellationToken.None);
    }

    private StopGuard Guard(string pod, HttpClient? node = null) =>
        new(pod, _kubernetes.Connect(), node ?? _cluster ?? _nobody, TextWriter.Null, TimeProvider.System);

    private Task<string?> LookAsync(string pod) => Guard(pod).LookAsync(CancellationToken.None);

    private async Task StartAsync()
    {
        _up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory), CancellationToken.None);
        _cluster = new Door(new Uri(_up.Url)).Connect();
    }

    private Task<string> ControlAsync(string node, string action) =>
        _cluster!.CallAsync(NodeControl.Request(node, action), CancellationToken.None);

    private sealed class FixedCluster(NodeState[] nodes) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage { Content = JsonContent.Create(new { nodes, plans = Array.Empty<Plan>() }) });
    }
}
