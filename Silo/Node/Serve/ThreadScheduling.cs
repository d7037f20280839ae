using System.Globalization;
using System.Runtime.InteropServices;

namespace OrleansKv.Silo.Serve;

/// <summary>
/// Tells Linux how to share the cores among a node's threads. By default each packet interrupts the work on the packets before it, and
/// each switch of threads empties the processor's caches. See <c>docs/performance.md</c>.
/// </summary>
internal static class ThreadScheduling
{
    internal const uint UsualPolicy = 0;
    internal const uint BatchPolicy = 3;

    /// <summary>The name of the threads that write and sync the log store's batches.</summary>
    internal const string DiskThreadName = "Store commits";

    /// <summary>How long a thread may run while others wait. Linux before 6.12 ignores time slices.</summary>
    internal static readonly TimeSpan LongSlice = TimeSpan.FromMilliseconds(10);

    /// <summary>The least that Linux allows. A thread that wakes up may interrupt one with a longer slice.</summary>
    internal static readonly TimeSpan ShortSlice = TimeSpan.FromMicroseconds(100);

    private const string Threads = "/proc/self/task";

    /// <summary>How often the node looks for new threads. They do not keep the policy of the thread that starts them.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>The numbers of <c>sched_getattr</c> and <c>sched_setattr</c>. Most C libraries have no functions for them.</summary>
    private static readonly (int Get, int Set)? Calls = !OperatingSystem.IsLinux() ? null : RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => (315, 314),
        Architecture.Arm64 => (275, 274),
        _ => null,
    };

    /// <summary>
    /// Gives the threads <c>SCHED_BATCH</c> and a long time slice, until the node stops. One that wakes up then takes a free core, but
    /// interrupts nobody. Only the threads that write the log still interrupt: they need little time, and many writes wait for them.
    /// This starts a timer, which does the same for threads that begin later.
    /// </summary>
    public static void UseBatches(CancellationToken stopping)
    {
        // Any other policy is the operator's choice.
        if (Calls is not { } calls || Of(Environment.ProcessId) is not { Policy: UsualPolicy }) return;
        var timer = new Timer(_ => Schedule(calls.Set), null, TimeSpan.Zero, Interval);
        stopping.Register(timer.Dispose);
    }

    /// <summary>How a thread of any process is scheduled; null if it has ended, or the system does not say.</summary>
    internal static Attributes? Of(int thread)
    {
        var attributes = default(Attributes);
        return Calls is { } calls && Call(calls.Get, thread, ref attributes, Marshal.SizeOf<Attributes>(), 0) == 0 ? attributes : null;
    }

    /// <summary>The name of the thread that a directory of <c>/proc</c> describes; null if it has ended.</summary>
    internal static string? NameOf(string directory)
    {
        try
        {
            return File.ReadAllText(Path.Combine(directory, "comm")).TrimEnd('\n');
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static void Schedule(int setCall)
    {
        foreach (var directory in ListThreads())
        {
            var thread = int.Parse(Path.GetFileName(directory), CultureInfo.InvariantCulture);
            if (Of(thread) is not { Policy: UsualPolicy or BatchPolicy } now) continue;
            var (policy, slice) = NameOf(directory) == DiskThreadName ? (UsualPolicy, ShortSlice) : (BatchPolicy, LongSlice);
            // The thread keeps its nice value.
            var wanted = now with { Policy = policy, SliceNanoseconds = (ulong)slice.TotalNanoseconds };
            // It fails for a thread that has just ended, and in a sandbox that forbids it. The node then runs as it did.
            if (wanted != now) _ = Call(setCall, thread, ref wanted, 0, 0);
        }
    }

    private static string[] ListThreads()
    {
        try
        {
            return Directory.GetDirectories(Threads);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // There is no /proc, or the process has too many open files just now. Only some speed is lost.
            return [];
        }
    }

    [DllImport("libc", EntryPoint = "syscall")]
    private static extern nint Call(nint number, nint thread, ref Attributes attributes, nint third, nint fourth);

    /// <summary>Linux' <c>sched_attr</c>.</summary>
    internal readonly record struct Attributes(
        uint Size, uint Policy, ulong Flags, int Nice, uint Priority, ulong SliceNanoseconds, ulong Deadline, ulong Period);
}
