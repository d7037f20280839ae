using OrleansKv.Cluster.Network;
using OrleansKv.Kubernetes.StandIn;
using Xunit.Abstractions;

namespace OrleansKv.Kubernetes;

/// <summary><c>kubectl scale</c> runs no hook of Helm, so the pods must see to it themselves.</summary>
[Trait("Part", "slow")]
public sealed class ScaleTests(ITestOutputHelper output)
{
    [NetworkFact]
    public async Task Nodes_leave_before_they_stop_and_join_again_with_their_old_volume_or_a_new_one() =>
        await new Installation(await StandInCluster.StartAsync(), output).RunAsync(static async kv =>
        {
            await kv.StepAsync("install", async () =>
            {
                await kv.InstallAsync("replicas=5", "zones.required=true");
                await kv.AwaitSettledAsync(5);
            });
            await kv.StepAsync("scale to 3", () => Installation.ThroughoutAsync(ScaleAsync(kv, 3), async () =>
            {
                var running = await kv.RunningAsync();
                Assert.Empty((await kv.MembersAsync()).Except(running));
            }));
            await kv.KubectlAsync("delete", "pvc", $"data-{kv.Node(4)}");
            await kv.StepAsync("scale to 5", () => ScaleAsync(kv, 5));
            await kv.Load.StopAndVerifyAsync();
        });

    private static async Task ScaleAsync(Installation kv, int size)
    {
        await kv.KubectlAsync("scale", "statefulset/kv-node", $"--replicas={size}");
        await kv.AwaitSettledAsync(size);
    }
}
