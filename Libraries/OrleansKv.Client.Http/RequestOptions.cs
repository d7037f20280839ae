using OrleansKv.Coordination;
using OrleansKv.Listing;
using OrleansKv.Replicas;

namespace OrleansKv.Client;

/// <summary>How to read.</summary>
public sealed record KvGetOptions
{
    /// <summary>Replicas to wait for; null: as many as the bucket says.</summary>
    public QuorumSize? R { get; init; }

    /// <summary>Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong, which refuses true.</summary>
    public bool? Sloppy { get; init; }

    /// <summary>
    /// How long the cluster may take for it, from 1 ms up to the cluster's bound; rounded up to a whole millisecond. Null: the cluster's default. It holds for each try.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Is asked what to make of siblings, when the read finds several; null: they are returned as they are.</summary>
    public KvResolver? Resolver { get; init; }

    /// <summary>
    /// Whether what <see cref="Resolver"/> answers is written with the context of the read, so that it replaces the siblings; true by default. The read fails when that write does.
    /// </summary>
    public bool WriteBack { get; init; } = true;

    /// <summary>Reads only this field of a map: <c>["visits"]</c>, or <c>["address", "city"]</c> in nested maps. Null: all.</summary>
    public IReadOnlyList<string>? Field { get; init; }

    /// <summary>Asks only whether the set has this element.</summary>
    internal string? Element { get; init; }

    /// <summary>Asks only for the size of the set.</summary>
    internal bool IsCount { get; init; }

    /// <summary>Asks for a page with at most so many elements or fields.</summary>
    internal int? Limit { get; init; }

    /// <summary>Asks for the page that follows this element or field.</summary>
    internal string? After { get; init; }

    /// <summary>Other reads are being sent with it.</summary>
    internal bool IsOneOfMany { get; init; }

    internal bool IsPartial => Field is { Count: > 0 } || Element is not null || IsCount || Limit is not null || After is not null;
}

/// <summary>How to write.</summary>
public sealed record KvPutOptions
{
    /// <summary>The value's media type, at most 1,024 printable ASCII characters; null: none, which reads as <c>application/octet-stream</c>.</summary>
    public string? ContentType { get; init; }

    /// <summary>The context of the read whose versions the write replaces, as that returned it; null: the write is concurrent with all.</summary>
    public string? Context { get; init; }

    /// <summary>What must hold of the key for the write to be made; null: nothing.</summary>
    public KvCondition? Condition { get; init; }

    /// <summary>Replicas to wait for; null: as many as the bucket says.</summary>
    public QuorumSize? W { get; init; }

    /// <summary>Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong, which refuses true.</summary>
    public bool? Sloppy { get; init; }

    /// <summary>
    /// How long the cluster may take for it, from 1 ms up to the cluster's bound; rounded up to a whole millisecond. Null: the cluster's default. It holds for each try.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// How long the value lives, from 1 s to 3,650 days unless the cluster is configured otherwise; rounded up to a whole millisecond, from 11 days on to a whole second. Zero: for ever. Null: as the bucket says.
    /// </summary>
    public TimeSpan? Ttl { get; init; }

    /// <summary>
    /// 1 to 64 printable ASCII characters. A repeat with the same key succeeds and changes nothing, within the limits in
    /// docs/develop/retries.md. Another request with it is refused. Null: the client makes one for each call.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>The key has never been sent, so the cluster need not look for an earlier attempt.</summary>
    internal bool IsKeyNew { get; init; }
}

/// <summary>How to delete.</summary>
public sealed record KvDeleteOptions
{
    /// <summary>The context of the read whose versions are to go, as that returned it; null: everything that a quorum of replicas knows.</summary>
    public string? Context { get; init; }

    /// <summary>What must hold of the key for the delete to be made; null: nothing. <see cref="KvCondition.Absent"/> is refused.</summary>
    public KvCondition? Condition { get; init; }

    /// <summary>Replicas to wait for; null: as many as the bucket says.</summary>
    public QuorumSize? W { get; init; }

    /// <summary>Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong, which refuses true.</summary>
    public bool? Sloppy { get; init; }

    /// <summary>
    /// How long the cluster may take for it, from 1 ms up to the cluster's bound; rounded up to a whole millisecond. Null: the cluster's default. It holds for each try.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <inheritdoc cref="KvPutOptions.IdempotencyKey"/>
    public string? IdempotencyKey { get; init; }

    /// <inheritdoc cref="KvPutOptions.IsKeyNew"/>
    internal bool IsKeyNew { get; init; }
}

/// <summary>How to renew a value's time to live.</summary>
public sealed record KvTouchOptions
{
    /// <summary>Replicas to wait for; null: as many as the bucket says.</summary>
    public QuorumSize? W { get; init; }

    /// <summary>
    /// Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong, which refuses true.
    /// </summary>
    public bool? Sloppy { get; init; }

    /// <summary>
    /// How long the cluster may take for it, from 1 ms up to the cluster's bound; rounded up to a whole millisecond. Null: the cluster's
    /// default. It holds for each try.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <inheritdoc cref="KvPutOptions.IdempotencyKey"/>
    public string? IdempotencyKey { get; init; }
}

/// <summary>How to list keys.</summary>
public sealed record KvListOptions
{
    /// <summary>What the keys begin with; null or empty: all keys.</summary>
    public string? Prefix { get; init; }

    /// <summary>How many keys the client asks for at once, 1 to 10,000; 1,000 by default.</summary>
    public int PageSize { get; init; } = ListLimits.DefaultPage;

    /// <summary>
    /// The <see cref="KvPage{T}.Next"/> of a page with the same bucket and prefix; null or empty: from the start. A token never expires,
    /// and works with any client.
    /// </summary>
    public string? After { get; init; }

