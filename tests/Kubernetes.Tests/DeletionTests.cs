using OrleansKv.Cluster.Network;
using OrleansKv.Kubernetes.StandIn;
using Xunit.Abstractions;

namespace OrleansKv.Kubernetes;

/// <summary>Both commands delete all pods at once. The preStop hook must tell a restart from the end.</summary>
[Trait("Part", "slow")]
public sealed class DeletionTests(ITestOutputHelper output)
{
    [NetworkFact]
    public async Task Pods_that_are_all_deleted_restart_one_by_one_and_a_deleted_namespace_does_not_wait_for_them() =>
        await new Installation(await StandInCluster.StartAsync(), output).RunAsync(static async kv =>
        {
            await kv.StepAsync("install", async () =>
            {
                await kv.InstallAsync();
                await kv.AwaitSettledAsync(3);
            });
            await kv.StepAsync("delete all pods", () => Installation.ThroughoutAsync(
                RestartAsync(kv), async () => Assert.InRange((await kv.RunningAsync()).Length, 2, 3)));
            await kv.Load.StopAndVerifyAsync();

            await OverrideAsync(kv);
            await kv.KubectlAsync("delete", "namespace", Installation.Namespace, "--timeout=3m");
        });

    /// <summary>A kubelet keeps the first grace period of a pod, so the hook itself must notice a shorter one.</summary>
    private static async Task OverrideAsync(Installation kv)
    {
        await kv.KubectlAsync("cordon", "-l", ICluster.ZoneLabel);
        await kv.KubectlAsync("delete", "pod", kv.Node(0));
        await kv.KubectlAsync("delete", "pod", kv.Node(1), "--wait=false");
        var pod = (await kv.GetAsync($"pods/{kv.Node(1)}")).Text("metadata.uid");
        var events = $"{Installation.Objects}/events?fieldSelector=reason=WaitingToStop,involvedObject.uid={pod}";
        await Eventually.TrueAsync(async () => (await kv.Cluster.Api.ListAsync(events)).Length > 0, $"{kv.Node(1)} waits");
        await kv.KubectlAsync("delete", "pod", kv.Node(1), "--grace-period=30", "--timeout=3m");
        await kv.KubectlAsync("uncordon", "-l", ICluster.ZoneLabel);
        await kv.AwaitSettledAsync(3);
    }

    private static async Task RestartAsync(Installation kv)
    {
        await kv.KubectlAsync("delete", "pods", "--all", "--timeout=10m");
        await kv.AwaitSettledAsync(3);
    }
}
