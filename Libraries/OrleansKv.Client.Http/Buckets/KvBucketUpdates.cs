using OrleansKv.Coordination;

namespace OrleansKv.Client;

/// <summary>Changes some of a bucket's properties.</summary>
public static class KvBucketUpdates
{
    private const int MaxConflicts = 100;

    /// <summary>Changes a bucket's properties by compare-and-set, so that it never undoes a concurrent change.</summary>
    /// <remarks>With your own <see cref="IKvClient"/>, it is a read and a put, and not atomic.</remarks>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="change">
    /// Makes the wanted properties of the present ones, as in <c>found => found with { Changes = true }</c>. It may run several times, and
    /// after a lost answer also on its own result. If it changes nothing, nothing is written.
    /// </param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The properties now in force.</returns>
    /// <exception cref="KvException">The change was refused or failed.</exception>
    public static async Task<BucketProperties> UpdateBucketAsync(
        this IKvClient client, string bucket, Func<BucketProperties, BucketProperties> change,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(change);
        if (client is not KvClientBase own)
        {
            var found = await client.GetBucketAsync(bucket, cancellationToken);
            if (PatchOf(found) is not { } patch) return found;
            return await client.PutBucketAsync(bucket, patch.ApplyTo(found, found), cancellationToken);
        }

        for (var conflicts = 0; ; conflicts++)
        {
            try
            {
                return await own.PatchBucketAsync(bucket, PatchOf, cancellationToken);
            }
            catch (KvException conflict) when (conflict.Code == KvCodes.PreconditionFailed && conflicts < MaxConflicts)
            {
                await client.BackOffAsync(conflicts, cancellationToken);
            }
        }

        BucketChange? PatchOf(BucketProperties present)
        {
            var wanted = change(present) ?? throw new ArgumentException("The function returned null.", nameof(change));
            var fields = BucketChange.Difference(present, wanted);
            return fields == BucketFields.None ? null : new(wanted, fields) { IfMatch = [BucketChange.TagOf(present)] };
        }
    }
}
