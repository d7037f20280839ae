using OrleansKv.Access;

namespace OrleansKv.Coordination;

/// <summary>Changes a bucket's properties atomically. The same grain as <see cref="ICoordinatorGrain"/>.</summary>
[Alias("kv.IBucketGrain"), DefaultGrainType("coordinator")]
internal interface IBucketGrain : IGrainWithIntegerKey
{
    [Alias("Change"), AllowClients(AccessNeed.AdministerBucket)]
    ValueTask<ChangedBucket> ChangeAsync(string bucket, BucketChangeRequest request, CancellationToken cancellationToken);
}

/// <summary>A <see cref="BucketChange"/> as it is sent.</summary>
[GenerateSerializer, Immutable, Alias("kv.BucketChangeRequest")]
internal sealed record BucketChangeRequest(
    [property: Id(0)] BucketProperties Values,
    [property: Id(1)] int Given,
    [property: Id(2)] int Cleared,
    [property: Id(3)] bool Replaces,
    [property: Id(4)] ImmutableArray<string> IfMatch)
{
    public static BucketChangeRequest Of(BucketChange change) =>
        new(change.Values, (int)change.Given, (int)change.Cleared, change.Replaces, [.. change.IfMatch ?? []]);

    public BucketChange ToChange() => new(Values, (BucketFields)Given, (BucketFields)Cleared)
    {
        Replaces = Replaces,
        IfMatch = IfMatch.IsDefaultOrEmpty ? null : [.. IfMatch],
    };
}

/// <summary>The result of a change, and the properties that it replaced.</summary>
[GenerateSerializer, Immutable, Alias("kv.ChangedBucket")]
internal sealed record ChangedBucket([property: Id(0)] BucketResult Result, [property: Id(1)] BucketProperties? Former = null);

/// <summary>A bucket and its number of replicas.</summary>
[GenerateSerializer, Immutable, Alias("kv.BucketCopies")]
internal sealed record BucketCopies([property: Id(0)] string Bucket, [property: Id(1)] int N);

/// <summary>Reaches <see cref="IBucketGrain"/> through a coordinator.</summary>
internal static class BucketCalls
{
    public static async ValueTask<ChangedBucket> ChangeBucketAsync(
        this ICoordinatorGrain coordinator, string bucket, BucketChange change, CancellationToken cancellationToken)
    {
        var changed = await (coordinator as IBucketGrain ?? coordinator.AsReference<IBucketGrain>())
            .ChangeAsync(bucket, BucketChangeRequest.Of(change), cancellationToken);
        return change.Given.HasFlag(BucketFields.PartitionBy) ? changed with { Result = Check(changed.Result, change.Values) } : changed;
    }

    /// <summary>A node of an earlier release does not see the property, and so cannot refuse it.</summary>
    public static BucketResult Check(BucketResult result, BucketProperties wanted) =>
        wanted.PartitionBy is null || result.Properties is not { PartitionBy: null } ? result : result with
        {
            Error = new(
                KvErrorCode.InvalidArgument,
                "partitionBy needs an upgrade of all nodes. A node of an earlier release has set only the other properties."),
            Properties = null,
        };
}
