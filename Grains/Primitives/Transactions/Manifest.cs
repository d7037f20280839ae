using OrleansKv.Transactions;

namespace OrleansKv.Primitives.Transactions;

/// <summary>What another node needs to end a transaction in place of its coordinator.</summary>
/// <param name="Started">Completes the <see cref="TransactionId"/>.</param>
/// <param name="Deadline">Proposers refuse its prepares from then on. In Unix milliseconds.</param>
/// <param name="CatalogVersion">A node with an older catalog may not know the buckets.</param>
/// <param name="Keys">All keys that may have an intent. A staging transaction has committed if each has one.</param>
internal sealed record Manifest(long Started, long Deadline, long CatalogVersion, List<ObjectKey> Keys)
{
    /// <summary>Begins the form that has a term. The other one begins with the start.</summary>
    private const long WithTerm = 0;

    /// <inheritdoc cref="TransactionId.LastTerm"/>
    public long LastTerm { get; init; }

    /// <summary>With a term: the N of each bucket. So a recovery needs no catalog.</summary>
    public Dictionary<string, int> Replicas { get; init; } = [];

    public static Manifest Read(ReadOnlyMemory<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        if (reader.Number() is not WithTerm and var started)
        {
            var plain = new Manifest(started, reader.Number(), reader.Number(), []);
            while (!reader.Rest.IsEmpty) plain.Keys.Add(new(reader.Text()!, reader.Text()!));
            return plain;
        }

        var manifest = new Manifest(reader.Number(), reader.Number(), reader.Number(), []) { LastTerm = reader.Number() };
        for (var bucket = ""; !reader.Rest.IsEmpty; manifest.Keys.Add(new(bucket, reader.Text()!)))
            if (reader.Text() is { } next) manifest.Replicas[bucket = next] = (int)reader.Number();
        return manifest;
    }

    public TransactionId IdOf(int n, int table, long number) => new(n, table, number, Started) { LastTerm = LastTerm };

    public ImmutableArray<byte> Write()
    {
        var writer = LastTerm == 0
            ? new FieldWriter().Add(Started, Deadline, CatalogVersion)
            : new FieldWriter().Add(WithTerm, Started, Deadline, CatalogVersion, LastTerm);
        foreach (var (i, key) in Keys.Index())
        {
            if (LastTerm == 0) writer.AddText(key.Bucket);
            else if (i > 0 && Keys[i - 1].Bucket == key.Bucket) writer.AddText(null);
            else writer.AddText(key.Bucket).Add(Replicas[key.Bucket]);
            writer.AddText(key.Key);
        }

        return [.. writer.Bytes];
    }
}
