using System.Text;

namespace OrleansKv.Redis;

/// <summary>One MGET, MSET, DEL, UNLINK, EXISTS or TOUCH: runs a command for each key, and makes one reply of theirs.</summary>
internal sealed class KeyByKey(CommandSpec spec, int count, LaterReply reply, Session session, int maxReplyBytes)
{
    private readonly Lock _lock = new();
    private readonly Reply[] _values = new Reply[spec.Name == "mget" ? count : 0];
    private volatile string? _error;
    private string? _reason;
    private bool _mayHaveChanged;
    private int _finished, _succeeded;
    private long _sum, _bytes;

    /// <summary>Returns when the last key is queued. The reply is sent when all have finished.</summary>
    public static async ValueTask StartAsync(Session session, CommandSpec spec, byte[][] command, NodeLimits limits, int maxReplyBytes)
    {
        var step = spec.Name == "mset" ? 2 : 1;
        if (step == 2) CheckPairs(command, limits);
        var count = (command.Length - 1) / step;
        var all = new KeyByKey(spec, count, session.ReplyLater(), session, maxReplyBytes);
        for (var i = 0; i < count; i++)
        {
            await session.Keys.WhenRoom();
            // Each further key could wait for a timeout, and the reply is an error anyway.
            if (all._error is not null)
            {
                all.Finish(count - i);
                return;
            }

            var index = i;
            byte[][] part = [command[0], .. command.AsSpan(1 + (i * step), step)];
            var batch = CommandBatch.Of([part], session.IsResp3);
            var work = new KeyWork(batch, result => all.Add(index, result)) { HasSmallReply = spec.Name != "mget" };
            session.Keys.Add(session.KeyOf(part[1]), work);
        }
    }

    /// <summary>A bad pair must not leave the others written.</summary>
    private static void CheckPairs(byte[][] command, NodeLimits limits)
    {
        if (command.Length % 2 == 0) throw Operands.ArityError("mset");
        for (var i = 2; i < command.Length; i += 2)
        {
            if (command[i].Length > limits.MaxValueBytes)
                throw new CommandException($"ERR value exceeds maximum allowed size of {limits.MaxValueBytes} bytes (MaxValueBytes)");
        }
    }

    private void Add(int index, CommandResult result)
    {
        lock (_lock)
        {
            if (result.Error is { } error)
            {
                _mayHaveChanged |= StoreErrors.IsUnknown(error);
                (_error, _reason) = (StoreErrors.TextOf(error), error.Detail);
            }
            else
            {
                Add(index, result.Replies.Items[0]);
            }
        }

        if (result.Error is null) session.Grew(result.Replies.Items[0].Length);
        Finish(1);
    }

    private void Add(int index, byte[] part)
    {
        if (part[0] == '-')
        {
            _error = _reason = Encoding.UTF8.GetString(part.AsSpan(1..^2));
            return;
        }

        _succeeded++;
        _mayHaveChanged |= spec.IsWrite;
        if (part[0] == ':') _sum += Operands.Integer(part.AsSpan(1..^2));
        if (_values.Length == 0) return;
        session.Replies.Hold(part.Length);
        if ((_bytes += part.Length) <= maxReplyBytes) _values[index] = Reply.Encoded(part["*1\r\n".Length..]);
        else _error = $"ERR the reply would exceed {maxReplyBytes} bytes (Kv:Redis:MaxOutputBytes); ask for fewer keys";
    }

    private void Finish(int keys)
    {
        if (Interlocked.Add(ref _finished, keys) < count) return;
        session.Replies.Hold(-_bytes);
        if (_error is null) reply.Send(spec.Name switch { "mget" => Reply.Array(_values), "mset" => Reply.Ok, _ => Reply.Integer(_sum) });
        else reply.Send(Reply.Error(_mayHaveChanged ? StoreErrors.Unknown($"{_succeeded} of {count} keys are done. {_reason}") : _error));
    }
}
