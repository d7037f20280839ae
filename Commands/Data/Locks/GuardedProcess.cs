using System.ComponentModel;
using System.Runtime.InteropServices;

namespace OrleansKv.Commands.Data.Locks;

/// <summary>
/// The command of <c>kv lock</c>. It shares this process's streams and process group, so that terminals and pipes work as without a lock.
/// </summary>
internal sealed class GuardedProcess : IDisposable
{
    private const int Hangup = 1, Interrupt = 2, Quit = 3, User1 = 10, User2 = 12, BrokenPipe = 13;
    private const int NotFound = 127, Signalled = 128;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _interrupted = new();
    private readonly List<PosixSignalRegistration> _signals = [];
    private readonly ProcessTree? _tree = OperatingSystem.IsLinux() ? new ProcessTree() : null;
    private Process? _process;

    public GuardedProcess()
    {
        Forward(PosixSignal.SIGHUP, Hangup);
        Forward(PosixSignal.SIGINT, Interrupt);
        Forward(PosixSignal.SIGQUIT, Quit);
        Forward(PosixSignal.SIGTERM, ProcessTree.Terminate);
        if (!OperatingSystem.IsLinux()) return;
        Forward((PosixSignal)User1, User1);
        Forward((PosixSignal)User2, User2);
    }

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken Interrupted => _interrupted.Token;

    /// <summary>The exit code that a shell shows for the signal.</summary>
    public int InterruptedCode { get; private set; }

    /// <summary>Returns the command's exit code, or null if <paramref name="lost"/> ended it.</summary>
    public async Task<int?> RunAsync(string[] words, (string Name, string Value) variable, TimeSpan grace, CancellationToken lost)
    {
        // env searches only PATH, as a shell does. .NET would prefer a file in the working directory.
        var start = OperatingSystem.IsWindows() ? new ProcessStartInfo(words[0], words[1..]) : new("/usr/bin/env", ["--", .. words]);
        start.Environment[variable.Name] = variable.Value;
        lock (_lock)
        {
            Interrupted.ThrowIfCancellationRequested();
            if (lost.IsCancellationRequested) return null;
            _process = Start(start);
            _tree?.Watch(_process.Id);
        }

        await _process.WaitForExitAsync(lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // A shell that dies of a signal leaves its children running.
        if (lost.IsCancellationRequested || Interrupted.IsCancellationRequested || _process.ExitCode > Signalled)
        {
            if (_tree is null) _process.Kill(entireProcessTree: true);
            else await _tree.EndAsync(grace);
        }
        _tree?.StopWatching();
        return lost.IsCancellationRequested ? null : _process.ExitCode;
    }

    public void Dispose()
    {
        foreach (var signal in _signals) signal.Dispose();
        _tree?.Dispose();
        lock (_lock)
        {
            _signals.Clear();
            _process?.Dispose();
            _interrupted.Dispose();
        }
    }

    private static Process Start(ProcessStartInfo start)
    {
        // .NET ignores SIGPIPE, and the command would inherit that. Its pipelines would then not end with their readers.
        var handler = OperatingSystem.IsWindows() ? 0 : SetHandler(BrokenPipe, 0);
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception exception)
        {
            throw new CommandException(exception.Message, NotFound);
        }
        finally
        {
            if (handler != 0) SetHandler(BrokenPipe, handler);
        }
    }

    private void Forward(PosixSignal signal, int number) => _signals.Add(PosixSignalRegistration.Create(signal, context =>
    {
        lock (_lock)
        {
            if (_signals.Count == 0) return;
            (context.Cancel, InterruptedCode) = (true, Signalled + number);
            _ = _interrupted.CancelAsync();
            // A terminal sends Ctrl-C to the command too, and many programs take a second one as an order to abort.
            var isTyped = OperatingSystem.IsWindows()
                || (number is Interrupt or Quit && Enumerable.Range(0, 3).Any(static stream => ForegroundGroup(stream) == OwnGroup()));
            if (!isTyped && _process is { HasExited: false }) _ = ProcessTree.Send(_process.Id, number);
        }
    }));

    [DllImport("libc", EntryPoint = "signal")]
    private static extern nint SetHandler(int signal, nint handler);

    [DllImport("libc", EntryPoint = "tcgetpgrp")]
    private static extern int ForegroundGroup(int descriptor);

    [DllImport("libc", EntryPoint = "getpgrp")]
    private static extern int OwnGroup();
}
