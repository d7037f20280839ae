using OrleansKv.Client;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Silo.Data.Files;
using OrleansKv.Versioning;

namespace OrleansKv.Silo.Data.Import;

/// <summary>Gives a bucket the properties that a file has.</summary>
internal static class BucketImporter
{
    /// <summary>Sets them. With <paramref name="keepsExisting"/>, a bucket that has keys keeps its own.</summary>
    /// <exception cref="KvException">They are not valid, would hide values, or were refused.</exception>
    public static async Task<ImportOutcome> ImportAsync(
        IKvClient client, Entry entry, bool keepsExisting, CancellationToken cancellationToken)
    {
        var stored = await Patience.TryAsync(() => client.GetBucketAsync(entry.Bucket, cancellationToken), cancellationToken);
        if (!BucketReader.TryRead(entry.Values[0].Bytes, stored, out var wanted, out var problem))
            throw new KvException(KvCodes.InvalidArgument, problem);
        if (wanted == stored) return ImportOutcome.Unchanged;
        var mayHide = stored.Conflict != wanted.Conflict && wanted.Conflict != ConflictPolicy.Siblings;
        if ((keepsExisting || mayHide) && await Patience.TryAsync(HasKeysAsync, cancellationToken))
        {
            return keepsExisting ? ImportOutcome.Kept : throw new KvException(
                KvCodes.InvalidArgument,
                $"The bucket {entry.Bucket} has keys, and the file's conflict={EnumText.Of(wanted.Conflict)} could hide values. "
                + $"Import into a new bucket, or change this one with '{TypedCommand.Name} bucket' first.");
        }

        await Patience.TryAsync(() => client.PutBucketAsync(entry.Bucket, wanted, cancellationToken), cancellationToken);
        return ImportOutcome.Configured;

        async Task<bool> HasKeysAsync() =>
            await client.ListKeysAsync(entry.Bucket, new KvListOptions { PageSize = 1 }, cancellationToken).AnyAsync(cancellationToken);
    }
}
