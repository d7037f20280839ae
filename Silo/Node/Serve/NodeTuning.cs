using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace OrleansKv.Silo.Serve;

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
