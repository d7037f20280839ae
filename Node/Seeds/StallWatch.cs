using System.IO.Pipelines;
using Orleans.Networking.Shared;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Node.Seeds;

/// <summary>
/// Closes a connection to another silo on which messages go out and nothing comes back. Orleans would keep it, because it never declares
/// the silo dead. Its queue would grow, and after a split TCP would wait up to two minutes before it sends again.
/// </summary>
internal sealed class StallWatch : IDuplexPipe
{
    /// <summary>What is sent soon after something came in may be a response, which gets no answer.</summary>
    public const int QuietTicks = 3;

    /// <summary>Anything sent later must be answered within so many ticks.</summary>
    public const int AnswerTicks = 5;

    private static readonly TimeSpan TickPeriod = TimeSpan.FromSeconds(1);

    private volatile bool _hasReceived;
    private volatile bool _hasSent;
    private volatile bool _isBlocked;
    private int _quiet;
    private int _unanswered;

    internal StallWatch(IDuplexPipe transport) => (Input, Output) = (new Reader(transport.Input, this), new Writer(transport.Output, this));

    public PipeReader Input { get; }

    public PipeWriter Output { get; }

    public static void AddTo(ISiloBuilder silo)
    {
        silo.Configure<SiloConnectionOptions>(static options =>
        {
            options.ConfigureSiloInboundConnection(Add);
            options.ConfigureSiloOutboundConnection(Add);
        });
        // In a split, an idle end does not hear that the other one has closed. It would lose its first message after the healing.
        silo.Configure<SocketConnectionOptions>(
            static tcp => (tcp.KeepAliveTimeSeconds, tcp.KeepAliveIntervalSeconds, tcp.KeepAliveRetryCount) = (QuietTicks, 1, AnswerTicks));
    }

    /// <summary>True when the connection has stalled. It counts ticks and not time, so a pause of this process blames nobody.</summary>
    internal bool Tick()
    {
        var isSending = Interlocked.Exchange(ref _hasSent, false) || _isBlocked;
        if (Interlocked.Exchange(ref _hasReceived, false)) (_quiet, _unanswered) = (0, 0);
        else if (_quiet < QuietTicks) _quiet++;
        else if (isSending || _unanswered > 0) _unanswered++;
        return _unanswered > AnswerTicks;
    }

    private static void Add(IConnectionBuilder builder) => builder.Use(next => async connection =>
    {
        var watch = new StallWatch(connection.Transport);
        connection.Transport = watch;
        using var timer = new PeriodicTimer(TickPeriod, builder.ApplicationServices.GetRequiredService<TimeProvider>());
        _ = watch.RunAsync(timer, connection);
        await next(connection);
    });

    private async Task RunAsync(PeriodicTimer timer, ConnectionContext connection)
    {
        while (await timer.WaitForNextTickAsync())
        {
            if (!Tick()) continue;
            MembershipMetrics.StalledConnections.Add(1);
            connection.Abort(new ConnectionAbortedException("The other silo does not answer."));
            return;
        }
    }

    private sealed class Reader(PipeReader input, StallWatch watch) : DelegatingPipeReader(input)
    {
        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            watch._hasReceived = true;
            base.AdvanceTo(consumed, examined);
        }
    }

    private sealed class Writer(PipeWriter output, StallWatch watch) : PipeWriter
    {
        public override Memory<byte> GetMemory(int sizeHint = 0) => output.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => output.GetSpan(sizeHint);

        public override void Advance(int bytes) => output.Advance(bytes);

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            watch._hasSent = true;
            var flush = output.FlushAsync(cancellationToken);
            return flush.IsCompleted ? flush : WaitAsync(flush);
        }

        public override void CancelPendingFlush() => output.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => output.Complete(exception);

        public override ValueTask CompleteAsync(Exception? exception = null) => output.CompleteAsync(exception);

        private async ValueTask<FlushResult> WaitAsync(ValueTask<FlushResult> flush)
        {
            watch._isBlocked = true;
            var result = await flush;
            watch._isBlocked = false;
            return result;
        }
    }
}