    /// <summary>
    /// The lowest key of the listing, with its partition. This and the next three need a prefix that includes a partition and its
    /// separator. Such a listing is in the order of the keys' UTF-8 bytes.
    /// </summary>
    public string? From { get; init; }

    /// <summary>The listing has only keys below this one.</summary>
    public string? To { get; init; }

    /// <summary>Whether the highest key comes first.</summary>
    public bool Reverse { get; init; }

    /// <summary>How long an empty listing waits for a key, up to 60 seconds. The bucket must be linearizable.</summary>
    public TimeSpan Wait { get; init; }
}

/// <summary>How to carry out an operation.</summary>
public sealed record KvUpdateOptions
{
    /// <summary>
    /// The operation's name, 1 to 64 printable ASCII characters: sent again under the same name, it counts once. Null: the client makes one
    /// for each call, so that its own retries count once. Give one to go on safely after the call has failed, or the process has ended.
    /// </summary>
    public string? Id { get; init; }

    /// <inheritdoc cref="KvPutOptions.IsKeyNew"/>
    internal bool IsKeyNew { get; init; }

    /// <summary>Whether the result has the value as it is after the operation.</summary>
    public bool ReturnValue { get; init; }

    /// <summary>
    /// How long the value lives, from 1 s. The first operation starts this time, and later ones do not prolong it. What a CRDT already
    /// holds without expiry stays. Zero: the change never expires. Null: as the bucket says.
    /// </summary>
    public TimeSpan? Ttl { get; init; }

    /// <summary>Replicas to wait for; null: as many as the bucket says.</summary>
    public QuorumSize? W { get; init; }

    /// <summary>
    /// Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong, which refuses true.
    /// </summary>
    public bool? Sloppy { get; init; }

    /// <summary>
    /// How long the cluster may take for it, from 1 ms up to the cluster's bound; rounded up to a whole millisecond. Null: the cluster's
    /// default. It holds for each try.
    /// </summary>
    public TimeSpan? Timeout { get; init; }
}

/// <summary>What must hold of a key for a write to be made. Only in a linearizable bucket is there one winner during failures.</summary>
public sealed class KvCondition
{
    private KvCondition(bool mustBeAbsent, ImmutableArray<string> etags) => (MustBeAbsent, ETags) = (mustBeAbsent, etags);

    /// <summary>The key has no value: <c>If-None-Match: *</c>.</summary>
    public static KvCondition Absent { get; } = new(true, []);

    /// <summary>The key has a value, whichever: <c>If-Match: *</c>.</summary>
    public static KvCondition Present { get; } = new(false, ["*"]);

    /// <summary>True when the key must have no value.</summary>
    internal bool MustBeAbsent { get; }

    /// <summary>The entity tags of which one must be the key's, <c>*</c> for any; none when the key must have no value.</summary>
    internal ImmutableArray<string> ETags { get; }

    /// <summary>True when a write that was made makes the condition false: a second try cannot write again.</summary>
    internal bool EndsWithWrite => this != Present;

    /// <summary>The key has a value of this revision, in a linearizable bucket.</summary>
    /// <param name="revision">The revision of a read or a write.</param>
    public static KvCondition HasRevision(long revision) => Matches(revision.ToString(CultureInfo.InvariantCulture));

    /// <summary>The key is as a read with this entity tag found it.</summary>
    internal static KvCondition Unchanged(string? etag) => etag is null ? Absent : Matches(etag);

    /// <inheritdoc cref="Matches(ReadOnlySpan{string})"/>
    /// <remarks>For C# 12, where only an array can be <c>params</c>.</remarks>
    public static KvCondition Matches(params string[] etags) => Matches(new ReadOnlySpan<string>(etags));

    /// <summary>The key's entity tag is one of these: <c>If-Match</c>.</summary>
    /// <param name="etags">Entity tags without quotes, as results have them.</param>
    /// <exception cref="ArgumentException">There is none, or one is empty or no entity tag.</exception>
    public static KvCondition Matches(params ReadOnlySpan<string> etags)
    {
        if (etags.IsEmpty)
            throw new ArgumentException("At least one entity tag is needed.", nameof(etags));
        foreach (var etag in etags)
        {
            if (string.IsNullOrEmpty(etag) || etag == "*" || etag.Contains('"') || etag.AsSpan().ContainsAnyExceptInRange('!', '~'))
                throw new ArgumentException("An entity tag is one or more printable ASCII characters without quotes, as results have it.", nameof(etags));
        }
        return new(false, ImmutableArray.Create(etags));
    }
}

/// <summary>Makes one value of siblings. It should be commutative and lose nothing: two readers may resolve at once, and their answers are siblings then.</summary>
/// <param name="key">The key.</param>
/// <param name="read">What was read: two siblings at least.</param>
/// <param name="cancellationToken">Ends with the read.</param>
/// <returns>The value that stands for all of them; null: leave them as they are.</returns>
public delegate ValueTask<KvResolution?> KvResolver(ObjectKey key, KvGetResult read, CancellationToken cancellationToken);

/// <summary>What a resolver makes of siblings.</summary>
/// <param name="Bytes">The bytes; at most <see cref="KvClientOptions.MaxValueBytes"/>.</param>
/// <param name="ContentType">Their media type, as <see cref="KvPutOptions.ContentType"/>; null: none.</param>
/// <param name="Ttl">How long it lives when it is written back, as <see cref="KvPutOptions.Ttl"/>; null: as long as the longest-lived of its siblings.</param>
public sealed record KvResolution(ReadOnlyMemory<byte> Bytes, string? ContentType = null, TimeSpan? Ttl = null);
