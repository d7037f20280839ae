namespace OrleansKv.Deletions;

/// <summary>Sends calls about deletions.</summary>
internal static class DeletionCalls
{
    public static ValueTask<DeletionsResult> StartDeletionAsync(
        this IClusterGrain cluster, string bucket, DeletionScope scope, string? prefix) => Of(cluster).StartAsync(bucket, scope, prefix);

    public static ValueTask<DeletionsResult> StartTrimAsync(this IClusterGrain cluster, string bucket, string partition, string? to) =>
        Of(cluster).TrimAsync(bucket, partition, to);

    public static ValueTask<DeletionsResult> ListDeletionsAsync(this IClusterGrain cluster, string bucket) => Of(cluster).ListAsync(bucket);

    private static IDeletionGrain Of(IClusterGrain cluster) => cluster as IDeletionGrain ?? cluster.AsReference<IDeletionGrain>();
}
