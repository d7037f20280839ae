using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http.Features;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Api.Routing;

/// <summary>
/// Where the bucket and the key stand in the request target as it was sent. The server's normalised path cannot be used:
/// it has lost keys such as <c>..</c> and the difference between <c>%2F</c> and <c>/</c>.
/// </summary>
internal readonly struct RawPath(RawRoute route, string rawTarget, Range bucketAt, Range keyAt)
{
    private const string Buckets = "/v1/buckets/";
    private const string Keys = "/keys/";
    private const string Touch = "/touch";
    private const string Partitions = "/partitions/";
    private const string Batch = "/batch";
    private const string Locate = "/v1/cluster/locate/";

    public RawRoute Route => route;

    /// <summary>Reads a request's target.</summary>
    public static RawPath Of(HttpContext context)
    {
        var target = context.Features.Get<EmbeddedTarget>()?.Path ?? context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;

        // The in-memory test server keeps no raw target. Its path has been decoded once, but for %2F: good enough there.
        return Parse(target.Length > 0 ? target : context.Request.Path.ToUriComponent());
    }

    /// <summary>Finds the route of a target and the places of its parts; decodes nothing.</summary>
    public static RawPath Parse(string target)
    {
        var start = target.StartsWith('/') ? 0 : StartOfPath(target);
        var end = target.IndexOf('?', start);
        if (end < 0)
            end = target.Length;
        var path = target.AsSpan(start, end - start);

        if (path.StartsWith(Buckets, StringComparison.Ordinal))
            return ParseBucket(target, start + Buckets.Length, end);
        if (path.SequenceEqual(Buckets.AsSpan()[..^1]))
            return new RawPath(RawRoute.Buckets, target, end..end, end..end);
        if (path.StartsWith(Locate, StringComparison.Ordinal))
            return ParseLocate(target, start + Locate.Length, end);
        return default;
    }

    private static RawPath ParseBucket(string target, int start, int end)
    {
        var length = target.AsSpan(start, end - start).IndexOf('/');
        if (length < 0)
            return end == start ? default : new RawPath(RawRoute.Bucket, target, start..end, end..end);
        var slash = start + length;
        var rest = target.AsSpan(slash, end - slash);
        if (rest.StartsWith(Keys, StringComparison.Ordinal)) return Named(Keys, RawRoute.Object, Touch, RawRoute.Touch);
        if (rest.StartsWith(Partitions, StringComparison.Ordinal))
            return Named(Partitions, RawRoute.Partition, Batch, RawRoute.PartitionBatch);
        if (rest is "/changes") return new RawPath(RawRoute.Changes, target, start..slash, end..end);
        if (rest is "/usage") return new RawPath(RawRoute.Usage, target, start..slash, end..end);
        if (rest is "/deletions") return new RawPath(RawRoute.Deletions, target, start..slash, end..end);
        return rest.SequenceEqual(Keys.AsSpan()[..^1]) ? new RawPath(RawRoute.Keys, target, start..slash, end..end) : default;

        RawPath Named(string folder, RawRoute plain, string action, RawRoute withAction) =>
            slash + folder.Length is var name && target.AsSpan(name, end - name).EndsWith(action, StringComparison.Ordinal)
                ? new RawPath(withAction, target, start..slash, name..(end - action.Length))
                : new RawPath(plain, target, start..slash, name..end);
    }

    private static RawPath ParseLocate(string target, int start, int end)
    {
        var length = target.AsSpan(start, end - start).IndexOf('/');
        return length < 0 ? default : new RawPath(RawRoute.Locate, target, start..(start + length), (start + length + 1)..end);
    }

    /// <summary>The path of a target in absolute form (RFC 9112, section 3.2.2) begins after the authority.</summary>
    private static int StartOfPath(string target)
    {
        var scheme = target.IndexOf("://", StringComparison.Ordinal);
        var path = scheme < 0 ? -1 : target.IndexOf('/', scheme + 3);
        return path < 0 ? target.Length : path;
    }

    /// <summary>Decodes the bucket, which must be well-formed.</summary>
    public string GetBucket() => TryGetBucket(out var bucket, out var problem) ? bucket : throw new BadInputException(problem);

    /// <summary>Decodes the bucket and the key, which must be well-formed.</summary>
    public ObjectKey GetKey() => TryGetKey(out var key, out var problem) ? key : throw new BadInputException(problem);

    /// <summary>Decodes the bucket; on failure <paramref name="problem"/> is a sentence for the client.</summary>
    public bool TryGetBucket([NotNullWhen(true)] out string? bucket, [NotNullWhen(false)] out string? problem)
    {
        if (PercentEncoding.TryDecode(rawTarget.AsSpan()[bucketAt], out bucket, out problem))
            return true;
        problem = $"The bucket {problem}.";
        return false;
    }

    /// <summary>Decodes the bucket and the key; on failure <paramref name="problem"/> is a sentence for the client.</summary>
    public bool TryGetKey(out ObjectKey key, [NotNullWhen(false)] out string? problem)
    {
        key = default;
        if (!TryGetBucket(out var bucket, out problem))
            return false;
        var isPartition = route is RawRoute.Partition or RawRoute.PartitionBatch;
        if (!PercentEncoding.TryDecode(rawTarget.AsSpan()[keyAt], out var text, out problem))
        {
            problem = $"The {(isPartition ? "partition" : "key")} {problem}.";
            return false;
        }
        if (text.Length == 0)
        {
            problem = isPartition ? "The partition is empty." : "The key is empty; it must have 1 to 1,024 bytes.";
            return false;
        }
        key = new ObjectKey(bucket, text);
        return true;
    }
}

