using OrleansKv.Redis.Commands.Types;

namespace OrleansKv.Redis.Listener.Protocol;

/// <summary>
/// Reads commands from a connection's bytes, in pieces of any size. It reads no byte again, and takes memory as bytes arrive, not as
/// lengths announce them. A command is an array of strings, so nothing nests.
/// </summary>
internal sealed class RequestParser(int maxRequestBytes)
{
    public const int MaxLineBytes = 64 * 1024;

    /// <summary>What an argument takes in memory beside its bytes.</summary>
    public const int ArgumentOverhead = 32;

    /// <summary>
    /// Stands for a command that Redis would take, and that is too large here. The rest of it is skipped. If the connection closed instead,
    /// clients would repeat the commands before it.
    /// </summary>
    public static readonly byte[][] TooLarge = [[]];

    private const int MaxSkippedArguments = (1 << 30) / ArgumentOverhead;
    private const int MaxUntrustedArguments = 10;
    private const int MaxUntrustedBytes = 16 * 1024;

    private MemoryStream? _partialLine;
    private byte[][]? _arguments;
    private int _count, _index;
    private byte[]? _bulk;
    private int _length, _filled;
    private int _completeBytes;

    /// <summary>What is left of a command that is too large. Each argument has two lines: its length, and the end of its bytes.</summary>
    private long _linesToSkip, _bytesToSkip;

    /// <summary>False until the client has authenticated. It may send only small commands then.</summary>
    public bool IsTrusted { get; set; } = true;

    /// <summary>Whether it has read only a part of a command.</summary>
    public bool IsInCommand => _arguments is not null || _partialLine is not null || _linesToSkip > 0;

    /// <summary>The memory that the unfinished command holds.</summary>
    public long HeldBytes => _completeBytes + (_bulk?.Length ?? 0) + (_partialLine?.Capacity ?? 0);

    /// <summary>A command's size, as the limits count it.</summary>
    public static int SizeOf(byte[][] command)
    {
        var size = 0;
        foreach (var argument in command) size += argument.Length + ArgumentOverhead;
        return size;
    }

    /// <summary>Takes the next command off the input. Returns null when it has used up the input without finishing one.</summary>
    /// <exception cref="ProtocolException">The input is malformed, or over a limit. The parser is then of no more use.</exception>
    public byte[][]? Read(ref ReadOnlyMemory<byte> input)
    {
        var rest = input.Span;
        byte[][]? command = null;
        while (command is null && !rest.IsEmpty)
        {
            if (_bulk is not null) command = FillBulk(ref rest);
            else if (_bytesToSkip > 0) SkipBytes(ref rest);
            else if (!TryReadLine(ref rest, out var line)) break;
            else if (_linesToSkip > 0) SkipLine(line);
            else if (_arguments is not null) command = BeginBulk(line);
            else if (line is [(byte)'*', ..]) command = BeginArray(line);
            else command = InlineCommand.Split(line);
        }

        input = input[^rest.Length..];
        if (command is not null && (Operands.Is(command[0], "post") || Operands.Is(command[0], "host:"))) throw ProtocolException.Http();
        return command;
    }

    /// <summary>Lets go of the unfinished command, for a connection that reads no more.</summary>
    public void Clear() => (_partialLine, _arguments, _bulk, _completeBytes) = (null, null, null, 0);

    private bool TryReadLine(scoped ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> line)
    {
        var end = rest.IndexOf((byte)'\n');
        line = end < 0 ? rest : rest[..end];
        rest = end < 0 ? [] : rest[(end + 1)..];
        if ((_partialLine?.Length ?? 0) + line.Length > MaxLineBytes)
        {
            if (_arguments is not null) throw new ProtocolException("too big bulk count string");
            var first = _partialLine?.GetBuffer()[0] ?? line[0];
            throw new ProtocolException(first == '*' ? "too big mbulk count string" : "too big inline request");
        }

        if (end >= 0 && _partialLine is null) return true;
        (_partialLine ??= new()).Write(line);
        if (end < 0) return false;
        line = _partialLine.GetBuffer().AsSpan(0, (int)_partialLine.Length);
        _partialLine = null;
        return true;
    }

