using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace OrleansKv.Silo.Serve;

/// <summary>What makes a node faster, but is only right for a process that runs nothing else. See <c>docs/performance.md</c>.</summary>
internal static class NodeTuning
{
    private const string Threads = "/proc/self/task";
    private const string RequestLog = "Microsoft.AspNetCore.Hosting.Diagnostics";
    private const int UsualPolicy = 0;
    private const int BatchPolicy = 3;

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

    /// <summary>
    /// Gives all threads Linux' policy <c>SCHED_BATCH</c>, which later threads inherit: one that wakes up takes a free core, but no longer
    /// interrupts a thread that is running. Otherwise each packet interrupts the work on the packets before it.
    /// </summary>
    public static void UseBatchScheduling()
    {
        // Any other policy is the operator's choice.
        if (!OperatingSystem.IsLinux() || !Directory.Exists(Threads) || GetPolicy(0) != UsualPolicy) return;
        foreach (var thread in Directory.GetDirectories(Threads))
        {
            // It fails for a thread that has just ended, and in a sandbox that forbids it. The node then runs as it did.
            _ = SetPolicy(int.Parse(Path.GetFileName(thread), CultureInfo.InvariantCulture), BatchPolicy, priority: 0);
        }
    }

    [DllImport("libc", EntryPoint = "sched_getscheduler")]
    private static extern int GetPolicy(int thread);

    [DllImport("libc", EntryPoint = "sched_setscheduler")]
    private static extern int SetPolicy(int thread, int policy, in int priority);
}
