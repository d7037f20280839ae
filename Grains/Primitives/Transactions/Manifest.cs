using OrleansKv.Transactions;

namespace OrleansKv.Primitives.Transactions;

/// <summary>What another node needs to clean up after a transaction's coordinator.</summary>
/// <param name="Started">Completes the <see cref="TransactionId"/>.</param>
/// <param name="Deadline">Proposers refuse its prepares from then on. In Unix milliseconds.</param>
/// <param name="CatalogVersion">A node with an older catalog may not know the buckets.</param>
/// <param name="Keys">All keys that may have an intent.</param>
internal sealed record Manifest(long Started, long Deadline, long CatalogVersion, List<ObjectKey> Keys)
{
    public static Manifest Read(ReadOnlyMemory<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var manifest = new Manifest(reader.Number(), reader.Number(), reader.Number(), []);
        while (!reader.Rest.IsEmpty) manifest.Keys.Add(new(reader.Text()!, reader.Text()!));
        return manifest;
    }

    public ImmutableArray<byte> Write()
    {
        var writer = new FieldWriter().Add(Started, Deadline, CatalogVersion);
        foreach (var key in Keys) writer.AddText(key.Bucket).AddText(key.Key);
        return [.. writer.Bytes];
    }
}
