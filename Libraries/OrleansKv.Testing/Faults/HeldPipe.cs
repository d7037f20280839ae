using System.IO.Pipelines;

namespace OrleansKv.Testing.Faults;

/// <summary>Both ends of a connection, whose bytes are held as long as the way between its nodes says. Nothing is copied.</summary>
internal sealed class HeldPipe(IDuplexPipe pipe, NetworkLink link, CancellationToken connectionClosed) : IDuplexPipe
{
    public PipeReader Input { get; } = new HeldReader(pipe.Input, link, connectionClosed);

    public PipeWriter Output { get; } = new HeldWriter(pipe.Output, link, connectionClosed);

    private sealed class HeldReader(PipeReader reader, NetworkLink link, CancellationToken connectionClosed) : PipeReader
    {
        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            var result = await reader.ReadAsync(cancellationToken);
            await link.PassAsync(connectionClosed);
            return result;
        }

        /// <summary>Whoever gets nothing here waits for it with <see cref="ReadAsync"/>.</summary>
        public override bool TryRead(out ReadResult result)
        {
            result = default;
            return false;
        }

        public override void AdvanceTo(SequencePosition consumed) => reader.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => reader.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => reader.CancelPendingRead();

        public override void Complete(Exception? exception = null) => reader.Complete(exception);
    }

    private sealed class HeldWriter(PipeWriter writer, NetworkLink link, CancellationToken connectionClosed) : PipeWriter
    {
        public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            await link.PassAsync(connectionClosed);
            return await writer.FlushAsync(cancellationToken);
        }

        public override void Advance(int bytes) => writer.Advance(bytes);

        public override Memory<byte> GetMemory(int sizeHint = 0) => writer.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => writer.GetSpan(sizeHint);

        public override void CancelPendingFlush() => writer.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => writer.Complete(exception);
    }
}
