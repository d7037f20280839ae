using OrleansKv.Pinning;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;
using OrleansKv.Transfer;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>Asks the anti-entropy of every node, each for as long as one call may take, all at once.</summary>
internal sealed class RepairGrain(
    CurrentRing ring, ActiveNodes nodes, AntiEntropyOptions options, TimeProvider time, Random random, ILogger<RepairGrain> logger)
    : WorkerGrain, IRepairGrain, IPaceGrain, IOpenToClients
{
    /// <inheritdoc/>
    public async ValueTask<RepairStarted> StartAsync(int? range, string? node)
    {
        var snapshot = ring.Snapshot.Ring;
        if (range is { } number && (number < 0 || number >= snapshot.KeyRanges)) return Refused($"The ring has the key ranges 0 to {snapshot.KeyRanges - 1}; there is no range {number}.");
        if (node is not null && !snapshot.Contains(node)) return Refused($"'{node}' is no member of the ring.");

        var id = $"{random.NextInt64():x16}";
        var asked = await AskAsync(grain => grain.RepairAsync(id, range), node is null ? null : [node]);
        var unreached = asked.Where(static each => each.Failure is not null).Select(static each => each.Node);
        return new RepairStarted(null, id, asked.Sum(static each => each.Answer), [.. unreached]);
    }

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<NodeRepairStatus>> GetStatusAsync() =>
        Statuses(await AskAsync(static grain => grain.GetStatusAsync()));

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<NodeRepairStatus>> SetPausedAsync(bool isPaused) => Statuses(await AskAsync(async grain =>
    {
        await grain.SetPausedAsync(isPaused);
        return await grain.GetStatusAsync();
    }));

    async ValueTask<ImmutableArray<string>> IPaceGrain.SetPaceAsync(int? percent)
    {
        if (percent is < 1 or > 100) throw new ArgumentOutOfRangeException(nameof(percent), percent, "The pace is 1 to 100 percent.");
        // Also nodes that leave, or are about to join.
        var all = ring.Snapshot.Nodes.Union(nodes.Names.Where(node => nodes.ContactWith(node) < Standing.Away));
        var asked = await AskAsync(asked: all, ask: async grain =>
        {
            if ((await grain.GetSummaryAsync()).Transfer is null) return false;
            await grain.AsReference<INodePaceGrain>().SetPaceAsync(percent);
            return true;
        });
        return [.. asked.Where(static each => !each.Answer).Select(static each => each.Node)];
    }

    private static ImmutableArray<NodeRepairStatus> Statuses((string Node, AntiEntropyStatus? Answer, string? Failure)[] asked) =>
        [.. asked.Select(static each => new NodeRepairStatus(each.Node, each.Answer, each.Failure))];

    private static RepairStarted Refused(string why) => new(why, "", 0, []);

    /// <summary>Asks some nodes, or all members of the ring.</summary>
    private Task<(string Node, T? Answer, string? Failure)[]> AskAsync<T>(
        Func<IAntiEntropyGrain, ValueTask<T>> ask, IEnumerable<string>? asked = null) =>
        Task.WhenAll((asked ?? ring.Snapshot.Ring.Members.Select(static member => member.Node)).Select(async node =>
        {
            if (nodes.ContactWith(node) >= Standing.Away || nodes.Resigned.IsStopping(node)) return (node, default(T), "the node is down");
            try
            {
                var call = ask(GrainFactory.GetGrain<IAntiEntropyGrain>(node)).AsTask();
                return (node, await call.WaitAsync(options.CallTimeout, time), (string?)null);
            }
            catch (Exception exception)
            {
                // One node that does not answer must not hide the others.
                logger.NodeNotAsked(node, exception.Reason());
                return (node, default(T), exception is TimeoutException ? "it did not answer in time" : "the call failed");
            }
        }));
}
