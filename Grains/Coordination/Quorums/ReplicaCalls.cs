using OrleansKv.Configuration;
using OrleansKv.Consensus;
using OrleansKv.Pacing;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>
/// Calls a replica by the cheapest way: directly on this node, over the link while other requests run, and otherwise as a grain. A node
/// that is in doubt, or runs an earlier release, is always called as a grain.
/// </summary>
internal class ReplicaCalls(WorkUnderWay requests, NodeLinks links, ProcessLoad? process = null)
{
    /// <summary>To copy a larger value costs more than a message of its own.</summary>
    private const int MaxEncodedBytes = 32 * 1024;

    private static readonly TimeSpan LongestCall = TimeSpan.Parse(IKeyRangeGrain.LongestCall, null);

    /// <summary>How many client requests run on this node; in its whole process where that has several nodes.</summary>
    public int RunningRequests => Math.Max(requests.Pieces, process?.Requests ?? 0);

    /// <summary>True if a call would join a batch, and so cost no message.</summary>
    public bool IsGathering(ReplicaReference replica) => links.To(replica.Node).IsGathering;

    /// <summary>With a digest, a replica that holds that version set only says so.</summary>
    public ValueTask<ReadReply> ReadAsync(ReplicaReference replica, ObjectKey key, long ringVersion, uint? digest = null)
    {
        if (LinkTo(replica) is { } link)
            return new(CallAsync(link, new ReadCall(replica.Range, ringVersion, key, digest), static done => ((ReadDone)done).Reply));
        return digest is { } known ? replica.Grain.ReadUnlessAsync(key, ringVersion, known) : replica.ReadAsync(key, ringVersion);
    }

    public Task<WriteStatus> MergeAsync(ReplicaReference replica, MergeCommand command)
    {
        if (replica.Own is { } own) return own.MergeAsync(command);
        var isSmallWrite = command.IsNewWrite && command.Set.ValueBytes() <= MaxEncodedBytes;
        return isSmallWrite && LinkTo(replica) is { } link && CallOf(link, replica.Range, command) is { } call
            ? CallAsync(link, call, static done => ((MergeDone)done).Status)
            : replica.Grain.MergeAsync(command).AsTask();
    }

    /// <inheritdoc cref="Replica.MintAsync"/>
    public Task<WriteReply> MintAsync(
        ReplicaReference replica, WriteCommand command, bool isOperation, TaskCompletionSource<WriteReply>? early)
    {
        if (replica.Own is { } own) return own.MintAsync(command, isOperation, early);
        if (LinkTo(replica, evenAlone: early is not null) is { } link)
            return MintAsync(link, new MintCall(replica.Range, command, isOperation, TellsEarly: early is not null), early);
        return (isOperation ? replica.Grain.ApplyAsync(command) : replica.Grain.WriteAsync(command)).AsTask();
    }

    /// <summary>Also true while the node's release is not known: the first call finds that out.</summary>
    public bool TakesBulk(ReplicaReference replica) => links.To(replica.Node) is not { IsReleaseKnown: true, KnowsRoles: false };

    /// <summary>Calls another node. A late ping neither prevents nor ends the call: single writes would load a busy node more.</summary>
    public async Task<LinkMessage> SendAsync(ReplicaReference replica, BulkCall call) =>
        links.To(replica.Node) is var link && (await link.ProveAsync() || link.IsReleaseKnown) && link.KnowsRoles
            ? await CallAsync(link, call, static reply => reply, onEarly: static _ => { })
            : throw new IOException("The node is down, or runs an earlier release.");

    /// <summary>A minter's reply, without the value that its caller has.</summary>
    public static MintDone Shorten(WriteReply reply, ValueContent sent, bool isEarly) =>
        ReferenceEquals(reply.Set?.Siblings.FirstOrDefault(version => version.Dot == reply.Dot)?.Content, sent)
            ? new MintDone(WithContent(reply, RegisterRecords.Nothing), LacksValue: true, isEarly)
            : new MintDone(reply, LacksValue: false, isEarly);

    /// <summary>Null if the link cannot carry the merge.</summary>
    protected virtual LinkMessage? CallOf(NodeLink link, int range, MergeCommand merge) => link.Packs ? new StoreCall(range, merge) : null;

    private static Task<WriteReply> MintAsync(NodeLink link, MintCall call, TaskCompletionSource<WriteReply>? early)
    {
        return CallAsync(link, call, done => Whole((MintDone)done), done => early!.TrySetResult(Whole(done)));

        WriteReply Whole(MintDone done) => done.LacksValue ? WithContent(done.Reply, call.Command.Content) : done.Reply;
    }

    private static WriteReply WithContent(WriteReply reply, ValueContent content)
    {
        var siblings = reply.Set!.Siblings;
        var minted = siblings.First(version => version.Dot == reply.Dot);
        return reply with { Set = reply.Set with { Siblings = siblings.Replace(minted, minted with { Content = content }) } };
    }

    /// <summary>The reply is unwrapped where it arrives. An await here would cost each call another task.</summary>
    private static Task<T> CallAsync<T>(NodeLink link, LinkMessage call, Func<LinkMessage, T> unwrap, Action<MintDone>? onEarly = null)
    {
        var result = new TaskCompletionSource<T>();
        link.Post(link.Expect(LongestCall, Complete, onEarly), call);
        return result.Task;

        void Complete(LinkMessage reply)
        {
            if (reply is not CallFailed failed) result.SetResult(unwrap(reply));
            else result.SetException(failed == CallFailed.TimedOut ? new TimeoutException(failed.Reason) : new IOException(failed.Reason));
        }
    }

    private NodeLink? LinkTo(ReplicaReference replica, bool evenAlone = false) =>
        replica.OfThisNode is null && (evenAlone || RunningRequests > 1) && links.To(replica.Node) is var link && link.IsProven() ? link
            : null;
}
