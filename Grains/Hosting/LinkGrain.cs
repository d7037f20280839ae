using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Handoff;
using OrleansKv.Pinning;
using OrleansKv.Redis;
using OrleansKv.Telemetry;

namespace OrleansKv.Replicas;

/// <summary>The end of other nodes' links on this node. It hands each call to its replica, and each reply to its caller.</summary>
internal sealed class LinkGrain(
    NodeLinks links, ConsensusCalls consensus, NodeScan scan, Broadcast broadcast, Resignation resignation, HintTable hints, Peers peers)
    : PinnedGrain, ILinkGrain
{
    private static readonly TimeSpan AddressPoll = TimeSpan.FromMilliseconds(20);

    private SharedTurns? _turns;

    public async ValueTask DeliverAsync(LinkBatch batch)
    {
        // The replies that one sync has made ready then share a turn. An async method restores its caller's context itself.
        SynchronizationContext.SetSynchronizationContext(_turns ??= new());
        if (!await KnowsAsync(batch.From)) return;
        var link = links.To(batch.From.Node);
        foreach (var (id, message) in batch.Messages)
        {
            if (message is ConsensusRequest request)
                _ = consensus.ServeAsync(link, id, request);
            else if (message is ReadCall or StoreCall or MergeCall or MintCall or BulkCall or ScanCall or BroadcastCall
                or YieldCall or ReturnCall or ResignCall)
                _ = ServeAsync(link, id, message);
            else
                link.Complete(id, message);
        }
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

    private async Task ServeAsync(NodeLink link, long id, LinkMessage call)
    {
        try
        {
            link.Post(id, call switch
            {
                ReadCall read => new ReadDone(await ReadAsync(read)),
                StoreCall(var range, var merge) => new MergeDone(await (await peers.OpenOwnAsync(range)).MergeAsync(merge)),
                MergeCall(var bucket, var conflict, var merge) { KindVersion: var kind } => new MergeDone(
                    await (await peers.OpenOwnAsync(merge.Key.Range)).MergeAsync(EncodedSets.CommandOf(bucket, conflict, merge, kind))),
                MintCall mint => await MintAsync(link, id, mint),
                BulkCall bulk => await new BulkReplicas(peers).ServeAsync(bulk),
                ScanCall keys => await scan.ServeAsync(keys),
                BroadcastCall command => await broadcast.ServeAsync(command),
                YieldCall(var node, var range, var ticket) =>
                    new RoleReply(await (await peers.OpenOwnAsync(range)).MintLock!.YieldAsync(node, ticket) || hints.HasAnyFor(node)),
                ReturnCall back => await resignation.ServeAsync(back, hints.HasAnyFor(back.Member.Node)),
                _ => await resignation.ServeAsync((ResignCall)call),
            });
        }
        catch (Exception exception)
        {
            link.Post(id, new CallFailed(exception.Reason()));
        }
    }

    private ValueTask<ReadReply> ReadAsync(ReadCall read)
    {
        var (range, ringVersion, key, digest) = read;
        if (peers.OwnReplicas.Find(range) is not { } own)
            return peers.Replicas.Fallback(range, peers.Node).Grain.ReadAsync(key, ringVersion);
        return digest is { } known && own.Reads.TryAnswerSame(key, ringVersion, known) is { } same
            ? new(same)
            : own.ReadAsync(key, ringVersion);
    }

    private async Task<MintDone> MintAsync(NodeLink link, long id, MintCall mint)
    {
        var (early, sent) = (mint.TellsEarly ? new TaskCompletionSource<WriteReply>() : null, mint.Command.Content);
        var storing = (await peers.OpenOwnAsync(mint.Range)).MintAsync(mint.Command, mint.IsOperation, early);
        if (early is not null && await Task.WhenAny(storing, early.Task) != storing)
            link.Post(id, ReplicaCalls.Shorten(await early.Task, sent, isEarly: true));
        return ReplicaCalls.Shorten(await storing, sent, isEarly: false);
    }
}
