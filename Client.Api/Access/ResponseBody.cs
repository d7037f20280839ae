using System.IO.Pipelines;
using OrleansKv.Admission.Memory;

namespace OrleansKv.Client.Api.Access;

/// <summary>Sends the bodies of answers. One that has to wait for its client counts as a <see cref="Download"/> meanwhile.</summary>
internal static class ResponseBody
{
    /// <summary>The server copies what it is given. In pieces, it holds no second copy of a large answer, and progress shows.</summary>
    public const int PieceBytes = 64 * 1024;

    /// <summary>Sends these bytes, and whatever was written to the body before.</summary>
    /// <remarks><paramref name="heldBeside"/>: other bytes that stay in memory until the client has taken these.</remarks>
    public static async ValueTask WriteAsync(HttpContext context, ReadOnlyMemory<byte> bytes, int heldBeside = 0)
    {
        var (writer, size) = (context.Response.BodyWriter, bytes.Length + heldBeside);
        Download? download = null, own = null;
        try
        {
            do
            {
                var piece = bytes[..Math.Min(bytes.Length, PieceBytes)];
                bytes = bytes[piece.Length..];
                var flush = writer.WriteAsync(piece, CancellationToken.None);
                if (!flush.IsCompleted) download ??= context.Features.Get<Download>() ?? (own = Download.Begin(context, size));
                if ((await (download?.WaitAsync(flush, piece.Length) ?? flush)).IsCompleted) return;
            }
            while (!bytes.IsEmpty);
        }
        finally
        {
            own?.Dispose();
        }
    }
}

/// <summary>An answer's part of the front door's share for downloads. If that ends it, its connection or HTTP/2 stream is reset.</summary>
internal sealed class Download : IDisposable
{
    private readonly HttpContext _context;
    private readonly FrontDoorAdmission _admission;
    private readonly ClientBuffer _buffer;
    private readonly long _bytes;

    private Download(HttpContext context, FrontDoorAdmission admission, long bytes) =>
        (_context, _admission, _buffer, _bytes) = (context, admission, new(admission.Downloads, context.Abort), bytes);

    /// <summary>For an answer that can still be refused. Null if the share is full of answers that are being read.</summary>
    public static Download? TryBegin(HttpContext context, FrontDoorAdmission admission, long bytes)
    {
        var download = new Download(context, admission, bytes);
        if (!download._buffer.TryHold(bytes)) return null;
        context.Features.Set(download);
        return download;
    }

    /// <summary>For an answer that has begun.</summary>
    public static Download Begin(HttpContext context, long bytes)
    {
        var download = new Download(context, context.RequestServices.GetRequiredService<FrontDoorAdmission>(), bytes);
        download._buffer.Hold(bytes, 0);
        return download;
    }

    /// <summary>Waits until the client has taken a piece. The request leaves its place to others meanwhile.</summary>
    public async ValueTask<FlushResult> WaitAsync(ValueTask<FlushResult> flush, int bytes)
    {
        _admission.Leave();
        try
        {
            var result = await flush;
            if (_buffer.Hold(_bytes, bytes)) return result;
            // The share's own abort may come too late. Nothing must follow an answer that lacks a part.
            _context.Abort();
            return new(isCanceled: false, isCompleted: true);
        }
        finally
        {
            _admission.Return();
        }
    }

    public void Dispose()
    {
        _buffer.Dispose();
        _context.Features.Set<Download>(null);
    }
}
