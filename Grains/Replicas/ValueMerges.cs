using System.Runtime.InteropServices;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Replicas;

/// <summary>
/// The merges that the application has given the node. One that throws leaves the values as they are, and so does one that makes a value
/// larger than clients may write.
/// </summary>
internal sealed class ValueMerges(ImmutableArray<IValueMerge> merges, int maxValueBytes, ILogger<ValueMerges> logger)
{
    /// <summary>The merge for values of a media type; null when there is none.</summary>
    public IValueMerge? Find(string? mediaType)
    {
        if (mediaType is null) return null;
        var type = TypeOf(mediaType);
        foreach (var merge in merges)
            if (TypeOf(merge.MediaType).Equals(type, StringComparison.OrdinalIgnoreCase)) return merge;
        return null;
    }

    /// <summary>Joins a new content with the siblings that its writer has not seen, as far as there is a merge for them.</summary>
    /// <param name="set">What the replica knows of the key.</param>
    /// <param name="context">What the writer has seen. Takes the siblings that are joined: the new version replaces them.</param>
    /// <param name="content">What is written.</param>
    /// <param name="now">The replica's time.</param>
    public ValueContent Join(VersionSet set, ref CausalContext context, ValueContent content, DateTimeOffset now)
    {
        if (content.IsTombstone || Find(content.ContentType) is not { } merge) return content;
        var joined = content;
        foreach (var sibling in set.Siblings)
        {
            if (context.Contains(sibling.Dot) || !sibling.Content.IsLive(now) || Find(sibling.Content.ContentType) != merge) continue;
            if (TryJoin(merge, joined, sibling.Content) is not { } next) continue;
            joined = next;
            context = context.With(sibling.Dot, sibling.Written);
        }

        return joined;
    }

    /// <summary>What readers see of concurrent values: one for all of a media type that has a merge.</summary>
    public ImmutableArray<VersionedValue> Show(ImmutableArray<VersionedValue> live)
    {
        if (live.Length < 2) return live;
        var shown = new List<VersionedValue>();
        foreach (var version in live)
        {
            var merge = Find(version.Content.ContentType);
            var place = merge is null ? -1 : shown.FindIndex(other => Find(other.Content.ContentType) == merge);
            if (place >= 0 && TryJoin(merge!, shown[place].Content, version.Content) is { } joined)
                shown[place] = (version.Written.CompareTo(shown[place].Written) > 0 ? version : shown[place]) with { Content = joined };
            else shown.Add(version);
        }

        return [.. shown];
    }

    private ValueContent? TryJoin(IValueMerge merge, ValueContent left, ValueContent right)
    {
        try
        {
            var bytes = merge.Merge(left.Value.AsMemory(), right.Value.AsMemory());
            if (bytes.Length > maxValueBytes)
                throw new InvalidOperationException($"the merged value has {bytes.Length} bytes; {maxValueBytes} is the limit");
            // What lives for ever does so together with others.
            var expiry = left.ExpiresAt is { } one && right.ExpiresAt is { } other ? Math.Max(one, other) : (long?)null;
            return ValueChecksum.Create(ImmutableCollectionsMarshal.AsImmutableArray(bytes), left.ContentType, expiry);
        }
        catch (Exception exception)
        {
            ReplicaMetrics.FailedMerges.Add(1);
            logger.MergeFailed(merge.GetType().Name, exception.Reason());
            return null;
        }
    }

    private static ReadOnlySpan<char> TypeOf(string mediaType) =>
        mediaType.IndexOf(';', StringComparison.Ordinal) is >= 0 and var end ? mediaType.AsSpan(0, end).Trim() : mediaType.AsSpan().Trim();
}
