using OrleansKv.Catalog;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.Upgrade;

/// <summary>
/// Reads and writes bucket properties. They are ordinary objects in a reserved bucket, so they are replicated, merged
/// and repaired by the same mechanisms as everything else; besides, every node keeps a copy of all that it hears of.
/// </summary>
internal sealed class BucketObjects(
    Peers peers, QuorumReader reader, QuorumWriter writer, BucketCache catalog, ILogger<BucketLookup> logger)
{
    /// <summary>Clients cannot name it: a bucket name has no dollar sign.</summary>
    internal const string ReservedBucket = Storage.SyncedWrites.Buckets;

    /// <summary>The properties of a bucket that has none of its own.</summary>
    public BucketProperties Defaults => peers.Options.DefaultBucket;

    /// <summary>
    /// The properties by which to run a request: the node's copy, which is read again in the background when it has grown old. It does for
    /// a strict request once a quorum has confirmed it since the node started, which shows as well that the node does not come back with
    /// an older ring: replicas refuse that.
    /// </summary>
    public ValueTask<(RequestError? Error, BucketProperties? Properties)> FindAsync(
        string bucket, DateTimeOffset deadline, bool isStrict = false)
    {
        if (bucket == ReservedBucket) return new((null, Reserved));
        bucket = RegisterRecords.OwnerOf(CellNames.OwnerOf(bucket));
        if (RegisterRecords.IsInternal(bucket)) return new((null, BucketLookup.Linearizable));
        if (catalog.Find(bucket, out var isStale) is not { } known || (isStrict && !catalog.IsCertain(bucket)))
            return UnlessJustFailedAsync(bucket, deadline, isStrict);
        if (isStale) _ = RefreshAsync(bucket);
        return new((null, known));
    }

    /// <summary>
    /// True for a bucket whose values have a type, as far as the node knows. That is read again in the background when it has grown old: a
    /// replica refuses plain values by it.
    /// </summary>
    public bool HasType(string bucket)
    {
        if (!catalog.HasType(bucket)) return false;
        if (catalog.Find(bucket, out var isStale) is not null && isStale) _ = RefreshAsync(bucket);
        return true;
    }

    public BucketState StateOf(string bucket) => catalog.StateOf(bucket);

    /// <summary>Writes the properties of a bucket that was decided to be linearizable, unless another node has. Tells all nodes.</summary>
    public async Task<RequestError?> PublishAsync(string bucket, BucketProperties decided, DateTimeOffset deadline)
    {
        var (error, present) = await ReadAsync(bucket, deadline);
        if (present is { Consistency: not Consistency.Linearizable }) return await StoreAsync(bucket, decided, deadline);
        if (error is null) await AnnounceAsync(bucket, deadline);
        return error;
    }

    /// <summary>Looks the properties up, unless that met no quorum a moment ago: not each request is to find out for itself that nodes are away.</summary>
    private async ValueTask<(RequestError? Error, BucketProperties? Properties)> UnlessJustFailedAsync(
        string bucket, DateTimeOffset deadline, bool isStrict)
    {
        if (catalog.FindFailure(bucket, isStrict) is { } failure) return (failure, null);
        var result = await (isStrict ? ReadAsync(bucket, deadline) : ReadOrAskAsync(bucket, deadline));
        // One that had no time for another try says nothing of what others find who have it.
        var hadTime = peers.Time.GetUtcNow() + QuorumRead.Retry.Longest < deadline;
        if (hadTime && result.Error is { Code: KvErrorCode.QuorumNotMet } error) catalog.Failed(bucket, isStrict, error);
        return (result.Error, result.Properties);
    }

    /// <summary>Reads the properties from a quorum.</summary>
    public async Task<BucketResult> ReadAsync(string bucket, DateTimeOffset deadline)
    {
        var (error, live) = await ReadObjectAsync(bucket, deadline);
        // A node that has just started has yet to load its reservations. If it has lost its disk, only the others know them.
        if (error is null && !catalog.IsAll) await AskForAsync(bucket, [peers.Node], Waits.Half(peers, deadline));
        if (error is null && !catalog.IsAll) await AskForAsync(bucket, peers.Replicas.Ring.Nodes, Waits.Half(peers, deadline));
        if (error is not null) return new BucketResult(error, null);
        var properties = live is null ? Defaults : BucketDocument.Read(live.Content.Value.AsSpan());
        var written = live?.Written ?? default;
        if (catalog.Learn(bucket, properties, written))
            _ = TellAsync(peers.Node, bucket, ring => ring.BucketChangedAsync(bucket, properties, written), deadline);
        if (properties.Consistency == Consistency.Linearizable || StateOf(bucket) != BucketState.Linearizable)
            return new BucketResult(null, properties);
        // A write of other properties has raced with the decision.
        var decided = catalog.FindWritten(bucket)!.Properties;
        error = await StoreAsync(bucket, decided, deadline, live is null ? null : CausalContext.Empty.With(live.Dot, live.Written));
        return new BucketResult(error, error is null ? decided : null);
    }

    /// <summary>
    /// Reads the properties from a quorum, or, while that cannot be met, takes the newest that any node knows which can be reached. Every node has heard of all properties but those that were
    /// given while it was cut off: so a bucket of which no such node has heard has the defaults, and stays writable.
    /// </summary>
    private async Task<BucketResult> ReadOrAskAsync(string bucket, DateTimeOffset deadline)
    {
        var isWhole = IsWhole;
        // Time is left to ask others.
        var result = await ReadAsync(bucket, peers.Time.GetUtcNow() + ((deadline - peers.Time.GetUtcNow()) / 2));
        if (result.Error is null || peers.Time.GetUtcNow() >= deadline) return result;
        var answers = await AskForAsync(bucket, peers.Replicas.Ring.Nodes, Waits.Replica(peers, deadline));
        var newest = answers.Values.SelectMany(static answer => answer.Buckets)
            .MaxBy(static known => (known.Properties.Consistency == Consistency.Linearizable, known.Written.Value));
        if (newest is null && !answers.Values.Any(static answer => answer.IsAll)) return result;
        if (isWhole && IsWhole) logger.BucketTakenFromOthers(bucket, newest is not null);
        catalog.Learn(bucket, newest?.Properties ?? Defaults, newest?.Written ?? default, isCertain: false);
        return new BucketResult(null, newest?.Properties ?? Defaults);
    }

    /// <summary>Asks nodes what they know of a bucket, and takes over their reservations and decisions.</summary>
    private async Task<Dictionary<string, KnownBuckets>> AskForAsync(string bucket, IEnumerable<string> nodes, TimeSpan wait)
    {
        var answers = await AskAsync(nodes, ring => ring.FindBucketAsync(bucket), wait);
        catalog.Reserve(answers.Values.SelectMany(static answer => answer.Reservations ?? []));
        foreach (var (_, properties, written) in answers.Values.SelectMany(static answer => answer.Buckets))
            if (properties.Consistency == Consistency.Linearizable) catalog.Learn(bucket, properties, written, isCertain: false);
        return answers;
    }

    /// <summary>Learns of all buckets from the other nodes that can be reached; false when none of them knows of all, unless most nodes are as new as this one.</summary>
    public async Task<bool> LearnFromOthersAsync()
    {
        var members = peers.Replicas.Ring.Nodes.ToList();
        var others = members.Where(node => node != peers.Node);
        var answers = (await AskAsync(others, static ring => ring.ListBucketsAsync(), peers.Options.ReplicaTimeout)).Values;
        foreach (var known in answers.SelectMany(static answer => answer.Buckets))
            catalog.Learn(known.Bucket, known.Properties, known.Written, isCertain: false);
        catalog.Reserve(answers.SelectMany(static answer => answer.Reservations ?? []));
        catalog.Access.Join(answers.SelectMany(static answer => answer.AccessKeys ?? []), peers.Time.GetUtcNow());
        return answers.Any(static answer => answer.IsAll) || 1 + answers.Count > members.Count / 2;
    }

    /// <summary>The answers of those nodes that can be reached and that say, this one among them.</summary>
    private Task<Dictionary<string, T>> AskAsync<T>(IEnumerable<string> nodes, Func<IRingGrain, ValueTask<T>> ask, TimeSpan wait) =>
        peers.AskAllAsync(
            nodes.Where(node => node == peers.Node || peers.IsReachable(node)), ask, wait,
            (node, exception) => logger.BucketsNotAsked(node, exception.Reason()));

    /// <summary>
    /// Writes the properties to a quorum, then tells every node that is up. How many home replicas keys have is settled with the first of them: others would be asked for keys that they do not have.
    /// </summary>
    public async Task<BucketResult> WriteAsync(string bucket, BucketProperties properties, DateTimeOffset deadline)
    {
        var present = await ReadAsync(bucket, deadline);
        if (present.Properties is not { } former) return present;
        if (RefuseIfLinearizable(bucket, properties) is { } isFixed) return new BucketResult(isFixed, null);
        if (former.Consistency == Consistency.Linearizable && former == properties) return present;
        if (properties.KeepsConflictUnderKeys && former.Conflict != properties.Conflict && await HasKeysAsync(bucket, deadline))
            return new BucketResult(new RequestError(KvErrorCode.BucketInUse, "The bucket has keys, so it keeps its conflict rule."), null);
        properties = properties with { KeepsConflictUnderKeys = false };
        if ((former.N != properties.N || former.Type != properties.Type)
            && await RefuseWithKeysAsync(bucket, former, properties, deadline) is { } refusal)
            return new BucketResult(refusal, null);
        var error = await StoreAsync(bucket, properties, deadline) ?? RefuseIfLinearizable(bucket, properties);
        return new BucketResult(error, error is null ? properties : null);
    }

    /// <summary>Why a bucket that is linearizable, or may be about to become so, cannot have these properties.</summary>
    public RequestError? RefuseIfLinearizable(string bucket, BucketProperties wanted)
    {
        if (StateOf(bucket) == BucketState.Reserved) return BucketLookup.BeingDecided;
        if (catalog.FindWritten(bucket)?.Properties is not { Consistency: Consistency.Linearizable } own) return null;
        return (own.N, own.Consistency) == (wanted.N, wanted.Consistency)
            ? null
            : new(KvErrorCode.BucketInUse, $"The bucket is linearizable with n={own.N}. Its consistency and n stay, even after a drop.");
    }

    private async Task<RequestError?> StoreAsync(
        string bucket, BucketProperties properties, DateTimeOffset deadline, CausalContext? after = null)
    {
        var outcome = await WriteObjectAsync(bucket, BucketDocument.Write(properties), deadline, after);
        if (outcome.Error is not null) return outcome.Error;
        catalog.Learn(bucket, properties, outcome.Set!.Siblings[0].Written);
        await AnnounceAsync(bucket, deadline);
        return null;
    }

    /// <summary>Writes what a drop leaves of a linearizable bucket's properties, with a timestamp later than the given one.</summary>
    public Task<RequestError?> ResetAsync(string bucket, BucketProperties properties, HybridTimestamp after, DateTimeOffset deadline) =>
        StoreAsync(bucket, properties.AfterDrop(), deadline, CausalContext.Empty with { LatestWrite = after });

    /// <summary>Asks the nodes that can be reached: a cache must be able to start while a node is down.</summary>
    public async Task<bool> HasKeysAsync(string bucket, DateTimeOffset deadline) =>
        (await AskAsync(peers.Replicas.Ring.Nodes, ring => ring.HasKeysAsync(bucket), Waits.Half(peers, deadline)))
        .ContainsValue(true);

    /// <summary>Null when no node has keys of the bucket. All are asked: any may keep some for others.</summary>
    private async Task<RequestError?> RefuseWithKeysAsync(
        string bucket, BucketProperties former, BucketProperties wanted, DateTimeOffset deadline)
    {
        var nodes = peers.Replicas.Ring.Nodes.ToList();
        var answers = await AskAsync(nodes, ring => ring.HasKeysAsync(bucket), deadline - peers.Time.GetUtcNow());
        var what = former.N != wanted.N ? "n" : "type";
        if (answers.ContainsValue(true))
        {
            var present =
                former.N != wanted.N ? $"n={former.N}" : former.Type is { } type ? $"the type '{EnumText.Of(type)}'" : "no type";
            return new RequestError(
                KvErrorCode.BucketInUse,
                $"The bucket has keys, with {present}, which cannot change under them. Give another bucket the {what} that is wanted "
                + "before its first write, and copy the keys.");
        }

        return nodes.Find(node => !answers.ContainsKey(node)) is { } silent
            ? new RequestError(
                KvErrorCode.QuorumNotMet,
                $"{what} cannot be changed now: that is for buckets without keys, and node {silent} does not say whether it has some.")
            : null;
    }

    private Task AnnounceAsync(string bucket, DateTimeOffset deadline) => catalog.FindWritten(bucket) is not { } known
        ? Task.CompletedTask
        : TellAllAsync(bucket, ring => ring.BucketChangedAsync(bucket, known.Properties, known.Written), deadline);

    /// <summary>
    /// Tells every node that is up of an object of the reserved bucket, whether the node is in the ring or not. One that has just started, and
    /// of which gossip has not heard yet, may have asked the others before: it takes what they knew for all. One that is away
    /// is told too, in case it is just back, but is not waited for.
    /// </summary>
    internal Task TellAllAsync(string name, Func<IRingGrain, ValueTask> tell, DateTimeOffset deadline) =>
        Task.WhenAll(peers.Nodes.Names.Select(node =>
        {
            var telling = TellAsync(node, name, tell, deadline);
            return peers.Nodes.IsAway(node) ? Task.CompletedTask : telling;
        }));

    /// <summary>Tells one node, which may be this one.</summary>
    internal async Task TellAsync(string node, string name, Func<IRingGrain, ValueTask> tell, DateTimeOffset deadline)
    {
        try
        {
            await tell(peers.Grains.GetGrain<IRingGrain>(node)).AsTask().WaitAsync(Waits.Replica(peers, deadline), peers.Time);
        }
        catch (Exception exception)
        {
            logger.BucketNotAnnounced(node, name, exception.Reason());
        }
    }

    /// <summary>Reads an object of the reserved bucket from a quorum; null where there is none.</summary>
    internal async Task<(RequestError? Error, VersionedValue? Version)> ReadObjectAsync(string name, DateTimeOffset deadline)
    {
        var (error, set) = await reader.ReadAsync(ObjectAt(name, deadline));
        return (error, error is null && set!.Live(peers.Time.GetUtcNow()) is [var live, ..] ? live : null);
    }

    /// <summary>Writes an object of the reserved bucket to a quorum.</summary>
    internal Task<WriteOutcome> WriteObjectAsync(
        string name, ImmutableArray<byte> document, DateTimeOffset deadline, CausalContext? after = null) =>
        writer.WriteAsync(ObjectAt(name, deadline), new(ValueChecksum.Create(document, "application/json"), after ?? CausalContext.Empty));

    private DataTarget ObjectAt(string name, DateTimeOffset deadline) =>
        new(new ObjectKey(ReservedBucket, name), Reserved, IsSloppy: false, deadline);

    /// <summary>False while nodes are away, or were a moment ago, this one included: the log tells of that, and that a quorum cannot be met is no news then.</summary>
    internal bool IsWhole => peers.Replicas.Ring.Nodes.All(node => peers.IsReachable(node) && !peers.CallsTo(node).MayLag(peers.Time));

    private async Task RefreshAsync(string bucket)
    {
        var isWhole = IsWhole;
        try
        {
            var result = await ReadAsync(bucket, peers.Time.GetUtcNow() + peers.Options.RequestTimeout);
            if (result.Error is { } error && isWhole && IsWhole) logger.BucketNotRefreshed(bucket, error.Detail);
        }
        catch (Exception exception)
        {
            logger.BucketNotRefreshed(bucket, exception.Reason());
        }
    }

    /// <summary>The properties of the bucket in which properties are kept.</summary>
    public BucketProperties Reserved =>
        new(Math.Min(3, peers.Replicas.Ring.MostMembers), QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.LastWriteWins,
            Consistency.Strong);
}
