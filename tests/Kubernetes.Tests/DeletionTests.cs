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

            await kv.KubectlAsync("delete", "namespace", Installation.Namespace, "--timeout=3m");
        });

    private static async Task RestartAsync(Installation kv)
    {
        await kv.KubectlAsync("delete", "pods", "--all", "--timeout=10m");
        await kv.AwaitSettledAsync(3);
    }
}
