using System.Diagnostics;
using System.Globalization;

namespace OrleansKv.Silo.Up;

/// <summary>
/// A process that gets no time. Another one keeps it so and lets it go on: a frozen process cannot notice that this one has ended, and would stay for ever, with its ports and its directory. That other one then ends it.
/// </summary>
internal sealed class FrozenProcess : IDisposable
{
    private const string Script = """kill -STOP "$0" && echo frozen && if read -r _; then kill -CONT "$0"; else kill -KILL "$0"; fi""";

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(1);

    /// <summary>The caller locks the tables meanwhile, and nodes wait only 10 s for that lock. So this must be shorter.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(5);

    private readonly Process _keeper;

    private FrozenProcess(Process keeper) => _keeper = keeper;

    /// <summary>Freezes a process, and returns when it stands still.</summary>
    /// <exception cref="IOException">It cannot be frozen.</exception>
    public static async Task<FrozenProcess> FreezeAsync(Process process)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", Script, process.Id.ToString(CultureInfo.InvariantCulture)]) { RedirectStandardInput = true, RedirectStandardOutput = true };
        var frozen = new FrozenProcess(Process.Start(start)!);
        var isSignalled = await frozen._keeper.StandardOutput.ReadLineAsync() is not null;
        if (isSignalled && await StopsInTimeAsync(process)) return frozen;
        if (isSignalled) await frozen.ThawAsync();
        frozen.Dispose();
        throw new IOException(isSignalled
            ? $"Process {process.Id} did not stand still within {StopTime.TotalSeconds:0} s. It goes on."
            : $"Process {process.Id} cannot be frozen.");
    }

    /// <summary>
    /// Waits until a process has stopped. Its main thread takes the signal only when it gets a core. Until then the other threads go on,
    /// and a node can store a write or lock the tables.
    /// </summary>
    private static async Task<bool> StopsInTimeAsync(Process process)
    {
        using var look = new PeriodicTimer(LookInterval);
        for (var began = Stopwatch.GetTimestamp(); IsRunning(process); await look.WaitForNextTickAsync())
            if (Stopwatch.GetElapsedTime(began) >= StopTime) return false;
        return true;
    }

    /// <summary>Lets it go on.</summary>
    public async Task ThawAsync()
    {
        await _keeper.StandardInput.WriteLineAsync();
        await _keeper.WaitForExitAsync();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // Before its input ends: the process may be gone, and its number another one's.
        if (!_keeper.HasExited) _keeper.Kill();
        _keeper.Dispose();
    }

    /// <summary>Whether Linux shows the main thread as running (R), sleeping (S) or waiting for a disk (D).</summary>
    private static bool IsRunning(Process process)
    {
        try
        {
            // The state follows the program's name, which may hold brackets itself.
            var stat = File.ReadAllText(string.Create(CultureInfo.InvariantCulture, $"/proc/{process.Id}/stat"));
            return stat[stat.LastIndexOf(')') + 2] is 'R' or 'S' or 'D';
        }
        catch (IOException)
        {
            // The process has ended, or this system has no /proc.
            return false;
        }
    }
}
