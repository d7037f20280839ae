namespace OrleansKv.Services.Changes;

/// <summary>What a reader gets of a changed key.</summary>
internal enum FeedDetail
{
    Names,
    Values,

    /// <summary>The stored records, with cells and tombstones. A register has one version, whose counter is its revision.</summary>
    Records,
}

/// <summary>What a reader asks for.</summary>
internal sealed record FeedQuery(string Bucket, string Prefix, int Limit, int MaxBytes, FeedDetail Detail)
{
    /// <summary>Set for each step.</summary>
    public WrittenBucket Known { get; init; } = null!;

    /// <summary>Set for each step.</summary>
    public DateTimeOffset Deadline { get; init; }

    /// <summary>Whether a page without more must have all that was acknowledged before. Readers that wait hear of the rest soon.</summary>
    public bool MustCatchUp { get; init; } = true;

    public BucketProperties Properties => Known.Properties;

    public bool HasCells => Properties.Type is not null;

    /// <summary>Whether the reader gets whole CRDTs in place of their cells.</summary>
    public bool JoinsCells => HasCells && Detail != FeedDetail.Records;

    /// <summary>The bucket under which replicas store the keys.</summary>
    public string Stored => HasCells ? CellNames.BucketOf(Bucket) : Bucket;

    /// <summary>A first listing can go on only with the same one.</summary>
    public uint Scope => (uint)KeyHash.Of(Detail == FeedDetail.Records ? nameof(FeedDetail.Records) : "", Prefix);

    /// <summary>The name under which the reader gets a stored key.</summary>
    public string NameOf(string key) => JoinsCells ? CellNames.ValueOf(key).ToString() : key;
}

/// <summary>A key's state. Unless records are wanted, the set has only what reads show.</summary>
internal sealed record FeedItem(string Key, VersionSet Set, RequestError? Error = null)
{
    public bool IsDeleted => Set.Siblings.IsEmpty && Error is null;
}

/// <summary>The outcome of one step of a reader.</summary>
internal sealed record FeedPage(FeedCursor? Next, List<FeedItem> Items, bool More)
{
    /// <summary>With a cursor, it says why some changes could not be read, and another step may do better.</summary>
    public RequestError? Error { get; init; }

    /// <summary>The nodes whose journals were read to their end.</summary>
    public IReadOnlyCollection<string> Ended { get; init; } = [];

    /// <summary>Whether every node was read to its end, so that all commits from before the request are delivered.</summary>
    public bool IsComplete { get; init; }

    /// <summary>The number of the oldest entry that is left.</summary>
    public long? Oldest { get; init; }

    public bool HasCells { get; init; }

    /// <summary>Whether the reader has caught up with other watchers: see <see cref="FeedFrontiers"/>.</summary>
    public bool IsAtFrontier { get; init; }

    public static FeedPage Failed(RequestError error) => new(null, [], false) { Error = error };
}
