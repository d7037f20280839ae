using System.Runtime.InteropServices;
using OrleansKv.Commands.Processes;

namespace OrleansKv.Commands.Data.Locks;

/// <summary>All descendants of this process, on Linux. It adopts their orphans, so that none escapes by detaching itself.</summary>
internal sealed class ProcessTree : IDisposable
{
    public const int Terminate = 15;
    private const int Kill = 9, SetChildSubreaper = 36, NoHang = 1;

    /// <summary>Reads the command's process id. If its input then ends, this process was killed, and nobody renews the lock.</summary>
    private const string Watchdog = """
        trap '' HUP INT QUIT TERM USR1 USR2 PIPE
        end() {
          kill -STOP "$1" || return
          for child in $(grep -ls "^PPid:[[:space:]]*$1\$" /proc/[0-9]*/status | cut -d/ -f3); do end "$child"; done
          kill -KILL "$1"
        }
        read -r command && { read -r _ || end "$command"; }
        """;

    private readonly Process _watchdog = Process.Start(Programs.Piped("/bin/sh", "-c", Watchdog))!;
    private readonly int _watchdogId;
    private PosixSignalRegistration? _reaper;

    public ProcessTree()
    {
        _watchdogId = _watchdog.Id;
        // Where this is refused, only orphans are missed.
        _ = Control(SetChildSubreaper, 1, 0, 0, 0);
    }

    /// <summary>From now on, the command dies with this process.</summary>
    public void Watch(int command)
    {
        _watchdog.StandardInput.WriteLine(command);
        if (!OperatingSystem.IsLinux()) return;
        // .NET reaps only the children that it started.
        _reaper = PosixSignalRegistration.Create(PosixSignal.SIGCHLD, signal =>
        {
            foreach (var orphan in Children()[Environment.ProcessId].Except([command, _watchdogId])) _ = Reap(orphan, 0, NoHang);
        });
    }

    /// <summary>The command has ended, and another process may get its id.</summary>
    public void StopWatching() => _watchdog.Kill();

    /// <summary>Sends SIGTERM to all, and SIGKILL to those that outlast <paramref name="grace"/>.</summary>
    /// <exception cref="CommandException">One cannot be ended, such as that of another user.</exception>
    public async Task EndAsync(TimeSpan grace)
    {
        var since = Stopwatch.StartNew();
        foreach (var id in Running()) _ = Send(id, Terminate);
        while (Running() is [var first, ..] running)
        {
            if (since.Elapsed >= grace) running.ForEach(static id => _ = Send(id, Kill));
            if (since.Elapsed >= grace + TimeSpan.FromSeconds(5))
                throw new CommandException($"Process {first} could not be ended, and runs without the lock.", ExitCode.LockLost);
            await Task.Delay(20);
        }
    }

    public void Dispose()
    {
        _reaper?.Dispose();
        _watchdog.Dispose();
    }

    [DllImport("libc", EntryPoint = "kill")]
    internal static extern int Send(int process, int signal);

    /// <summary>Parents come first, so that a script does not go on when its child ends.</summary>
    private List<int> Running()
    {
        var children = Children();
        var found = children[Environment.ProcessId].Where(id => id != _watchdogId).ToList();
        for (var i = 0; i < found.Count; i++) found.AddRange(children[found[i]]);
        return found.FindAll(static id => Programs.StateOf(id) is not (null or 'Z'));
    }

    private static ILookup<int, int> Children() => Directory.EnumerateDirectories("/proc")
        .Select(static path => int.TryParse(Path.GetFileName(path), out var id) ? id : 0).Where(static id => id > 0).ToLookup(ParentOf);

    /// <summary>0 if the process is gone or hidden.</summary>
    private static int ParentOf(int id)
    {
        try
        {
            var stat = File.ReadAllText($"/proc/{id}/stat");
            return int.Parse(stat[stat.LastIndexOf(')')..].Split(' ')[2], CultureInfo.InvariantCulture);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }

    [DllImport("libc", EntryPoint = "prctl")]
    private static extern int Control(int option, nint second, nint third, nint fourth, nint fifth);

    [DllImport("libc", EntryPoint = "waitpid")]
    private static extern int Reap(int process, nint status, int options);
}
