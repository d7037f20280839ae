using System.Runtime.InteropServices;
using OrleansKv.Storage.Files;

namespace OrleansKv.Silo;

/// <summary>Files that nobody but their owner reads or writes.</summary>
internal static class OwnFile
{
    /// <summary>Opens one, by default for this process alone.</summary>
    /// <exception cref="IOException">Somebody else has it open.</exception>
    public static FileStream Open(string path, FileMode mode, FileShare share = FileShare.None)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.ReadWrite, Share = share };
        return new FileStream(path, options.ForOwnerOnly());
    }

    /// <summary>
    /// Lets no other user read what a process with nodes creates, because RocksDB chooses its files' modes itself. The other bits of the
    /// umask stay: a proxy needs the right to write to a Unix socket.
    /// </summary>
    public static void MaskForNodes(string[] args)
    {
        const int OthersRead = (int)(UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        if (args is ["serve" or "up", ..] && !OperatingSystem.IsWindows()) _ = SetMask(SetMask(OthersRead) | OthersRead);
    }

    [DllImport("libc", EntryPoint = "umask")]
    private static extern int SetMask(int mask);
}
