using OrleansKv.Client;
using OrleansKv.Client.Hosting;
using OrleansKv.Partitions;

namespace OrleansKv.Providers.Tables;

/// <summary>The entries of one partition, by their numbers.</summary>
internal sealed class EntryLog(TableBucket bucket, string partition)
{
    /// <summary>What an entry may have, with the store's default limit of a value.</summary>
    public const int MaxBytes = 1 << 20;

    private readonly string _prefix = partition + KeyParts.Separator;

    public TableBucket Bucket => bucket;

    public string Partition => partition;

    /// <summary>Tries the rights to read, append, list and trim. It changes nothing.</summary>
    public static FeatureCheck CreateCheck(string name, TableBucket bucket) => new(name, bucket.Client, async token =>
    {
        await bucket.ProbeAsync(deletes: true, token);
        await new EntryLog(bucket, "#health").ReadAsync(from: 1, before: 2, TimeSpan.Zero, token);
    });

    /// <remarks>A time to live of zero overrides the bucket's.</remarks>
    public Task AppendAsync(ReadOnlyMemory<byte> entry, long? expect = null) =>
        bucket.Client.AppendAsync(bucket.Name, partition, entry, new() { Expect = expect, Ttl = TimeSpan.Zero });

    /// <summary>One page, which is empty only if there is no entry. An entry that all replicas have lost has no bytes.</summary>
    /// <exception cref="InvalidDataException">The page has a key that is no entry.</exception>
    public async Task<Page> ReadAsync(long from, long? before, TimeSpan wait, CancellationToken token)
    {
        var end = KeyOf(before ?? PartitionNames.MaxNumber + 1);
        var page = await bucket.Client.ListValuesPageAsync(
            bucket.Name, new() { Prefix = _prefix, From = KeyOf(from), To = end, Wait = wait }, token);
        return new([.. page.Items.Select(EntryOf)], IsLast: page.Next is null);

        (long, ReadOnlyMemory<byte>) EntryOf(KvEntry listed) => PartitionNames.NumberOf(listed.Key, _prefix) is > 0 and var number
            ? (number, listed.Error is null ? listed.Value.Bytes : default)
            : throw new InvalidDataException("Somebody has written a key among the entries of the partition. Delete it.");
    }

    public Task TrimAsync(long before, CancellationToken token) => bucket.Client.TrimAsync(bucket.Name, partition, KeyOf(before), token);

    private string KeyOf(long number) => PartitionNames.EntryOf(_prefix, number);

    internal sealed record Page(List<(long Number, ReadOnlyMemory<byte> Bytes)> Entries, bool IsLast);
}
