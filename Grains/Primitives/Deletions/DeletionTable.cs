using OrleansKv.Deletions;

namespace OrleansKv.Primitives.Deletions;

/// <summary>
/// The catalog's deletions by bucket, and what they leave of a key. Replicas name a deletion in their replies, so the table may have it
/// before the node's catalog does. Safe for concurrent use; reads take no lock.
/// </summary>
internal sealed class DeletionTable
{
    /// <summary>No deletion is started while so many are remembered.</summary>
    public const int Capacity = 1_000;

    /// <summary>Holds the properties of each bucket, under its name.</summary>
    public const string PropertiesBucket = "$buckets";

    private Contents _contents = new([], 0);

    /// <summary>Raised with the bucket's name when the node learns of a drop.</summary>
    public event Action<string>? Dropped;

    /// <summary>In the order of their cutoffs.</summary>
    public ImmutableArray<Deletion> All => Current.All;

    public ImmutableArray<Deletion> Unfinished => Current.Unfinished;

    /// <summary>All deletions up to this cutoff are finished and forgotten. Late news of them is ignored.</summary>
    public long ForgottenUpTo => Current.ForgottenUpTo;

    private Contents Current => Volatile.Read(ref _contents);

    /// <summary>The earliest timestamp that a cutoff spares.</summary>
    public static HybridTimestamp After(long cutoff) => new((cutoff + 1) << HybridTimestamp.LogicalBits);

    /// <summary>The bucket whose deletions may cover a stored key.</summary>
    public static string OwnerOf(ObjectKey key) => key.Bucket == PropertiesBucket ? key.Key : CellNames.OwnerOf(key.Bucket);

    /// <summary>Whether a deletion of the key's owner covers it.</summary>
    /// <remarks>Only a drop takes the heads of partitions, so that no number is used twice. Pages follow their key later.</remarks>
    public static bool Covers(Deletion deletion, ObjectKey key)
    {
        if (PartitionNames.IsPage(key.Key)) return false;
        if (key.Bucket == PropertiesBucket || PartitionNames.IsHead(key.Key)) return deletion.Scope == DeletionScope.Bucket;
        var name = CellNames.IsBucket(key.Bucket) ? CellNames.ValueOf(key.Key) : key.Key;
        return (name.StartsWith(deletion.Prefix, StringComparison.Ordinal) || key.Key == deletion.Partition)
            && (deletion.To is null || Utf8Order.Of(name, deletion.To) < 0);
    }

    public void Learn(ImmutableArray<Deletion> news, long forgottenUpTo = 0)
    {
        if (!ImmutableInterlocked.Update(ref _contents, known => known.Join(news, forgottenUpTo))) return;
        foreach (var drop in news.Where(static each => each.Scope == DeletionScope.Bucket)) Dropped?.Invoke(drop.Bucket);
    }

    /// <summary>How far <see cref="ForgottenUpTo"/> may rise: past the deletions that finished by a time, and that are not held.</summary>
    public long Forgettable(long finishedBy, Func<Deletion, bool> isHeld)
    {
        var all = All;
        var needed = all.Where(each => !(each.FinishedAt <= finishedBy) || isHeld(each)).Min(static each => (long?)each.KnownSince());
        return all.Select(static each => each.KnownSince()).Where(since => !(since >= needed)).DefaultIfEmpty().Max();
    }

    /// <summary>Up to when the key's versions are deleted; 0 if none are.</summary>
    public long CutoffOf(ObjectKey key) => Find(key)?.Cutoff ?? 0;

    /// <summary>True for properties that were written before their bucket was dropped.</summary>
    public bool IsDropped(string bucket, HybridTimestamp written) =>
        written != default && CutoffOf((PropertiesBucket, bucket)) is > 0 and var cutoff && written.UnixMilliseconds <= cutoff;

    /// <summary>The key's last deletion, if some node may not know it or may still hold deleted versions.</summary>
    public Deletion? FindUnfinished(ObjectKey key) => !Unfinished.IsEmpty && Find(key) is { FinishedAt: null } found ? found : null;

