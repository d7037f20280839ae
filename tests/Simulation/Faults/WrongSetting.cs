using OrleansKv.Hosting;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Identity;

namespace OrleansKv.Simulation.Faults;

/// <summary>Restarts one node or all with a setting that would put keys elsewhere, and then with the right one.</summary>
internal sealed class WrongSetting : IFault
{
    public static ImmutableArray<Func<KvNodeOptions, KvNodeOptions>> Slips { get; } =
    [
        static node => node with { Ring = node.Ring with { KeyRanges = 2 * node.Ring.KeyRanges } },
        static node => node with { Ring = node.Ring with { TokensPerWeight = 3 } },
        static node => node with { Ring = node.Ring with { LoadBound = 2 } },
        static node => node with { Members = [.. node.Members, new RingMember("n98"), new RingMember("n99")] },
        static node => node with { Coordination = node.Coordination with { DefaultBucket = node.Coordination.DefaultBucketAmong(1) } },
    ];

    public string Name => "changed-setting";

    public string Description => "one node or all restart with other key ranges, tokens, load bound, members or default N";

    public async Task RunAsync(FaultContext context)
    {
        await context.AwaitEachNodeAsync(static node => node.Service<FoundingSettings>().AreRecorded);
        while (await context.NextAsync())
        {
            var slip = context.Random.Next(Slips.Length);
            var nodes = context.PickNodes(context.Random.Chance(0.2) ? null : 1).Select(context.World.Node);
            await Task.WhenAll(nodes.Where(static node => node is { IsUp: true, OlderRing: null }).Select(async node =>
            {
                context.Injected($"{node.Name} with slip {slip}", node.Name);
                if (await node.TryRestartAsync(Slips[slip]))
                {
                    var process = node.Process;
                    await context.HoldAsync(context.Random.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(15)));
                    if (node.Process == process) node.Kill();
                }

                await node.EnsureRunningAsync();
            }));
        }
    }
}
