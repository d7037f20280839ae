using System.Buffers;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Http.Metadata;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Memory;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api.Objects;

/// <summary>
/// Reads a request's body into one array of its own size, never more than a limit. A declared length takes no memory. Until the last byte
/// is here, the request holds only what has arrived, in the front door's share for uploads, and no place among the running requests.
/// </summary>
internal sealed class BodyReader(FrontDoorAdmission admission, ClientLimits limits)
{
    /// <summary>Headers up to this size are a part of what any request takes.</summary>
    private const int UsualHeaderBytes = 4096;

    /// <summary>Sets the server's body limit for this request, unless the application has given the route a limit of its own.</summary>
    public static void SetServerLimit(HttpContext context, long maxBytes)
    {
        if (context.GetEndpoint()?.Metadata.GetMetadata<IRequestSizeLimitMetadata>() is null
            && context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = maxBytes;
    }

    /// <summary>The refusal of a body that is over its limit.</summary>
    public static BadInputException TooLarge(string what, int maxBytes) =>
        new($"The {what} is larger than the {maxBytes} bytes that are allowed.", ProblemKind.ValueTooLarge);

    /// <summary>Returns the body. A caller that keeps a large one reserves room for it next.</summary>
    /// <param name="context">The request.</param>
    /// <param name="what">What an error calls the body.</param>
    /// <param name="maxBytes">Its limit.</param>
    /// <param name="budget">The rate limit that its bytes count against, even if it fails.</param>
    /// <exception cref="BadInputException">The body is too large, or was ended to make room.</exception>
    /// <exception cref="BadHttpRequestException">The body is not as long as its declared length, or is malformed.</exception>
    public async ValueTask<byte[]> ReadAsync(HttpContext context, string what, int maxBytes, ClientBudget? budget = null)
    {
        var declared = context.Request.ContentLength;
        if (declared == 0) return [];
        if (declared > maxBytes) throw TooLarge(what, maxBytes);

        var reader = context.Request.BodyReader;
        var arrived = new BodySegments();
        ClientBuffer? upload = null;
        long headers = 0;
        try
        {
            while (true)
            {
                var reading = reader.ReadAsync(context.RequestAborted);
                if (!reading.IsCompleted && upload is null)
                {
                    upload = BeginUpload(context, out headers);
                    upload.Hold(headers, 0);
                }

                var read = await reading;
                var (bytes, length) = (read.Buffer.Length, arrived.Length + read.Buffer.Length);
                try
                {
                    limits.Spend(budget, bytes);
                    if (upload is { IsEnded: true }) throw Ended(upload);
                    // Behind middleware that decompresses, more bytes may follow than were declared.
                    if (length > declared) throw new BadHttpRequestException("The body is longer than its Content-Length.");
                    if (length > maxBytes) throw TooLarge(what, maxBytes);
                    if (read.IsCompleted && length < declared)
                        throw new BadHttpRequestException("The body is shorter than its Content-Length.");
                    if (read.IsCompleted) return arrived.ToArray(read.Buffer);
                    upload ??= BeginUpload(context, out headers);
                    if (!upload.Hold(headers + length, bytes)) throw Ended(upload);
                    arrived.Append(read.Buffer);
                }
                finally
                {
                    reader.AdvanceTo(read.Buffer.End);
                }
            }
        }
        finally
        {
            arrived.Clear();
            upload?.Dispose();
            if (upload is not null) admission.Return();
        }
    }

    private static BadInputException Ended(ClientBuffer upload) => new(
        "Unfinished uploads hold as much memory as they may, and this one was the slowest. Nothing was written: send it again.",
        upload.HasStalled ? ProblemKind.RequestTimeout : ProblemKind.Overloaded);

    private static long HeaderBytesOf(HttpContext context)
    {
        long characters = context.Features.Get<IHttpRequestFeature>()?.RawTarget?.Length ?? 0;
        foreach (var (name, values) in context.Request.Headers)
        {
            foreach (var value in values) characters += name.Length + (value?.Length ?? 0);
        }

        return Math.Max(0, (sizeof(char) * characters) - UsualHeaderBytes);
    }

    private ClientBuffer BeginUpload(HttpContext context, out long headerBytes)
    {
        headerBytes = HeaderBytesOf(context);
        admission.Leave();
        return new(admission.Uploads, context.Request.BodyReader.CancelPendingRead);
    }

    /// <summary>The bytes so far, in pooled arrays that grow with them. One doubling array would take twice the limit.</summary>
    private struct BodySegments
    {
        private const int LeastSegment = 256, MostSegment = 64 * 1024;

        private List<byte[]>? _segments;
        private int _freeInLast;

        public int Length { get; private set; }

        public void Append(ReadOnlySequence<byte> bytes)
        {
            while (!bytes.IsEmpty)
            {
                if (_freeInLast == 0)
                {
                    var size = (int)Math.Clamp(Math.Max(Length, bytes.Length), LeastSegment, MostSegment);
                    (_segments ??= []).Add(ArrayPool<byte>.Shared.Rent(size));
                    _freeInLast = _segments[^1].Length;
                }

                var taken = (int)Math.Min(_freeInLast, bytes.Length);
                bytes.Slice(0, taken).CopyTo(_segments![^1].AsSpan(^_freeInLast));
                (Length, _freeInLast, bytes) = (Length + taken, _freeInLast - taken, bytes.Slice(taken));
            }
        }

        /// <summary>The whole body. Its last bytes, which are all of a small one, are copied only once.</summary>
        public readonly byte[] ToArray(in ReadOnlySequence<byte> last)
        {
            var body = GC.AllocateUninitializedArray<byte>(Length + (int)last.Length);
            for (var (i, at) = (0, 0); at < Length; at += _segments[i++].Length)
                _segments![i].AsSpan(0, Math.Min(_segments[i].Length, Length - at)).CopyTo(body.AsSpan(at));
            last.CopyTo(body.AsSpan(Length));
            return body;
        }

        public void Clear()
        {
            _segments?.ForEach(static segment => ArrayPool<byte>.Shared.Return(segment));
            this = default;
        }
    }
}
