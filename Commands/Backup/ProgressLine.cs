namespace OrleansKv.Commands.Backup;

/// <summary>Says how far something is: on a terminal in one line that changes, elsewhere in a line each minute.</summary>
internal sealed class ProgressLine(TextWriter output, bool isTerminal, TimeProvider? time = null)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan PlainInterval = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _time = time ?? TimeProvider.System;
    private readonly Lock _lock = new();
    private long _since = (time ?? TimeProvider.System).GetTimestamp();
    private int _width;

    /// <summary>For the process's standard output, or any other writer.</summary>
    public ProgressLine(TextWriter output)
        : this(output, ReferenceEquals(output, Console.Out) && !Console.IsOutputRedirected)
    {
    }

    /// <summary>Shows how far it is, if it is time to.</summary>
    public void Show(Func<string> text)
    {
        // This is asked for each piece of work: mostly it is too early, and no other thread needs to wait to see that.
        if (!IsDue()) return;
        lock (_lock)
        {
            if (!IsDue()) return;
            _since = _time.GetTimestamp();
            var line = text();
            if (isTerminal) output.Write('\r' + line.PadRight(_width));
            else output.WriteLine(line);
            _width = isTerminal ? line.Length : 0;
        }
    }

    /// <summary>Says something in lines of its own, above the one that changes.</summary>
    public void Say(string text)
    {
        lock (_lock)
        {
            Clear();
            output.WriteLine(text);
        }
    }

    /// <summary>Erases the line that changes.</summary>
    public void Clear()
    {
        lock (_lock)
        {
            if (_width > 0) output.Write('\r' + new string(' ', _width) + '\r');
            _width = 0;
        }
    }

    private bool IsDue() => (isTerminal && _width == 0) || _time.GetElapsedTime(Volatile.Read(ref _since)) >= (isTerminal ? Interval : PlainInterval);
}
