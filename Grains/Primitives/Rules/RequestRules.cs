using System.Text;
using OrleansKv.Listing;

namespace OrleansKv.Primitives.Rules;

/// <summary>What a client's request must satisfy before any replica is asked. The limits bind clients, never repairs.</summary>
internal static class RequestRules
{
    public const int MaxBucketLength = 64;
    public const int MaxKeyBytes = 1024;
    public const string NoPartitions = "The bucket has no partitions. Give an empty bucket the property partitionBy, such as \"/\".";

    private const int MaxIdLength = 64;

    /// <summary>Throws where text or bytes are not valid, instead of replacing a part of them.</summary>
    public static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static RequestError TtlNotKept { get; } =
        Invalid("ttl=keep is for puts to linearizable buckets, and for puts with an entity tag in If-Match.").NotDone();

    public static RequestError? Check(ObjectKey key) => CheckBucket(key.Bucket) ?? CheckKey(key.Key);

    public static RequestError? CheckBucket(string? bucket)
    {
        if (string.IsNullOrEmpty(bucket)) return Invalid("The bucket is empty.");
        if (bucket.Length > MaxBucketLength) return Invalid($"The bucket has {bucket.Length} characters; {MaxBucketLength} is the limit.");
        foreach (var c in bucket)
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('.' or '_' or '-'))
                return Invalid("The bucket may have only the characters A-Z a-z 0-9 . _ -");
        return null;
    }

    public static RequestError? CheckContent(PutRequest request, CoordinationOptions options) =>
        CheckContent(request.Value, request.ContentType, options)
        ?? (request.Ttl is { } ttl && ttl != KeptTtl.Value ? CheckTtl(ttl, options) : null);

    public static RequestError? CheckContent(ImmutableArray<byte> value, string? type, CoordinationOptions options)
    {
        if (value.IsDefault) return Invalid("There is no value.");
        if (value.Length > options.MaxValueBytes)
            return new(KvErrorCode.ValueTooLarge, $"The value has {value.Length} bytes; {options.MaxValueBytes} is the limit.");
        if (type is null) return null;
        if (type.Length > options.MaxContentTypeLength)
            return Invalid($"The media type has {type.Length} characters; {options.MaxContentTypeLength} is the limit.");
        foreach (var c in type)
            if (char.IsControl(c)) return Invalid("The media type has a control character.");
        return null;
    }

    /// <summary>Checks how long a value is to live; zero is for ever.</summary>
    public static RequestError? CheckTtl(TimeSpan ttl, CoordinationOptions options) =>
        ttl == KeptTtl.Value ? TtlNotKept
        : ttl != TimeSpan.Zero && BucketRules.CheckTtl(ttl, options.MaxTtl) is { } reason ? Invalid(reason) : null;

    public static RequestError? CheckTimeout(TimeSpan? timeout, CoordinationOptions options) =>
        timeout is { } asked && (asked < TimeSpan.FromMilliseconds(1) || asked > options.MaxRequestTimeout)
            ? Invalid($"The time-out must be 1 ms to {options.MaxRequestTimeout.TotalMilliseconds:0} ms; it is {asked.TotalMilliseconds:0} ms.")
            : null;

    public static RequestError? CheckLimit(int limit) =>
        limit is >= 1 and <= ListLimits.MaxPage ? null : Invalid($"limit must be 1 to {ListLimits.MaxPage}; it is {limit}.");

    public static RequestError? CheckId(string? id) => id is null or { Length: > 0 and <= MaxIdLength }
        ? null
        : Invalid($"The operation's id has {id.Length} characters; it must have 1 to {MaxIdLength}.");

    internal static RequestError KeyReused { get; } =
        Invalid("The idempotency key was used for a different request to this key.").NotDone();

    public static RequestError Invalid(string detail) => new(KvErrorCode.InvalidArgument, detail);

    /// <summary>Checks the name of a partition, and the key at which a trim of it ends.</summary>
    public static RequestError? CheckPartition(string? partition, string separator, string? to = null)
    {
        if (string.IsNullOrEmpty(partition)) return Invalid("The partition is empty.");
        if ((CheckKey(partition, "partition") ?? (to is null ? null : CheckLength(to, "key in 'to'"))) is { } badName) return badName;
        if (Encoding.UTF8.GetByteCount(partition) > PartitionNames.MaxPartitionBytes)
            return Invalid($"The partition has more than {PartitionNames.MaxPartitionBytes} bytes as UTF-8, which is the limit.");
        if (PartitionNames.PartitionOf(partition + separator, separator).Length != partition.Length)
            return Invalid($"A partition ends at the first '{separator}'. Name it without that.");
        return to?.StartsWith(partition + separator, StringComparison.Ordinal) == false
            ? Invalid($"'to' must be a whole key of the partition: its name, '{separator}', and the rest.")
            : null;
    }

    private static RequestError? CheckKey(string? key, string name = "key") =>
        string.IsNullOrEmpty(key) ? Invalid("The key is empty.")
        : PartitionNames.IsHidden(key) ? Invalid($"The {name} begins with U+0000 U+FFFF 'head' U+0000, which the store keeps for itself.")
        : CheckLength(key, name);

    /// <summary>Checks a key, or what keys begin with.</summary>
    public static RequestError? CheckLength(string key, string name)
    {
        // No UTF-16 text is longer in characters than in UTF-8 bytes, and a lone surrogate has no UTF-8 form.
        if (key.Length > MaxKeyBytes) return Invalid($"The {name} has more than {MaxKeyBytes} bytes as UTF-8, which is the limit.");
        try
        {
            var bytes = StrictUtf8.GetByteCount(key);
            return bytes > MaxKeyBytes ? Invalid($"The {name} has {bytes} bytes as UTF-8; {MaxKeyBytes} is the limit.") : null;
        }
        catch (EncoderFallbackException)
        {
            return Invalid($"The {name} is not valid Unicode text.");
        }
    }
}
