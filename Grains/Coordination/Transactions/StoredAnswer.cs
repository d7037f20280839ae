using System.Runtime.InteropServices;
using System.Security.Cryptography;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>The register with the first answer to an idempotency key, and its encoding.</summary>
internal sealed class StoredAnswer
{
    private const int Format = 1;
    private const int NameBytes = 16;

    private readonly byte[] _fingerprint;

    /// <summary>The buckets are part of the name, so clients with rights on different buckets cannot take each other's ids.</summary>
    /// <remarks><paramref name="buckets"/>: each with its first N. A repeat must find the answer also after a raise of N.</remarks>
    public StoredAnswer(TransactionRequest request, Dictionary<string, int> buckets)
    {
        var name = $"{string.Join(',', buckets.Keys.Order(StringComparer.Ordinal))} {request.IdempotencyKey}";
        var hash = SHA256.HashData(MemoryMarshal.AsBytes(name.AsSpan()));
        N = Math.Max(RegisterRecords.InternalN, buckets.Values.Max());
        Key = new(RegisterRecords.TransactionsOf(N), $"answer/{Convert.ToHexStringLower(hash, 0, NameBytes)}");
        _fingerprint = FingerprintOf(request);
    }

    public ObjectKey Key { get; }

    public int N { get; }

    /// <summary>Stores a final result, unless the register has one.</summary>
    public RegisterOperation PutOf(TransactionResult result, TimeSpan ttl)
    {
        var writer = new FieldWriter().Add(Format).AddBytes(_fingerprint).AddOptional(result.FailedOperation);
        if (result.Error is { } error) writer.Add((long)error.Code).AddText(error.Detail).AddText(result.FailedCondition);
        foreach (var (revision, value, number) in result.Results)
        {
            writer.AddOptional(revision).AddOptional(number).AddOptional(value?.Written.Value);
            if (value is not null) writer.AddContent(value.Content);
        }

        var content = ValueChecksum.Create(writer.Bytes.ToImmutableArray(), null);
        return new(RegisterAction.Put) { Content = content, Condition = BulkPut.Absent, Ttl = (long)ttl.TotalMilliseconds };
    }

    /// <summary>Null if it is the answer to another request.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    public TransactionResult? Read(ValueContent content)
    {
        var reader = new FieldReader(content.Value.AsMemory());
        if (!ValueChecksum.Verify(content) || reader.Number() != Format)
            throw new InvalidDataException("The stored answer of a transaction cannot be read.");
        if (!reader.Bytes().Span.SequenceEqual(_fingerprint)) return null;
        if (reader.Optional() is { } failed)
        {
            var error = new RequestError((KvErrorCode)reader.Number(), reader.Text()!).NotDone();
            return new(error, []) { FailedOperation = (int)failed, FailedCondition = reader.Text() };
        }

        var results = ImmutableArray.CreateBuilder<OperationResult>();
        while (!reader.Rest.IsEmpty)
        {
            var (revision, number) = (reader.Optional(), reader.Optional());
            var value = reader.Optional() is { } written
                ? RegisterRecords.VersionOf(new(AnswerKind.Done, revision!.Value, Content: reader.Content(), Written: new(written)))
                : null;
            results.Add(new(revision, value, number));
        }

        return new(Error: null, results.DrainToImmutable());
    }

    /// <summary>Without times to live, as for one key: a client may compute them anew for each copy.</summary>
    private static byte[] FingerprintOf(TransactionRequest request)
    {
        var writer = new FieldWriter();
        foreach (var operation in request.Operations)
        {
            var tags = operation.Condition is { } condition ? condition.ETags.AsSpan() : [];
            writer.Add((long)operation.Action, operation.Amount, operation.Condition is { MustBeAbsent: true } ? 1 : 0, tags.Length)
                .AddText(operation.Key.Bucket).AddText(operation.Key.Key).AddOptional(operation.AtLeast).AddOptional(operation.AtMost);
            foreach (var tag in tags) writer.AddText(tag);
            if (operation.Action == TransactionAction.Put)
                writer.AddText(operation.ContentType).AddBytes(SHA256.HashData(operation.Value.AsSpan()));
        }

        return SHA256.HashData(writer.Bytes);
    }
}
