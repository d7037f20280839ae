using System.Diagnostics;
using System.Globalization;
using OrleansKv.Commands.Up;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>A server on this machine that ends with this process, however this one ends.</summary>
internal sealed class ServerProcess : IAsyncDisposable
{
    private const int LogLines = 20;

    /// <summary>Kills the server when nobody holds the other end of its input any more.</summary>
    private const string Keeper = """trap "" INT TERM HUP; exec 2>/dev/null; "$@" </dev/null >"$0" 2>&1 & echo $!; read -r _; kill -9 $!; wait""";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    private readonly Process _keeper;
    private readonly Process _server;
    private readonly string _log;

    private ServerProcess(Process keeper, Process server, string log) => (_keeper, _server, _log) = (keeper, server, log);

    public int Id => _server.Id;

    /// <summary>What it has used of the processors.</summary>
    public TimeSpan ProcessorTime
    {
        get
        {
            _server.Refresh();
            return _server.TotalProcessorTime;
        }
    }

    /// <summary>The part of <see cref="ProcessorTime"/> outside the kernel.</summary>
    public TimeSpan UserTime
    {
        get
        {
            _server.Refresh();
            return _server.UserProcessorTime;
        }
    }

    /// <summary>The memory that it has.</summary>
    public long MemoryBytes
    {
        get
        {
            _server.Refresh();
            return _server.WorkingSet64;
        }
    }

    /// <param name="log">The file for what it says.</param>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="environment">Settings.</param>
    public static ServerProcess Start(string log, IEnumerable<string> command, IReadOnlyDictionary<string, string>? environment = null)
    {
        var start = new ProcessStartInfo("bash", ["-c", Keeper, log, .. command]) { RedirectStandardInput = true, RedirectStandardOutput = true };
        // No tuning comes from the caller's environment.
        foreach (var name in start.Environment.Keys.Except(["PATH", "HOME", "TMPDIR", "DOTNET_ROOT"]).ToList())
            start.Environment.Remove(name);
        foreach (var (name, value) in environment ?? new Dictionary<string, string>()) start.Environment[name] = value;
        var keeper = Process.Start(start)!;
        var server = int.Parse(keeper.StandardOutput.ReadLine()!, CultureInfo.InvariantCulture);
        return new ServerProcess(keeper, Process.GetProcessById(server), log);
    }

    /// <summary>Ports that nobody listens at.</summary>
    public static int[] FreePorts(int count) => [.. NodePorts.Find(count).Select(static ports => ports.Silo)];

    /// <summary>Looks again and again until the server is ready.</summary>
    /// <exception cref="InvalidOperationException">It has ended, or is not ready in time; the message has the end of its log.</exception>
    public async Task AwaitAsync(Func<Task<bool>> isReady, CancellationToken cancellationToken)
    {
        for (var started = Stopwatch.GetTimestamp(); !await isReady(); await Task.Delay(Look, cancellationToken))
        {
            if (!_server.HasExited && Stopwatch.GetElapsedTime(started) < Patience) continue;
            throw new InvalidOperationException($"A server did not start:\n{string.Join('\n', (await File.ReadAllLinesAsync(_log, cancellationToken)).TakeLast(LogLines))}");
        }
    }

    /// <summary>Tells it to end, and waits until it has.</summary>
    /// <exception cref="TimeoutException">It has not ended in time.</exception>
    public async Task StopAsync()
    {
        using var kill = Process.Start("kill", [_server.Id.ToString(CultureInfo.InvariantCulture)]);
        await _server.WaitForExitAsync().WaitAsync(Patience);
    }

    /// <summary>Ends it as a crash would.</summary>
    public void Kill() => _keeper.StandardInput.Close();

    public async ValueTask DisposeAsync()
    {
        Kill();
        await _keeper.WaitForExitAsync();
        _keeper.Dispose();
        _server.Dispose();
    }
}
