using OrleansKv.Coordination;
using OrleansKv.Membership;

namespace OrleansKv.Deletions;

/// <summary>
/// Sends calls about deletions. They start from <see cref="IClusterGrain"/>, because an Orleans client that connected before an upgrade may
/// not know which grain has the newer interface.
/// </summary>
internal static class DeletionCalls
{
    private static readonly RequestError EarlierRelease = new RequestError(
        KvErrorCode.QuorumNotMet, "The coordinator runs an earlier release, which cannot delete many keys. Upgrade it first.").NotDone();

    public static ValueTask<DeletionsResult> StartDeletionAsync(
        this IClusterGrain cluster, string bucket, DeletionScope scope, string? prefix) =>
        CallAsync(cluster, grain => grain.StartAsync(bucket, scope, prefix));

    public static ValueTask<DeletionsResult> ListDeletionsAsync(this IClusterGrain cluster, string bucket) =>
        CallAsync(cluster, grain => grain.ListAsync(bucket));

    private static async ValueTask<DeletionsResult> CallAsync(IClusterGrain cluster, Func<IDeletionGrain, ValueTask<DeletionsResult>> call)
    {
        try
        {
            return await call(cluster as IDeletionGrain ?? cluster.AsReference<IDeletionGrain>());
        }
        catch (TypeLoadException exception) when (exception.Message.Contains(nameof(IDeletionGrain), StringComparison.Ordinal))
        {
            return new(EarlierRelease, []);
        }
    }
}