    /// <summary>What is left of a set: the same instance if all is. Linearizable keys change only by consensus.</summary>
    public VersionSet Apply(ObjectKey key, VersionSet set)
    {
        var cutoff = CutoffOf(key);
        if (DeletedCounts.MarkOf(key, set) is var mark && mark > cutoff && mark > ForgottenUpTo) cutoff = mark;
        return cutoff == 0 || set.IsNothing || set.IsRegister() ? set : Without(key, set, cutoff);
    }

    /// <summary>Learns the deletion that a replica names, and returns what is left of its answer.</summary>
    public ReadReply Apply(ObjectKey key, ReadReply reply)
    {
        if (reply.Deletion is { } deletion) Learn([deletion]);
        return reply.Set is { } set && Apply(key, set) is var left && !ReferenceEquals(left, set) ? reply with { Set = left } : reply;
    }

    /// <summary>Dates the versions of a backup just after the key's deletion, which would otherwise drop them on arrival.</summary>
    public VersionSet Revive(ObjectKey key, VersionSet set)
    {
        var cutoff = CutoffOf(key);
        if (cutoff == 0) return set;
        // A later version from another cluster lacks the mark too, and would be trimmed.
        var siblings = set.Siblings.Select(version =>
            version.Written.UnixMilliseconds > cutoff && DeletedCounts.Trim(key, version, cutoff) is null ? version : version with
            {
                Written = CausalContexts.Later(version.Written, After(cutoff)),
                Content = DeletedCounts.Mark(key, version.Content, cutoff),
            });
        return new(set.Context with { LatestWrite = CausalContexts.Later(set.Context.LatestWrite, After(cutoff)) }, [.. siblings]);
    }

    private static VersionSet Without(ObjectKey key, VersionSet set, long cutoff)
    {
        var left = set.Siblings.RemoveAll(version => version.Written.UnixMilliseconds <= cutoff);
        // The context can go too: a version is later than all that it has replaced, so those are deleted as well.
        if (left.IsEmpty) return VersionSet.Empty;
        for (var i = 0; i < left.Length; i++)
            if (DeletedCounts.Trim(key, left[i], cutoff) is { } trimmed) left = left.SetItem(i, left[i] with { Content = trimmed });
        return left == set.Siblings ? set : set with { Siblings = left };
    }

    private Deletion? Find(ObjectKey key)
    {
        var contents = Current;
        if (contents.All.IsEmpty || !contents.ByBucket.TryGetValue(OwnerOf(key), out var latestFirst)) return null;
        foreach (var deletion in latestFirst)
            if (Covers(deletion, key)) return deletion;
        return null;
    }

    private sealed class Contents(ImmutableArray<Deletion> all, long forgottenUpTo)
    {
        private readonly Dictionary<string, Deletion> _byId = all.ToDictionary(static each => each.Id);

        public ImmutableArray<Deletion> All { get; } = all;

        public ImmutableArray<Deletion> Unfinished { get; } = all.RemoveAll(static each => each.FinishedAt is not null);

        public Dictionary<string, Deletion[]> ByBucket { get; } =
            all.Reverse().GroupBy(static each => each.Bucket).ToDictionary(static group => group.Key, static group => group.ToArray());

        public long ForgottenUpTo => forgottenUpTo;

        public Contents Join(ImmutableArray<Deletion> news, long upTo)
        {
            if (upTo <= forgottenUpTo && !news.Any(IsNew)) return this;
            upTo = Math.Max(upTo, forgottenUpTo);
            var joined = All.Concat(news).Where(each => each.KnownSince() > upTo)
                .OrderBy(static each => each.Cutoff).ThenBy(static each => each.FinishedAt is null).DistinctBy(static each => each.Id);
            return new Contents([.. joined], upTo);
        }

        private bool IsNew(Deletion deletion) => deletion.KnownSince() > forgottenUpTo
            && (!_byId.TryGetValue(deletion.Id, out var known) || (known.FinishedAt is null && deletion.FinishedAt is not null));
    }
}
