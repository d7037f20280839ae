namespace OrleansKv.Coordination.Buckets;

/// <summary>Looks for values that a change to last-write-wins would discard.</summary>
internal interface ISiblingSearch
{
    /// <summary>Null if the bucket has none. Otherwise the refusal: it has some, or the search could not finish.</summary>
    Task<RequestError?> CheckAsync(string bucket, BucketProperties properties, DateTimeOffset deadline);
}