/// <summary>
/// Strict percent-decoding of one path segment or query value (RFC 3986, section 2.1) as UTF-8. The server's own decoding
/// is not used because it keeps %2F, drops dot segments and lets malformed sequences through.
/// </summary>
internal static class PercentEncoding
{
    /// <summary>Every visible ASCII character that stands for itself in a segment.</summary>
    private static readonly SearchValues<char> Literal = SearchValues.Create(
        "!\"$&'()*+,-.0123456789:;<=>@ABCDEFGHIJKLMNOPQRSTUVWXYZ[\\]^_`abcdefghijklmnopqrstuvwxyz{|}~");

    /// <summary>Decodes a segment; on failure <paramref name="problem"/> says what is wrong with it.</summary>
    public static bool TryDecode(ReadOnlySpan<char> segment, [NotNullWhen(true)] out string? text, [NotNullWhen(false)] out string? problem)
    {
        text = null;
        problem = null;
        if (!segment.ContainsAnyExcept(Literal))
        {
            text = segment.ToString();
            return true;
        }

        var bytes = new byte[segment.Length];
        var length = 0;
        for (var i = 0; i < segment.Length; i++)
        {
            var character = segment[i];
            if (character == '%')
            {
                if (i + 2 >= segment.Length
                    || Convert.FromHexString(segment.Slice(i + 1, 2), bytes.AsSpan(length), out _, out _) != OperationStatus.Done)
                    return Fail("has a '%' that two hexadecimal digits do not follow", out problem);
                length++;
                i += 2;
            }
            else if (Literal.Contains(character))
            {
                bytes[length++] = (byte)character;
            }
            else
            {
                return Fail(character == '/'
                    ? "has an unencoded '/': write it as %2F"
                    : "has a character that must be percent-encoded", out problem);
            }
        }

        if (!Utf8.IsValid(bytes.AsSpan(0, length)))
            return Fail("is not valid UTF-8 after percent-decoding", out problem);
        text = Encoding.UTF8.GetString(bytes, 0, length);
        return true;
    }

    private static bool Fail(string reason, out string problem)
    {
        problem = reason;
        return false;
    }
}
