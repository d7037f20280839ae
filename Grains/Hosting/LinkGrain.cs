using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Roles;
using OrleansKv.Pinning;

namespace OrleansKv.Hosting;

/// <summary>The end of other nodes' links on this node.</summary>
internal sealed class LinkGrain(CallDispatcher dispatcher, Resignation resignation, Peers peers) : PinnedGrain, ILinkGrain
{
    private static readonly TimeSpan AddressPoll = TimeSpan.FromMilliseconds(20);

    private SharedTurns? _turns;

    public async ValueTask DeliverAsync(EnvelopeBatch batch)
    {
        // Calls that can go on together then share a turn. An async method restores its caller's context itself.
        SynchronizationContext.SetSynchronizationContext(_turns ??= new());
        if (!await KnowsAsync(batch.From)) return;
        var link = peers.Links.To(batch.From.Node);
        foreach (var (id, message) in batch.Messages) dispatcher.Dispatch(link, id, message);
    }

    public ValueTask DeliverPackedAsync(PackedBatch packed) => DeliverAsync(packed.Batch);

    public async ValueTask PingAsync(LinkSender from)
    {
        if (!await KnowsAsync(from)) throw new IOException($"Node {peers.Node} has no address of {from.Node} yet.");
    }

    public ValueTask ResignAsync() => resignation.ResignAsync();

    public ValueTask ReturnAsync() => resignation.ReturnAsync();

    /// <summary>Replies go to the sender's address. A node that has just started may call before this one has heard that.</summary>
    private async ValueTask<bool> KnowsAsync(LinkSender from)
    {
        for (var waited = TimeSpan.Zero; !(peers.Nodes.AddressOf(from.Node)?.Generation >= from.Generation); waited += AddressPoll)
        {
            if (waited >= peers.Options.ReplicaTimeout) return false;
            await Task.Delay(AddressPoll, peers.Time);
        }
        return true;
    }
}
