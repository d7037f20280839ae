namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// The way to call a replica, wherever it is. An active replica of this node is called directly. Another node's is called over the link,
/// if that can carry the call. Any other call goes to the replica's grain. Safe on any thread.
/// </summary>
internal sealed class ReplicaReference(int range, string node, Peers peers)
{
    /// <summary>To copy a larger value costs more than a message of its own.</summary>
    private const int MaxBatchedMergeBytes = 32 * 1024;

    private static readonly TimeSpan LongestCall = TimeSpan.Parse(IKeyRangeGrain.LongestCall, null);

    public string Node => node;

    /// <summary>The calls to the replica's node, which all replicas there share.</summary>
    public NodeCalls Calls => field ??= peers.CallsTo(node);

    /// <summary>True if a call would join a batch, and so cost no message.</summary>
    public bool IsGathering => Link.IsGathering;

    private Replica? Own => Link.IsOwn ? peers.OwnReplicas.Find(range) : null;

    private NodeLink Link => field ??= peers.Links.To(node);

    private IKeyRangeGrain Grain => field ??= peers.Grains.GetGrain<IKeyRangeGrain>(new KeyRangeId(range, node).ToString());

    /// <inheritdoc cref="Replica.ReadAsync"/>
    public ValueTask<ReadReply> ReadAsync(ObjectKey key, long ringVersion, uint? digest = null)
    {
        if (Own is { } own) return own.ReadAsync(key, ringVersion, digest);
        if (UsesLink()) return new(CallAsync(new ReadCall(range, ringVersion, key, digest), static done => ((ReadDone)done).Reply));
        return digest is { } known ? Grain.ReadUnlessAsync(key, ringVersion, known) : Grain.ReadAsync(key, ringVersion);
    }

    /// <summary>Reads a key without its values. The link has no message for that.</summary>
    public ValueTask<ReadReply> ReadDigestAsync(ObjectKey key, long ringVersion) =>
        Own?.ReadDigestAsync(key, ringVersion) ?? Grain.ReadDigestAsync(key, ringVersion);

    /// <summary>
    /// What the replica has of a key, beside what others answer: nothing where it fails, is late or is damaged. If it refuses because it
    /// has another ring, <paramref name="refusedBy"/> is called with its node.
    /// </summary>
    public async Task<VersionSet> ReadBesideAsync(
        ObjectKey key, long ringVersion, TimeSpan wait, TimeProvider time, Action<string>? refusedBy = null)
    {
        try
        {
            var reply = await Calls.Unanswered.CountAsync(ReadAsync(key, ringVersion)).WaitAsync(wait, time);
            if (reply.Status == ReadStatus.StaleRing) refusedBy?.Invoke(Node);
            return reply is { Status: ReadStatus.Found, Set: { } set } && set.Verify() ? set : VersionSet.Empty;
        }
        catch (Exception)
        {
            // Who asked has others to go by, and says what is missing where they do not do.
            return VersionSet.Empty;
        }
    }

    /// <inheritdoc cref="IKeyRangeGrain.MergeAsync"/>
    public Task<WriteStatus> MergeAsync(MergeCommand command)
    {
        if (Own is { } own) return own.MergeAsync(command);
        return command.IsNewWrite && command.Set.ValueBytes() <= MaxBatchedMergeBytes && UsesLink()
            ? CallAsync(new StoreCall(range, command), static done => ((MergeDone)done).Status)
            : Grain.MergeAsync(command).AsTask();
    }

    /// <inheritdoc cref="Replica.MintAsync"/>
    public Task<WriteReply> MintAsync(WriteCommand command, bool isOperation, TaskCompletionSource<WriteReply>? early)
    {
        if (Own is { } own) return own.MintAsync(command, isOperation, early);
        if (UsesLink()) return MintAsync(new MintCall(range, command, isOperation, early is not null), early);
        // A grain call cannot reply early.
        return (isOperation ? Grain.ApplyAsync(command) : Grain.WriteAsync(command)).AsTask();
    }

    /// <summary>
    /// Calls many replicas of this one's node. A late ping neither prevents nor ends the call: single writes would load a busy node more.
    /// </summary>
    public Task<LinkMessage> SendAsync(BulkCall call)
    {
        return Link.IsProven() ? SendNowAsync(call) : SendOnceProvenAsync(call);

        Task<LinkMessage> SendNowAsync(BulkCall bulk) => CallAsync(bulk, static reply => reply, onEarly: static _ => { });

        async Task<LinkMessage> SendOnceProvenAsync(BulkCall bulk) =>
            await Link.ProveAsync() || Link.HasAnswered ? await SendNowAsync(bulk) : throw new IOException("The node is down.");
    }

    /// <summary>A minter's reply, without the value that its caller has.</summary>
    public static MintDone Shorten(WriteReply reply, ValueContent sent, bool isEarly) =>
        ReferenceEquals(reply.Set?.Find(reply.Dot)?.Content, sent)
            ? new MintDone(WithContent(reply, RegisterRecords.Nothing), LacksValue: true, isEarly)
            : new MintDone(reply, LacksValue: false, isEarly);

    private Task<WriteReply> MintAsync(MintCall call, TaskCompletionSource<WriteReply>? early)
    {
        return CallAsync(call, done => Whole((MintDone)done), done => early!.TrySetResult(Whole(done)));

        WriteReply Whole(MintDone done) => done.LacksValue ? WithContent(done.Reply, call.Command.Content) : done.Reply;
    }

    private static WriteReply WithContent(WriteReply reply, ValueContent content)
    {
        var (set, minted) = (reply.Set!, reply.Set!.Find(reply.Dot)!);
        return reply with { Set = set with { Siblings = set.Siblings.Replace(minted, minted with { Content = content }) } };
    }

    /// <summary>The reply is unwrapped where it arrives. An await here would cost each call another task.</summary>
    private Task<T> CallAsync<T>(LinkMessage call, Func<LinkMessage, T> unwrap, Action<MintDone>? onEarly = null)
    {
        var result = new TaskCompletionSource<T>();
        Link.Call(call, LongestCall, Complete, onEarly);
        return result.Task;

        void Complete(LinkMessage reply)
        {
            if (reply is not CallFailed failed) result.SetResult(unwrap(reply));
            else result.SetException(failed == CallFailed.TimedOut ? new TimeoutException(failed.Reason) : new IOException(failed.Reason));
        }
    }

    private bool UsesLink() => !Link.IsOwn && Link.IsProven();
}
