using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>Calls random nodes from within their processes.</summary>
internal sealed class AnyNode(SimulatedWorld world, Random random)
{
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(500);

    public async Task<T> InsistAsync<T>(Func<SimulatedNode, ValueTask<T>> call, Func<T, bool> isGood) where T : class
    {
        while (true)
        {
            if (await CallAsync(call) is { } result && isGood(result)) return result;
            await world.DelayAsync(Retry);
        }
    }

    /// <summary>Calls any node, and waits until the call has ended or the node has died. Null without an answer.</summary>
    public Task<T?> CallAsync<T>(Func<SimulatedNode, ValueTask<T>> call) where T : class =>
        world.Nodes.Where(static node => node.IsUp).ToList() is [_, ..] up
            ? CallAsync(world, random.Pick(up), call)
            : Task.FromResult<T?>(null);

    /// <summary>The same for a given node.</summary>
    public static async Task<T?> CallAsync<T>(SimulatedWorld world, SimulatedNode node, Func<SimulatedNode, ValueTask<T>> call)
        where T : class
    {
        if (!node.IsUp) return null;
        var process = node.Process!;
        var answer = process.Run(async () => node.IsUp ? await call(node) : null);
        while (!answer.IsCompleted && !process.IsDead) await Task.WhenAny(answer, world.DelayAsync(Retry));
        return !answer.IsCompleted || answer.Exception?.InnerException is OrleansException or TimeoutException ? null : await answer;
    }
}
