using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Silo.Serve.Sockets;

/// <summary>
/// A connection whose socket Orleans' message loops read and write themselves. Orleans' own connection hands all bytes to another thread,
/// and receives 4 KiB at a time. Here one system call mostly sends or receives a whole message.
/// </summary>
internal sealed class DirectConnection : ConnectionContext, IDuplexPipe
{
    /// <summary>Room for most batches. A connection keeps one such buffer while it waits for a message.</summary>
    private const int BufferBytes = 64 * 1024;

    private readonly NetworkStream _stream;
    private readonly CancellationTokenSource _closed = new();

    /// <summary>Takes over a connected socket.</summary>
    public DirectConnection(Socket socket)
    {
        (LocalEndPoint, RemoteEndPoint) = (socket.LocalEndPoint, socket.RemoteEndPoint);
        _stream = new NetworkStream(socket, ownsSocket: true);
        Input = new Reader(PipeReader.Create(_stream, new StreamPipeReaderOptions(bufferSize: BufferBytes)));
        Output = new Writer(PipeWriter.Create(_stream, new StreamPipeWriterOptions(minimumBufferSize: BufferBytes)), Abort);
        (Transport, ConnectionClosed) = (this, _closed.Token);
    }

    public PipeReader Input { get; }

    public PipeWriter Output { get; }

    public override IDuplexPipe Transport { get; set; }

    public override string ConnectionId { get; set; } = Guid.NewGuid().ToString("N");

    public override IFeatureCollection Features { get; } = new FeatureCollection();

    public override IDictionary<object, object?> Items { get; set; } = new ConnectionItems();

    /// <summary>Closes the socket, so that reads and writes fail. It may be called any number of times, on any thread.</summary>
    public override void Abort(ConnectionAbortedException abortReason)
    {
        _stream.Dispose();
        _ = _closed.CancelAsync();
    }

    public override ValueTask DisposeAsync()
    {
        Abort();
        return base.DisposeAsync();
    }

    private sealed class Reader(PipeReader input) : PipeReader
    {
        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            input.ReadAsync(cancellationToken);

        public override bool TryRead(out ReadResult result) => input.TryRead(out result);

        public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => input.CancelPendingRead();

        /// <summary>Leaves the buffer to the garbage collector. If a read is pending, the socket may still receive into it.</summary>
        public override void Complete(Exception? exception = null)
        {
        }
    }

    private sealed class Writer(PipeWriter output, Action close) : PipeWriter
    {
        public override Memory<byte> GetMemory(int sizeHint = 0) => output.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => output.GetSpan(sizeHint);

        public override void Advance(int bytes) => output.Advance(bytes);

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            output.FlushAsync(cancellationToken);

        /// <summary>Nobody knows how much of a cancelled send has gone out, so nothing may follow it.</summary>
        public override void CancelPendingFlush() => close();

        /// <summary>
        /// Closes the connection in both directions, and drops what was not flushed. To send that would block the thread while the other
        /// end does not read.
        /// </summary>
        public override void Complete(Exception? exception = null) => close();
    }
}
