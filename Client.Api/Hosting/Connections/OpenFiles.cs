using System.Runtime.InteropServices;

namespace OrleansKv.Client.Api.Hosting.Connections;

/// <summary>The file handles of this process on Unix. Sockets count too.</summary>
internal static class OpenFiles
{
    /// <summary>What the runtime and a small store take, for a system that does not tell.</summary>
    private const int Assumed = 512;

    /// <summary>The soft limit. .NET raises it to the hard one at start, and <c>prlimit</c> can change it later.</summary>
    public static int Limit() =>
        GetLimit(OperatingSystem.IsLinux() ? 7 : 8, out var limit) == 0 ? int.CreateSaturating(limit.Soft) : int.MaxValue;

    /// <summary>How many are open, of which so many are known to be connections.</summary>
    public static int Count(int connections)
    {
        try
        {
            return Directory.EnumerateFileSystemEntries(OperatingSystem.IsLinux() ? "/proc/self/fdinfo" : "/dev/fd").Count();
        }
        catch (Exception exception) when (exception is DirectoryNotFoundException or UnauthorizedAccessException)
        {
            return connections + Assumed;
        }
        catch (IOException)
        {
            // The listing needs a handle too.
            return Limit();
        }
    }

    [DllImport("libc", EntryPoint = "getrlimit")]
    private static extern int GetLimit(int resource, out Limits limit);

    private readonly record struct Limits(nuint Soft, nuint Hard);
}
