using OrleansKv.Coordination.Bulk;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Roles;
using OrleansKv.Redis;
using OrleansKv.Services.Handoff;
using OrleansKv.Services.Keyspace;
using OrleansKv.Services.PubSub;

namespace OrleansKv.Hosting;

/// <summary>
/// Hands each call to the mechanism that serves it, and each reply to its caller. Resignations and returns must arrive in the turns of the
/// <see cref="LinkGrain"/> that is no lane.
/// </summary>
internal sealed class CallDispatcher(
    ConsensusCalls consensus, NodeScan scan, Broadcast broadcast, Resignation resignation, HintTable hints, Peers peers) : ICallDispatcher
{
    public void Dispatch(NodeLink link, long id, LinkMessage message)
    {
        if (message is ConsensusRequest request)
            _ = consensus.ServeAsync(link, id, request);
        else if (message is ReadCall or StoreCall or MintCall or BulkCall or ScanCall or BroadcastCall or VotesCall
            or YieldCall or ReturnCall or ResignCall)
            _ = ServeAsync(link, id, message);
        else
            link.Complete(id, message);
    }

    private async Task ServeAsync(NodeLink link, long id, LinkMessage call)
    {
        try
        {
            // A write's replies then leave in the replica's turns, and need none of the link's grain.
            var writer = WriterOf(call);
            if (writer is not null) await writer.Turns;
            link.Post(id, call switch
            {
                ReadCall read => new ReadDone(await peers.Own(read.Range).ReadAsync(read.Key, read.RingVersion, read.Digest)),
                StoreCall(var range, var merge) => new MergeDone(await (writer?.MergeAsync(merge) ?? peers.Own(range).MergeAsync(merge))),
                MintCall mint => await MintAsync(link, id, mint),
                BulkCall bulk => await new BulkReplicas(peers).ServeAsync(bulk),
                VotesCall votes => new VotesDone(await consensus.CollectAsync(votes, isSent: true)),
                ScanCall keys => await scan.ServeAsync(keys),
                BroadcastCall command => await broadcast.ServeAsync(command),
                YieldCall(var node, var range, var ticket) { Tenure: var tenure } => new RoleReply(
                    await (await peers.OpenOwnAsync(range)).MintLock!.YieldAsync(node, ticket, tenure) || hints.HasAnyFor(node)),
                ReturnCall back => await resignation.ServeAsync(back, hints.HasAnyFor(back.Member.Node)),
                _ => await resignation.ServeAsync((ResignCall)call),
            });
        }
        catch (Exception exception)
        {
            link.Post(id, new CallFailed(exception.Reason()));
        }
    }

    /// <summary>Null for other calls, and for a replica that is not active.</summary>
    private Replica? WriterOf(LinkMessage call) => call switch
    {
        StoreCall store => peers.OwnReplicas.Find(store.Range),
        MintCall mint => peers.OwnReplicas.Find(mint.Range),
        _ => null,
    };

    private async Task<MintDone> MintAsync(NodeLink link, long id, MintCall mint)
    {
        var (early, sent) = (mint.TellsEarly ? new TaskCompletionSource<WriteReply>() : null, mint.Command.Content);
        // Only an active replica can tell early.
        var storing = (await peers.OpenOwnAsync(mint.Range)).MintAsync(mint.Command, mint.IsOperation, early);
        if (early is { Task.IsCompleted: false }) await Task.WhenAny(storing, early.Task);
        if (early is not null && !storing.IsCompleted) link.Post(id, ReplicaReference.Shorten(await early.Task, sent, isEarly: true));
        return ReplicaReference.Shorten(await storing, sent, isEarly: false);
    }
}
