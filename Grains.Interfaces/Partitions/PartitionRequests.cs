using System.Runtime.InteropServices;
using OrleansKv.Access;
using OrleansKv.Listing;

namespace OrleansKv.Partitions;

/// <summary>
/// Changes the partitions of linearizable buckets, and waits for their keys. <see cref="IListingGrain"/> reads them. A stateless worker, of
/// any key. Refusals and failures are results, not exceptions.
/// </summary>
[Alias("kv.IPartitionGrain"), DefaultGrainType("partition")]
public interface IPartitionGrain : IGrainWithIntegerKey
{
    /// <summary>Stores values under the partition's next numbers, all or none.</summary>
    [Alias("Append"), AllowClients(AccessNeed.Write)]
    ValueTask<AppendResult> AppendAsync(AppendRequest request, CancellationToken cancellationToken);

    /// <summary>Deletes the partition's first keys, or all of them.</summary>
    [Alias("Trim"), AllowClients(AccessNeed.Delete)]
    ValueTask<TrimResult> TrimAsync(TrimRequest request, CancellationToken cancellationToken);

    /// <summary>Returns when a listing has a key, or after a few seconds at most. Call it again for a longer wait.</summary>
    [Alias("Wait"), AllowClients(AccessNeed.List)]
    ValueTask<WaitResult> WaitAsync(WaitRequest request, CancellationToken cancellationToken);
}

/// <summary>A value to append.</summary>
/// <param name="Value">The bytes.</param>
/// <param name="ContentType">The media type; null for none.</param>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("kv.AppendValue")]
public sealed record AppendValue(ImmutableArray<byte> Value, [property: Id(1)] string? ContentType = null)
{
    [Id(0)]
    private readonly byte[]? _bytes = ImmutableCollectionsMarshal.AsArray(Value);

    /// <summary>The bytes.</summary>
    public ImmutableArray<byte> Value => ImmutableCollectionsMarshal.AsImmutableArray(_bytes);
}

/// <summary>An append to a partition.</summary>
/// <param name="Bucket">A linearizable, partitioned bucket.</param>
/// <param name="Partition">The partition, without the separator.</param>
/// <param name="Values">1 to <see cref="AppendLimits.MaxValues"/> values.</param>
[GenerateSerializer, Immutable, Alias("kv.AppendRequest")]
public sealed record AppendRequest(
    [property: Id(0)] string Bucket, [property: Id(1)] string Partition, [property: Id(2)] ImmutableArray<AppendValue> Values)
{
    /// <summary>The number that the partition must have given last, or 0 if it must have given none. Null for no condition.</summary>
    [Id(3)]
    public long? Expect { get; init; }

    /// <summary>With the same key, a repeated request gets the first answer and appends nothing.</summary>
    [Id(4)]
    public string? IdempotencyKey { get; init; }

    /// <summary>How long the entries live. Zero is for ever, and null as the bucket says.</summary>
    [Id(5)]
    public TimeSpan? Ttl { get; init; }

    /// <summary>How long the request may take; null for the node's default.</summary>
    [Id(6)]
    public TimeSpan? Timeout { get; init; }

    /// <summary>It has not been checked yet, so any part may be missing.</summary>
    internal long Bytes() => Values.IsDefault ? 0 : Values.Sum(static each => each is { Value.IsDefault: false } ? each.Value.Length : 0L);
}

/// <summary>The outcome of an append.</summary>
/// <param name="Error">Why it failed; null if it did not.</param>
/// <param name="Keys">The key of each value.</param>
/// <param name="Last">The last value's number. After a failed condition, the number that the partition gave last.</param>
[GenerateSerializer, Immutable, Alias("kv.AppendResult")]
public sealed record AppendResult(
    [property: Id(0)] RequestError? Error, [property: Id(1)] ImmutableArray<string> Keys, [property: Id(2)] long Last = 0);

/// <summary>A trim of a partition.</summary>
/// <param name="Bucket">A partitioned bucket.</param>
/// <param name="Partition">The partition, without the separator.</param>
/// <param name="To">The first key that stays; null to delete all.</param>
[GenerateSerializer, Immutable, Alias("kv.TrimRequest")]
public sealed record TrimRequest([property: Id(0)] string Bucket, [property: Id(1)] string Partition, [property: Id(2)] string? To = null)
{
    /// <inheritdoc cref="AppendRequest.IdempotencyKey"/>
    [Id(3)]
    public string? IdempotencyKey { get; init; }

    /// <inheritdoc cref="AppendRequest.Timeout"/>
    [Id(4)]
    public TimeSpan? Timeout { get; init; }
}

/// <summary>The outcome of a trim.</summary>
/// <param name="Error">Why it failed; null if it did not.</param>
[GenerateSerializer, Immutable, Alias("kv.TrimResult")]
public sealed record TrimResult([property: Id(0)] RequestError? Error)
{
    /// <summary>With an error: the bucket is not linearizable, so the trim takes a deletion of many keys.</summary>
    [Id(1)]
    public bool NeedsDeletion { get; init; }
}

/// <summary>Waits for a key in a partition.</summary>
/// <param name="Listing">Which keys count.</param>
/// <param name="Wait">The longest wait.</param>
[GenerateSerializer, Immutable, Alias("kv.WaitRequest")]
public sealed record WaitRequest([property: Id(0)] KeyListRequest Listing, [property: Id(1)] TimeSpan Wait)
{
    /// <summary>A longer silence would look like a dead node.</summary>
    private static readonly TimeSpan LongestStep = TimeSpan.FromSeconds(1.5);

    /// <summary>Timers may fire this much early. Such a rest of a wait is not worth another call.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20);

    /// <summary>Waits in short steps, until the listing has a key, a step fails, or the time is up or cut short.</summary>
    internal static async Task<WaitResult> RunAsync(
        KeyListRequest listing, TimeSpan wait, TimeProvider time, Func<WaitRequest, ValueTask<WaitResult>> step, CancellationToken cutShort)
    {
        for (var (began, left) = (time.GetTimestamp(), wait); ;)
        {
            var result = await step(new(listing, left < LongestStep ? left : LongestStep));
            left = wait - time.GetElapsedTime(began);
            if (result is not { Error: null, HasKeys: false } || left < Tick || cutShort.IsCancellationRequested) return result;
        }
    }
}

/// <summary>The outcome of a wait.</summary>
/// <param name="Error">Why it failed; null if it did not.</param>
/// <param name="HasKeys">Whether the listing is worth reading now.</param>
[GenerateSerializer, Immutable, Alias("kv.WaitResult")]
public sealed record WaitResult([property: Id(0)] RequestError? Error, [property: Id(1)] bool HasKeys = false);
