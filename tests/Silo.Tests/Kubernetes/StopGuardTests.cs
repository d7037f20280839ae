using System.Net;
using OrleansKv.Silo.Data;
using OrleansKv.Silo.Plans;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Kubernetes;

/// <summary>The preStop hook before a real cluster of node-1 to node-3. The project Kubernetes.Tests runs it in pods.</summary>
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

        _kubernetes.Replicas = 4;
        foreach (var end in new DateTimeOffset?[] { null, DateTimeOffset.UtcNow.AddSeconds(30) })
        {
            _kubernetes.Pods["node-1"] = end;
            Assert.Null(await LookAsync("node-1"));
        }
    }

    [Fact]
    public async Task A_pod_that_is_not_ready_and_does_not_answer_stops_at_once()
    {
        (_kubernetes.Pods["node-1"], _kubernetes.AreReady) = (Tomorrow, false);
        Assert.Null(await LookAsync("node-1"));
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

    private StopGuard Guard(string pod) => new(pod, _kubernetes.Connect(), _cluster ?? _nobody, TextWriter.Null, TimeProvider.System);

    private Task<string?> LookAsync(string pod) => Guard(pod).LookAsync(CancellationToken.None);

    private async Task StartAsync()
    {
        _up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory), CancellationToken.None);
        _cluster = new Door(new Uri(_up.Url)).Connect();
    }

    private Task<string> ControlAsync(string node, string action) =>
        _cluster!.CallAsync(NodeControl.Request(node, action), CancellationToken.None);
}
