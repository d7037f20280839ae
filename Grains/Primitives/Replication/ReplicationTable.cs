using OrleansKv.Deletions;
using OrleansKv.Replication;

namespace OrleansKv.Primitives.Replication;

/// <summary>The links, checkpoints and copies that a node knows. Safe for concurrent use; reads take no lock.</summary>
internal sealed class ReplicationTable(ReplicationOptions options)
{
    /// <summary>A working link makes a checkpoint more often than this, also when it is idle.</summary>
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(5);

    private ReplicationState _state = ReplicationState.Empty;

    public static RequestError ReadOnly { get; } = new RequestError(
        KvErrorCode.ReadOnly,
        "The bucket is a read-only copy from another cluster. Write there, or promote the copy with 'kv replicate promote'.").NotDone();

    public ReplicationState State => Volatile.Read(ref _state);

    public bool IsEmpty => State is { Links.IsEmpty: true, Copies.IsEmpty: true };

    public IEnumerable<ClusterLink> Links => State.Links.Where(static link => link.Target is not null);

    /// <summary>The age of the oldest change that the target may lack. It grows when no node works on the link.</summary>
    public static TimeSpan LagOf(Checkpoint at, DateTimeOffset now)
    {
        var end = at.Error is null && now - at.MadeAt < Fresh ? at.MadeAt : now;
        return end > at.UpTo ? end - at.UpTo : TimeSpan.Zero;
    }

    /// <summary>Begins with what the node has stored.</summary>
    public void Load(ReplicationState stored) => Volatile.Write(ref _state, stored);

    /// <summary>Takes newer checkpoints, and copies that a replica names before this node's catalog has them.</summary>
    public void Learn(ReplicationState news) => ImmutableInterlocked.Update(ref _state, Join, news);

    public void SetLinks(ImmutableArray<ClusterLink> links) =>
        ImmutableInterlocked.Update(ref _state, known => known.Links.SequenceEqual(links) ? known : known with { Links = links });

    public BucketCopy? CopyOf(string bucket)
    {
        foreach (var copy in State.Copies)
            if (copy.Bucket == bucket) return copy;
        return null;
    }

    public Checkpoint? CheckpointOf(string linkId, string bucket) => CheckpointsOf(bucket).FirstOrDefault(each => each.LinkId == linkId);

    public IEnumerable<Checkpoint> CheckpointsOf(string bucket) => State.Checkpoints.Where(each => each.Bucket == bucket);

    /// <summary>An expired link sends nothing, so it stays expired.</summary>
    public bool HasExpired(Checkpoint at, DateTimeOffset now) => !at.IsFenced && now - at.UpTo > (at.MaxLag ?? options.MaxLag);

    /// <summary>The limit that the sender writes into a checkpoint. An expired link keeps its own: tombstones may be gone.</summary>
    public TimeSpan MaxLagFor(Checkpoint at, DateTimeOffset now) => at.MaxLag is { } kept && HasExpired(at, now) ? kept : options.MaxLag;

    /// <summary>Writes this node's limit into a checkpoint that it is the sender of, also while the link is paused.</summary>
    public void ShareMaxLag(Checkpoint at, string node, DateTimeOffset now)
    {
        if (MaxLagFor(at, now) is var limit && limit != at.MaxLag)
            Learn(new() { Checkpoints = [at with { Node = node, MaxLag = limit, MadeAt = at.MadeAt.AddTicks(1) }] });
    }

    /// <summary>The link, if it is to go on from this checkpoint.</summary>
    public ClusterLink? FindActive(Checkpoint at, DateTimeOffset now) =>
        IsAlive(at, now) ? Links.FirstOrDefault(link => link.Id == at.LinkId && !link.IsPaused && link.Buckets.Contains(at.Bucket)) : null;

    /// <summary>By bucket, how long ago all its links had delivered everything. A tombstone that came later must stay.</summary>
    public Dictionary<string, TimeSpan> Backlogs(DateTimeOffset now) => State.Checkpoints.Where(each => IsAlive(each, now))
        .GroupBy(static each => each.Bucket)
        .ToDictionary(static group => group.Key, group => group.Max(each => (now - each.CompleteAt.GetValueOrDefault()).Duration()));

    /// <summary>Whether a link has yet to deliver a deletion, or older records may still be on their way back.</summary>
    public bool Holds(Deletion deletion, DateTimeOffset now, TimeSpan inFlight) => CheckpointsOf(deletion.Bucket).Any(each =>
        IsAlive(each, now) && Sends(each, deletion) && !each.Deletions.Any(sent => sent.Id == deletion.Id && now - sent.At >= inFlight));

    /// <summary>A deletion from before the link must not take what the target had then.</summary>
    public static bool Sends(Checkpoint at, Deletion deletion) => deletion.KnownSince() > at.Since.ToUnixTimeMilliseconds();

    /// <summary>Whether it is worth waiting for the link. Trouble of a few seconds may be one node's.</summary>
    public bool IsWorking(Checkpoint at, DateTimeOffset now) => FindActive(at, now) is { } link && (at.Hold == LinkStates.Differs
        ? at.LinkVersion != link.Version
        : (at.Error ?? at.Reason) is null || now - at.UpTo < 2 * Fresh);

    public bool IsAlive(Checkpoint at, DateTimeOffset now) => !at.IsFenced && !HasExpired(at, now);

    private static ReplicationState Join(ReplicationState known, ReplicationState news)
    {
        var links = known.Links;
        var checkpoints = Join(
            known.Checkpoints, news.Checkpoints,
            static each => $"{each.LinkId}/{each.Bucket}", static each => (each.UpTo.UtcTicks, each.MadeAt.UtcTicks));
        var joined = known with
        {
            Checkpoints = checkpoints.RemoveAll(each => !links.Any(link => link.Id == each.LinkId && link.Buckets.Contains(each.Bucket))),
            Copies = Join(known.Copies, news.Copies, static each => each.Bucket, static each => (each.Version, 0)),
        };
        return joined == known ? known : joined;
    }

    /// <summary>Returns the known array itself if nothing is new.</summary>
    private static ImmutableArray<T> Join<T>(
        ImmutableArray<T> known, ImmutableArray<T> news, Func<T, string> nameOf, Func<T, (long, long)> rankOf)
    {
        if (news.IsEmpty) return known;
        ImmutableArray<T> joined = [.. known.Concat(news).GroupBy(nameOf, (_, same) => same.MaxBy(rankOf)!)];
        return joined.SequenceEqual(known) ? known : joined;
    }
}
