using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Admission.Memory;

namespace OrleansKv.Client.Api.Hosting.Connections;

/// <summary>
/// The input of an HTTP connection. It charges what arrives while no request runs, because the web server keeps a request's line and
/// headers until they are complete, before any key is checked. Ordinary heads are too small to be charged, and take no lock.
/// </summary>
internal sealed class RequestHeads : DelegatingPipeReader
{
    private const int FreeBytes = 4 * 1024;

    /// <summary>What arrives beyond this is the body of a refused request, which the server discards.</summary>
    private const int MostBytes = KvKestrelLimits.MaxRequestLineBytes + KvKestrelLimits.MaxRequestHeadersBytes;

    private readonly Lock _lock = new();
    private readonly ClientBuffer _charge;
    private ReadOnlySequence<byte> _buffer;

    /// <summary>Bytes since the last request ended, those of them that are charged, and those that the server has not taken.</summary>
    private long _received, _charged, _untaken;
    private int _running;

    private RequestHeads(ConnectionContext connection, BufferShare share)
        : base(connection.Transport.Input) =>
        _charge = new(share, () => connection.Abort(new ConnectionAbortedException("Its request's headers were the slowest to arrive.")));

    public static void Watch(ConnectionContext connection, BufferShare share)
    {
        var heads = new RequestHeads(connection, share);
        connection.Transport = new DuplexPipe(heads, connection.Transport.Output);
        connection.Features.Set(heads);
        // A closed connection counts as running for good, so nothing is charged to it again.
        connection.ConnectionClosed.UnsafeRegister(static heads => ((RequestHeads)heads!).Begin(), heads);
    }

    /// <summary>Runs a request whose head is complete.</summary>
    public static Task RunAsync(HttpContext context, RequestDelegate run) =>
        context.Features.Get<RequestHeads>() is { } heads ? heads.AroundAsync(context, run) : run(context);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (Volatile.Read(ref _received) > FreeBytes && Volatile.Read(ref _running) == 0) Charge();
        return Note(await base.ReadAsync(cancellationToken));
    }

    public override bool TryRead(out ReadResult result)
    {
        if (!base.TryRead(out result)) return false;
        Note(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        (_untaken, _buffer) = (_buffer.Slice(consumed).Length, default);
        base.AdvanceTo(consumed, examined);
    }

    private ReadResult Note(ReadResult result)
    {
        _buffer = result.Buffer;
        Interlocked.Add(ref _received, _buffer.Length - _untaken);
        return result;
    }

    private void Charge()
    {
        lock (_lock)
        {
            // Published before the look at the requests, which Begin does in the opposite order.
            var (received, before) = (Volatile.Read(ref _received), Interlocked.Exchange(ref _charged, FreeBytes));
            if (Volatile.Read(ref _running) > 0) return;
            // Headers that the server has parsed are strings, with two bytes a character.
            _charge.Hold(2 * Math.Min(received, MostBytes), Math.Max(0, received - before));
            Volatile.Write(ref _charged, Math.Max(received, FreeBytes));
        }
    }

    private async Task AroundAsync(HttpContext context, RequestDelegate run)
    {
        Begin();
        try
        {
            await run(context);
        }
        finally
        {
            Volatile.Write(ref _received, _untaken);
            Interlocked.Decrement(ref _running);
        }
    }

    private void Begin()
    {
        Interlocked.Increment(ref _running);
        if (Volatile.Read(ref _charged) == 0) return;
        lock (_lock)
        {
            _charge.HoldRest(0, 0);
            Volatile.Write(ref _charged, 0);
        }
    }
}
