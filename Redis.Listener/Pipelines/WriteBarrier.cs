using OrleansKv.Redis.Listener.Connections;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>
/// Makes WAIT fail after a write of its connection has failed, and refuses the writes in the rest of that pipeline. Replies are held back
/// meanwhile, so whatever arrives was sent without knowledge of the error. <see cref="PipelineEnd"/> finds when to open again.
/// </summary>
internal sealed class WriteBarrier(Session session, RedisOptions options)
{
    public static readonly Reply NotRun = Reply.Error("BARRIER The command did not run, because an earlier write has failed.");

    /// <summary>For a write that was queued before the failure.</summary>
    public static readonly CommandResult Stopped = new(null, ByteStrings.Of([NotRun.Encode(isResp3: false)]));

    private const int MaxMissedCalls = 1_024;

    private readonly Lock _lock = new();

    /// <summary>Script calls that got NOSCRIPT. Clients repeat those unnoticed, so they count as failed only until then.</summary>
    private readonly List<string> _missedCalls = [];

    /// <summary>The first error of a write since the last WAIT.</summary>
    private string? _failure;
    private volatile bool _isClosed;

    public bool IsClosed => _isClosed;

    /// <summary>The command that is being dispatched, if its failure counts.</summary>
    public byte[][]? Write { get; private set; }

    /// <summary>Call it before each command. Returns why that may not run, or null.</summary>
    public ValueTask<Reply?> CheckAsync(ParsedCommand? parsed, byte[][] command)
    {
        // Also where the command itself is refused: its sender still counts on the order.
        var isWait = parsed is null ? OneOf(command[0], "wait", "waitaof") is not null : parsed.Spec.Name == "wait";
        var isWrite = !isWait && FailedWrites.MayWrite(parsed, command);
        Write = !_isClosed && (isWrite || session.Transaction.IsOpen) ? command : null;
        return isWait ? PassAsync() : new(_isClosed && isWrite ? NotRun : null);
    }

    /// <summary>Takes the reply to a <see cref="Write"/> before it is sent, on any thread.</summary>
    public void Note(byte[][] write, byte[] reply)
    {
        lock (_lock)
        {
            if (_isClosed) return;
            var isMissed = reply.AsSpan().StartsWith("-NOSCRIPT "u8) && _missedCalls.Count < MaxMissedCalls;
            if ((isMissed || _missedCalls.Count > 0) && FailedWrites.ScriptCallOf(write) is { } call)
            {
                if (isMissed)
                {
                    _missedCalls.Add(call);
                    return;
                }

                _missedCalls.Remove(call);
            }

            for (ReadOnlySpan<byte> rest = reply; FailedWrites.NextError(ref rest) is { } error;)
            {
                _failure ??= error;
                if (options.StrictOrder && FailedWrites.IsOfStore(error)) Close();
            }
        }
    }

    public void Open()
    {
        session.Transaction.AbortIfWrites();
        _isClosed = false;
        session.Replies.Resume();
    }

    private async ValueTask<Reply?> PassAsync()
    {
        await session.Keys.WhenIdle();
        lock (_lock)
        {
            if ((_failure ?? (_missedCalls.Count > 0 ? "NOSCRIPT No matching script." : null)) is not { } failure)
                return _isClosed ? NotRun : null;
            // After CLIENT REPLY OFF or SKIP, the client does not learn of it yet.
            _failure = session.Muted > 0 ? failure : null;
            _missedCalls.Clear();
            Close();
            // Not the write's own word: a program might repeat the WAIT alone, which then passes.
            return Reply.Error($"BARRIER An earlier write of this connection has failed: {failure}");
        }
    }

    private void Close()
    {
        if (!_isClosed) session.Replies.Pause();
        _isClosed = true;
    }
}
