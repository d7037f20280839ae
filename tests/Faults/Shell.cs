using System.Diagnostics;

namespace OrleansKv.Faults;

internal static class Shell
{
    /// <summary>Starts a script. Its input ends when this process does, even by a kill: scripts wait for that to clean up.</summary>
    public static Process Start(string script, params string[] arguments) =>
        Process.Start(new ProcessStartInfo("sh", ["-ec", script, "sh", .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;

    public static void Run(string script, params string[] arguments)
    {
        using var process = Start(script, arguments);
        var error = process.StandardError.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != 0) throw new IOException(error.Trim());
    }

    /// <summary>Ends a script that waits for the end of its input.</summary>
    public static void End(Process process)
    {
        process.StandardInput.Close();
        process.WaitForExit();
        process.Dispose();
    }
}
