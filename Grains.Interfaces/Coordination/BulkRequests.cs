using System.Runtime.InteropServices;
using OrleansKv.Access;

namespace OrleansKv.Coordination;

/// <summary>The coordinator's bulk writes, for front doors.</summary>
[Alias("kv.IBulkGrain"), DefaultGrainType("coordinator")]
internal interface IBulkGrain : IGrainWithIntegerKey
{
    /// <summary>Writes many keys of one bucket, in any order. Each put succeeds or fails by itself.</summary>
    [Alias("PutMany"), AllowClients(AccessNeed.Write)]
    ValueTask<BulkResult> PutManyAsync(BulkRequest request, CancellationToken cancellationToken);
}

/// <summary>Many puts. A minimal request gets no contexts and entity tags. Other members are as in <see cref="PutRequest"/>.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkRequest")]
internal sealed record BulkRequest(
    [property: Id(0)] string Bucket,
    [property: Id(1)] ImmutableArray<BulkPut> Puts,
    [property: Id(2)] QuorumSize? W = null,
    [property: Id(3)] TimeSpan? Timeout = null,
    [property: Id(4)] bool? Sloppy = null,
    [property: Id(5)] bool IsMinimal = false,
    [property: Id(6)] DateTimeOffset? NotAfter = null,
    [property: Id(7)] bool IsRepeat = false,
    [property: Id(8)] string? GeneratedKey = null)
{
    public bool HasCondition => Puts.Any(static put => put.IfAbsent);

    /// <summary>One of the puts as a request of its own.</summary>
    public PutRequest Single(int index, DateTimeOffset deadline)
    {
        var put = Puts[index];
        var (value, condition) = (put.Value, put.IfAbsent ? BulkPut.Absent : null);
        return new(new ObjectKey(Bucket, put.Key), value, put.ContentType, put.Context, condition, W, Timeout, Sloppy, put.Ttl, deadline)
        {
            IdempotencyKey = put.IdempotencyKey,
            IsRepeat = IsRepeat,
            GeneratedKey = GeneratedKey is null ? null : $"{GeneratedKey}/{index}",
        };
    }
}

/// <summary>One put of a bulk write.</summary>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("kv.BulkPut")]
internal sealed record BulkPut(
    [property: Id(0)] string Key,
    ImmutableArray<byte> Value,
    [property: Id(2)] string? ContentType = null,
    [property: Id(3)] string? Context = null,
    [property: Id(4)] bool IfAbsent = false,
    [property: Id(5)] TimeSpan? Ttl = null,
    [property: Id(6)] string? IdempotencyKey = null)
{
    [Id(1)]
    private readonly byte[]? _bytes = ImmutableCollectionsMarshal.AsArray(Value);

    public ImmutableArray<byte> Value => ImmutableCollectionsMarshal.AsImmutableArray(_bytes);

    public static Precondition Absent { get; } = new(MustBeAbsent: true, []);
}

/// <summary>The refusal of the whole request, or else a result for each put, in their order.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkResult")]
internal sealed record BulkResult([property: Id(0)] RequestError? Error, [property: Id(1)] ImmutableArray<PutResult> Results);
