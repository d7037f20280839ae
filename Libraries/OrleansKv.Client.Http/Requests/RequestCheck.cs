using System.Diagnostics.CodeAnalysis;
using System.Text;
using OrleansKv.Client.Transport;
using OrleansKv.DataTypes;
using OrleansKv.Listing;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Requests;

/// <summary>What is refused before it is sent: what one of the transports could not carry as it is, so that both refuse the same.</summary>
internal static class RequestCheck
{
    private const int MaxBucketLength = 64;
    private const int MaxKeyBytes = 1_024;
    private const int MaxHeaderLength = 32_768;
    private const int MaxContentTypeLength = 1_024;
    private const int MaxIdLength = 64;

    /// <summary>A time to live from which on only whole seconds can be sent.</summary>
    private static readonly TimeSpan LongTtl = TimeSpan.FromDays(11);

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static ObjectKey Key(string bucket, string key)
    {
        Bucket(bucket);
        ArgumentNullException.ThrowIfNull(key);
        // No UTF-16 text is longer in characters than in UTF-8 bytes, and a lone surrogate has no UTF-8 form.
        if (key.Length is < 1 or > MaxKeyBytes || BytesOf(key) is not (>= 1 and <= MaxKeyBytes))
            throw KvErrors.Invalid($"The key must be valid Unicode text of 1 to {MaxKeyBytes} bytes as UTF-8.");
        return new ObjectKey(bucket, key);
    }

    public static void Bucket(string bucket)
    {
        ArgumentNullException.ThrowIfNull(bucket);
        if (!IsBucket(bucket))
            throw KvErrors.Invalid($"The bucket must be 1 to {MaxBucketLength} of A-Z a-z 0-9 . _ -");
    }

    /// <summary>Whether a bucket can have this name.</summary>
    public static bool IsBucket([NotNullWhen(true)] string? name) =>
        name is { Length: >= 1 and <= MaxBucketLength } && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    /// <summary>Checks what keys are to begin with; empty is nothing.</summary>
    public static string? Prefix(string? prefix) => string.IsNullOrEmpty(prefix) || (prefix.Length <= MaxKeyBytes && BytesOf(prefix) is >= 1 and <= MaxKeyBytes)
        ? prefix
        : throw KvErrors.Invalid($"The prefix must be valid Unicode text of at most {MaxKeyBytes} bytes as UTF-8.");

    /// <summary>Checks how many names are to come at once.</summary>
    public static int PageSize(int size) => size is >= 1 and <= ListLimits.MaxPage
        ? size
        : throw KvErrors.Invalid($"The page size must be 1 to {ListLimits.MaxPage}; it is {size}.");

    public static KvListOptions List(string bucket, KvListOptions? options)
    {
        Bucket(bucket);
        options ??= new KvListOptions();
        var after = string.IsNullOrEmpty(options.After) ? null : options.After;
        if (options.Wait < TimeSpan.Zero || options.Wait > KvClientBase.MaxWait)
            throw KvErrors.Invalid($"The wait must be 0 to 60 seconds; it is {options.Wait}.");
        // It may be a key with one more character.
        if (options.From is { } from && BytesOf(from) is not <= MaxKeyBytes + 1)
            throw KvErrors.Invalid($"From must be valid Unicode text of at most {MaxKeyBytes} bytes as UTF-8.");
        if (options.To is { } to) Key(bucket, to);
        return options with { Prefix = Prefix(options.Prefix), PageSize = PageSize(options.PageSize), After = after };
    }

    /// <summary>Checks a context; null is none.</summary>
    public static string? Context(string? context) => context is null || (context.Length is > 0 and <= MaxHeaderLength && IsPrintable(context))
        ? context
        : throw KvErrors.Invalid("The context is not one that a read returned; leave it out to write without one.");

    /// <summary>Checks a media type; null is none, and so is an empty one.</summary>
    public static string? ContentType(string? type) => type is not { Length: > 0 }
        ? null
        : type.Length <= MaxContentTypeLength && IsPrintable(type) && type == type.Trim()
            ? type
            : throw KvErrors.Invalid($"The media type must be at most {MaxContentTypeLength} printable ASCII characters.");

    /// <summary>Checks an idempotency key, or makes one.</summary>
    public static string Id(string? id) => id is null ? Guid.NewGuid().ToString("N")
        : id.Length is > 0 and <= MaxIdLength && IsPrintable(id) && id == id.Trim() ? id
        : throw KvErrors.Invalid($"The operation's id, or idempotency key, must be 1 to {MaxIdLength} printable ASCII characters.");

    /// <summary>Checks the texts of an operation.</summary>
    public static void Operation(KvOperation operation)
    {
        foreach (var text in operation.Added.Concat(operation.Removed).Concat(operation.Fields.Keys))
            if (text is null || BytesOf(text) is null)
                throw KvErrors.Invalid("An element of a set, or the name of a map's field, is no valid Unicode text.");
        if (operation is { Type: DataType.Map, Fields.IsEmpty: true }) throw KvErrors.Invalid("The update of a map names no field.");
        foreach (var inner in operation.Fields.Values)
            if (inner is not null) Operation(inner);
    }

    /// <summary>Checks the field names and the element of a partial read.</summary>
    public static void Part(string[] names)
    {
        if (names.Any(static name => name is null || BytesOf(name) is null) || names.Sum(BytesOf) > MaxKeyBytes)
            throw KvErrors.Invalid($"An element with its field names must be valid Unicode text of at most {MaxKeyBytes} bytes as UTF-8.");
    }

    public static void Value(ReadOnlyMemory<byte> value, int maxBytes)
    {
        if (value.Length > maxBytes)
            throw new KvException(413, KvCodes.ValueTooLarge, $"The value has {value.Length} bytes; {maxBytes} is the limit of this client.") { IsCertainlyUndone = true };
    }

    /// <summary>A time-out in whole milliseconds.</summary>
    public static TimeSpan? Timeout(TimeSpan? timeout) => timeout is not { } time ? null : time > TimeSpan.Zero
        ? RoundUp(time, TimeSpan.TicksPerMillisecond)
        : throw KvErrors.Invalid($"The time-out must be 1 ms at least; it is {time}.");

    /// <summary>A time to live in whole milliseconds, or in whole seconds when it is long; zero stays zero.</summary>
    public static TimeSpan? Ttl(TimeSpan? ttl) => ttl is not { } time ? null : time >= TimeSpan.Zero
        ? RoundUp(time, time < LongTtl ? TimeSpan.TicksPerMillisecond : TimeSpan.TicksPerSecond)
        : throw KvErrors.Invalid($"The time to live must not be negative; it is {time}.");

    private static TimeSpan RoundUp(TimeSpan time, long unit)
    {
        var rest = time.Ticks % unit;
        return rest == 0 || time.Ticks > TimeSpan.MaxValue.Ticks - unit ? time : TimeSpan.FromTicks(time.Ticks - rest + unit);
    }

    private static bool IsPrintable(string text) => !text.AsSpan().ContainsAnyExceptInRange(' ', '~');

    private static int? BytesOf(string key)
    {
        try
        {
            return StrictUtf8.GetByteCount(key);
        }
        catch (EncoderFallbackException)
        {
            return null;
        }
    }
}
