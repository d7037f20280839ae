using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace OrleansKv.Node.Serve;

/// <summary>
/// What makes a node faster, but is only right for a process that runs nothing else. See <c>docs/reference/performance.md</c>.
/// </summary>
internal static class NodeTuning
{
    private const string RequestLog = "Microsoft.AspNetCore.Hosting.Diagnostics";

    /// <summary>Sets up the thread pool and the web server.</summary>
    public static void AddTo(WebApplicationBuilder builder)
    {
        // With one core the pool begins with one thread. Requests would stand still whenever that blocks, or computes for long.
        ThreadPool.GetMinThreads(out var workers, out var ports);
        ThreadPool.SetMinThreads(Math.Max(2, workers), ports);
        // The thread that has read a request handles it. That is unsafe for handlers that block, which the front door's do not.
        // With this variable that would be the one thread that serves all sockets.
        if (Environment.GetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS") != "1")
            builder.Services.Configure<SocketTransportOptions>(static sockets => sockets.UnsafePreferInlineScheduling = true);
        // While this log is on at any level, each request gets a span and a log scope, also where nobody collects traces.
        if (builder.Configuration[$"Logging:LogLevel:{RequestLog}"] is null) builder.Logging.AddFilter(RequestLog, LogLevel.None);
    }
}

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
