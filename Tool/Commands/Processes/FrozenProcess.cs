using System.Diagnostics;

namespace OrleansKv.Silo.Up;

/// <summary>
/// A process that gets no time. Another one keeps it so and lets it go on: a frozen process cannot notice that this one has ended, and would stay for ever, with its ports and its directory. That other one then ends it.
/// </summary>
internal sealed class FrozenProcess : IDisposable
{
    private const string Script = """kill -STOP "$0" && echo frozen && if read -r _; then kill -CONT "$0"; else kill -KILL "$0"; fi""";

    private const int StopSeconds = 5;
    private readonly Process _keeper;

    private FrozenProcess(Process keeper) => _keeper = keeper;

    /// <summary>Freezes a process, and returns when it stands still.</summary>
    /// <exception cref="IOException">It cannot be frozen.</exception>
    public static async Task<FrozenProcess> FreezeAsync(Process process)
    {
        var frozen = new FrozenProcess(Process.Start(Programs.Piped("/bin/sh", "-c", Script, $"{process.Id}"))!);
        var isSignalled = await frozen._keeper.StandardOutput.ReadLineAsync() is not null;
        if (isSignalled && await Programs.StandsStillAsync(process.Id, StopSeconds)) return frozen;
        if (isSignalled) await frozen.ThawAsync();
        frozen.Dispose();
        throw new IOException(isSignalled
            ? $"Process {process.Id} did not stand still within {StopSeconds} s. It goes on."
            : $"Process {process.Id} cannot be frozen.");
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
}
