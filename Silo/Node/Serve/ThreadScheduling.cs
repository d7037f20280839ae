using System.Globalization;
using System.Runtime.InteropServices;

namespace OrleansKv.Silo.Serve;

/// <summary>
/// Gives a node's threads Linux' <c>SCHED_BATCH</c>: a thread that wakes up takes a free core, but interrupts nobody. That raises the
/// throughput, and slows single writes on a busy host.
/// </summary>
internal static class ThreadScheduling
{
    internal const int UsualPolicy = 0;
    internal const int BatchPolicy = 3;

    /// <summary>These threads keep the usual policy: they need little time, and many writes wait for them.</summary>
    internal const string DiskThreadName = "Store commits";

    /// <summary>Sets the policy again and again until the node stops, because new threads do not inherit it.</summary>
    public static void UseBatches(CancellationToken stopping)
    {
        // Any other policy is the operator's choice.
        if (!OperatingSystem.IsLinux() || PolicyOf(Environment.ProcessId) != UsualPolicy) return;
        stopping.Register(new Timer(static _ => Schedule(), null, TimeSpan.Zero, TimeSpan.FromSeconds(2)).Dispose);
    }

    private static void Schedule()
    {
        try
        {
            foreach (var directory in Directory.GetDirectories("/proc/self/task"))
            {
                var thread = int.Parse(Path.GetFileName(directory), CultureInfo.InvariantCulture);
                var policy = File.ReadAllText($"{directory}/comm").TrimEnd() == DiskThreadName ? UsualPolicy : BatchPolicy;
                // A sandbox may forbid it. The node then runs as it did.
                if (PolicyOf(thread) is UsualPolicy or BatchPolicy) _ = SetPolicy(thread, policy, priority: 0);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A thread has just ended, or /proc cannot be read. The next round tries again.
        }
    }

    [DllImport("libc", EntryPoint = "sched_getscheduler")]
    internal static extern int PolicyOf(int thread);

    [DllImport("libc", EntryPoint = "sched_setscheduler")]
    private static extern int SetPolicy(int thread, int policy, in int priority);
}