    private byte[][]? BeginArray(ReadOnlySpan<byte> line)
    {
        if (LengthIn(line) is not (<= MaxSkippedArguments and var count)) throw new ProtocolException("invalid multibulk length");
        if (!IsTrusted && count > MaxUntrustedArguments) throw new ProtocolException("unauthenticated multibulk length");
        if (count > maxRequestBytes / ArgumentOverhead) return Skip(2 * count, bytes: 0);
        if (count > 0) (_arguments, _count, _index) = (new byte[Math.Min(count, 16)][], (int)count, 0);
        return null;
    }

    private byte[][]? BeginBulk(ReadOnlySpan<byte> line)
    {
        var length = BulkLengthIn(line);
        if (!IsTrusted && length > MaxUntrustedBytes) throw new ProtocolException("unauthenticated bulk length");
        if (length > maxRequestBytes - _completeBytes - ArgumentOverhead) return Skip((2L * (_count - _index)) - 1, length);
        (_bulk, _length, _filled) = ([], (int)length, 0);
        return null;
    }

    private long BulkLengthIn(ReadOnlySpan<byte> line)
    {
        if (line is not [(byte)'$', ..]) throw new ProtocolException($"expected '$', got '{(line.IsEmpty ? ' ' : (char)line[0])}'");
        return LengthIn(line) is >= 0 and var length && length <= Math.Max(maxRequestBytes, StringCommands.LongestInRedis)
            ? length
            : throw new ProtocolException("invalid bulk length");
    }

    private byte[][] Skip(long lines, long bytes)
    {
        Clear();
        (_linesToSkip, _bytesToSkip) = (lines, bytes);
        return TooLarge;
    }

    private void SkipBytes(ref ReadOnlySpan<byte> rest)
    {
        var taken = (int)Math.Min(rest.Length, _bytesToSkip);
        _bytesToSkip -= taken;
        rest = rest[taken..];
    }

    private void SkipLine(ReadOnlySpan<byte> line)
    {
        if (_linesToSkip-- % 2 == 0) _bytesToSkip = BulkLengthIn(line);
        else if (line is not [(byte)'\r']) throw new ProtocolException("invalid CRLF in request");
    }

    private byte[][]? FillBulk(ref ReadOnlySpan<byte> rest)
    {
        if (Math.Min(rest.Length, _length - _filled) is > 0 and var taken)
        {
            if (_filled + taken > _bulk!.Length) Array.Resize(ref _bulk, (int)Math.Min(_length, 2L * (_filled + taken)));
            rest[..taken].CopyTo(_bulk.AsSpan(_filled));
            _filled += taken;
            rest = rest[taken..];
        }

        // Redis skips these two bytes unseen. But with a wrong length, a value would be stored cut short and its rest run as commands.
        for (; _filled < _length + 2; _filled++, rest = rest[1..])
        {
            if (rest.IsEmpty) return null;
            if (rest[0] != "\r\n"u8[_filled - _length]) throw new ProtocolException("invalid CRLF in request");
        }

        if (_index == _arguments!.Length) Array.Resize(ref _arguments, Math.Min(_count, 2 * _index));
        _arguments[_index++] = _bulk!;
        _bulk = null;
        _completeBytes += _length + ArgumentOverhead;
        if (_index < _count) return null;
        var command = _arguments;
        (_arguments, _completeBytes) = (null, 0);
        return command;
    }

    private static long? LengthIn(ReadOnlySpan<byte> line) =>
        line is [_, .. var digits, (byte)'\r'] && Operands.TryInteger(digits, out var length) ? length : null;
}

/// <summary>Input that closes its connection.</summary>
internal sealed class ProtocolException(string message) : Exception(message)
{
    /// <summary>A web page can make a browser send HTTP to any port, with commands as its body. It gets no reply.</summary>
    public bool IsHttp { get; private init; }

    public static ProtocolException Http() => new("this is HTTP") { IsHttp = true };
}
