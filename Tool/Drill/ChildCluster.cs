using OrleansKv.Commands.Data;
using OrleansKv.Commands.Processes;
using OrleansKv.Node.Stores;

namespace OrleansKv.Tool.Drill;

/// <summary>
/// A cluster of <c>kv up</c> in a process of its own: load that shares the nodes' process would take their threads. It stops when this process ends, however that comes about.
/// </summary>
internal sealed class ChildCluster : IAsyncDisposable
{
    private static readonly TimeSpan StartTime = TimeSpan.FromMinutes(4);
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(15);

    private readonly Process _process;
    private readonly TaskCompletionSource<Uri> _url = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _log;
    private string _lastLine = "it said nothing.";

    private ChildCluster(Process process, string logPath)
    {
        _process = process;
        _log = WriteLogAsync(logPath);
    }

    /// <summary>Where the front door is.</summary>
    public Uri Url => _url.Task.Result;

    /// <summary>Completes when the process has ended.</summary>
    public Task Ended => _process.WaitForExitAsync();

    /// <summary>Starts it and waits until it serves.</summary>
    /// <remarks><paramref name="hasFaults"/>: whether they can be paused, cut off and wiped: each is a process of its own then.</remarks>
    /// <exception cref="CommandException">It did not start.</exception>
    public static async Task<ChildCluster> StartAsync(int nodes, bool hasFaults, DirectoryInfo directory, CancellationToken cancellationToken)
    {
        var data = Path.Combine(directory.FullName, "data");
        var start =
            Programs.PipedNode("up", "--nodes", $"{nodes}", "--port", "0", "--data", data, "--stop-with-input");
        if (hasFaults) start.ArgumentList.Add("--faults");
        start.Environment.Remove(StoreSettings.ConnectionVariable);
        var child = new ChildCluster(Process.Start(start)!, Path.Combine(directory.FullName, "cluster.log"));
        try
        {
            await child._url.Task.WaitAsync(StartTime, cancellationToken);
            return child;
        }
        catch (Exception exception)
        {
            await child.DisposeAsync();
            if (exception is TimeoutException) throw new CommandException($"The cluster did not start within {StartTime.TotalSeconds:0} s.");
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        using var deadline = new CancellationTokenSource(StopTime);
        await Programs.StopAsync(_process, deadline.Token);
        await _log;
        _process.Dispose();
    }

    private async Task WriteLogAsync(string path)
    {
        await using var log = TextWriter.Synchronized(new StreamWriter(path) { AutoFlush = true });
        await Task.WhenAll(CopyAsync(_process.StandardOutput, log), CopyAsync(_process.StandardError, log));
        if (!_url.Task.IsCompleted) _url.TrySetException(new CommandException($"The cluster ended before it served: {_lastLine}"));
    }

    private async Task CopyAsync(StreamReader from, TextWriter log)
    {
        while (await from.ReadLineAsync() is { } line)
        {
            await log.WriteLineAsync(line);
            if (line.Length > 0) _lastLine = line;
            if (!_url.Task.IsCompleted && line.IndexOf("http://", StringComparison.Ordinal) is >= 0 and var at)
                _url.TrySetResult(new Uri(new Uri(line[at..].Split(' ')[0]), "/"));
        }
    }
}
