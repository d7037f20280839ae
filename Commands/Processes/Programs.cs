using System.ComponentModel;
using System.Runtime.InteropServices;

namespace OrleansKv.Commands.Processes;

/// <summary>Starts, awaits and stops other programs.</summary>
internal static class Programs
{
    /// <summary>The program of a node.</summary>
    public static string Node => Path.Combine(AppContext.BaseDirectory, "OrleansKv.Silo.dll");

    /// <summary>Whether this program is from a self-contained archive. The machine may then have no dotnet.</summary>
    public static bool IsSelfContained => CommandOf(Node) is [_];

    /// <summary>The words that run one of our assemblies. An archive has a runtime beside it, and a native starter for it.</summary>
    public static string[] CommandOf(string assembly)
    {
        var (folder, name) = (Path.GetDirectoryName(assembly)!, Path.GetFileNameWithoutExtension(assembly));
        var starter = Path.Combine(folder, name == "kv" ? ".." : "", OperatingSystem.IsWindows() ? $"{name}.exe" : name);
        return Directory.Exists(Path.Combine(folder, "dotnet")) && File.Exists(starter) ? [starter] : ["dotnet", assembly];
    }

    /// <summary>A <see cref="Piped"/> start of <see cref="Node"/>.</summary>
    public static ProcessStartInfo PipedNode(params IEnumerable<string> arguments)
    {
        var command = CommandOf(Node);
        return Piped(command[0], command.Skip(1).Concat(arguments));
    }

    /// <summary>A start with pipes for input, output and errors.</summary>
    public static ProcessStartInfo Piped(string program, params IEnumerable<string> arguments) =>
        new(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true };

    /// <summary>
    /// For many processes on few cores: one heap each, with 32 MB for new objects. .NET would go by the size of the processor's cache,
    /// which it often cannot read in a virtual machine.
    /// </summary>
    public static void ShareMachine(ProcessStartInfo start) =>
        (start.Environment["DOTNET_gcServer"], start.Environment["DOTNET_GCgen0size"]) = ("0", "0x2000000");

    /// <summary>Runs a <see cref="Piped"/> program to its end. The code is -1 if it cannot be started.</summary>
    public static async Task<(int Code, string Said)> RunAsync(ProcessStartInfo start, CancellationToken cancellationToken = default)
    {
        try
        {
            using var process = Process.Start(start)!;
            process.StandardInput.Close();
            var said = await Task.WhenAll(
                process.StandardOutput.ReadToEndAsync(cancellationToken), process.StandardError.ReadToEndAsync(cancellationToken));
            await process.WaitForExitAsync(cancellationToken);
            return (process.ExitCode, string.Concat(said).Trim());
        }
        catch (Win32Exception exception)
        {
            return (-1, exception.Message);
        }
    }

    /// <summary>Stops a child by closing its input. Kills it if it still runs at the deadline.</summary>
    public static async Task StopAsync(Process child, CancellationToken deadline)
    {
        if (!child.HasExited) child.StandardInput.Close();
        await using (deadline.Register(child.Kill)) await child.WaitForExitAsync(CancellationToken.None);
    }

    /// <summary>Makes a signal cancel <paramref name="stop"/> and not end this process, so that it can stop its children.</summary>
    public static IDisposable CancelOn(PosixSignal signal, CancellationTokenSource stop) => PosixSignalRegistration.Create(signal, sent =>
    {
        sent.Cancel = true;
        stop.Cancel();
    });

    /// <summary>Polls a condition; false if it does not hold in time.</summary>
    public static async Task<bool> UntilAsync(Func<Task<bool>> holds, int seconds, CancellationToken cancellationToken = default)
    {
        var watch = Stopwatch.StartNew();
        for (var polls = 0; !await holds(); polls++)
        {
            if (watch.Elapsed.TotalSeconds >= seconds) return false;
            await Task.Delay(Backoff.FromMilliseconds(1, 200).Pause(polls), cancellationToken);
        }
        return true;
    }

    /// <summary>Waits for the effect of SIGSTOP. The main thread takes it only when it gets a core; until then the others go on.</summary>
    public static Task<bool> StandsStillAsync(int id, int seconds) =>
        UntilAsync(() => Task.FromResult(StateOf(id) is not ('R' or 'S' or 'D')), seconds);

    /// <summary>Linux' letter for the state of a process; null if it is gone, or the system has no /proc.</summary>
    public static char? StateOf(int id)
    {
        try
        {
            // The state follows the program's name, which may hold brackets itself.
            var stat = File.ReadAllText($"/proc/{id}/stat");
            return stat[stat.LastIndexOf(')') + 2];
        }
        catch (IOException)
        {
            return null;
        }
    }
}

/// <summary>
/// A process that gets no time. Another one keeps it so and lets it go on: a frozen process cannot notice that this one has ended, and would stay for ever, with its ports and its directory. That other one then ends it.
/// </summary>
internal sealed class FrozenProcess(Process keeper) : IDisposable
{
    private const string Script = """kill -STOP "$0" && echo frozen && if read -r _; then kill -CONT "$0"; else kill -KILL "$0"; fi""";

    private const int StopSeconds = 5;

    /// <summary>Freezes a process, and returns when it stands still.</summary>
    /// <exception cref="IOException">It cannot be frozen.</exception>
    public static async Task<FrozenProcess> FreezeAsync(Process process)
    {
        var keeper = Process.Start(Programs.Piped("/bin/sh", "-c", Script, $"{process.Id}"))!;
        var frozen = new FrozenProcess(keeper);
        var isSignalled = await keeper.StandardOutput.ReadLineAsync() is not null;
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
        await keeper.StandardInput.WriteLineAsync();
        await keeper.WaitForExitAsync();
    }

    public void Dispose()
    {
        // Before its input ends: the process may be gone, and its number another one's.
        if (!keeper.HasExited) keeper.Kill();
        keeper.Dispose();
    }
}
