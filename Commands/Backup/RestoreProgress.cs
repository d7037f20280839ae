using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Backup;

/// <summary>Shows how far a restore is, and what it waits for when it stands still. Safe for concurrent use.</summary>
internal sealed class RestoreProgress : IAsyncDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1), First = TimeSpan.FromSeconds(3), Again = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly ProgressLine _line;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private Func<string>? _activity;
    private string? _failure;
    private string? _shown;
    private long _since;
    private TimeSpan _due;

    public RestoreProgress(TextWriter error, bool isTerminal, TimeProvider time)
    {
        (_line, _time) = (new ProgressLine(error, isTerminal, time), time);
        _timer = time.CreateTimer(_ => Look(), null, Tick, Tick);
    }

    /// <summary>Begins an activity, such as "Reading the backup"; null for none.</summary>
    public void Begin(Func<string>? activity)
    {
        lock (_lock)
        {
            if (_shown is not null) _line.Say(_shown);
            (_activity, _failure, _shown, _since, _due) = (activity, null, null, _time.GetTimestamp(), First);
        }
    }

    public void Advance(string text)
    {
        lock (_lock)
        {
            (_failure, _shown, _since, _due) = (null, text, _time.GetTimestamp(), First);
            _line.Show(() => text);
        }
    }

    /// <summary>Notes why a request is sent again.</summary>
    public void Fail(string reason)
    {
        lock (_lock) _failure = reason;
    }

    public void Say(string text) => _line.Say(TerminalText.Lines(text));

    public ValueTask DisposeAsync()
    {
        Begin(null);
        return _timer.DisposeAsync();
    }

    private void Look()
    {
        lock (_lock)
        {
            var waited = _time.GetElapsedTime(_since);
            if (_activity is null || waited < _due) return;
            _due = waited + Again;
            Say($"{_activity()}, for {waited.TotalSeconds:0} s now. {_failure}".TrimEnd());
        }
    }
}
