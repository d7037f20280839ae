using System.Runtime.InteropServices;
using OrleansKv.Storage.Files;

namespace OrleansKv.Node;

/// <summary>Files that nobody but their owner reads or writes.</summary>
internal static class OwnFile
{
    /// <summary>Opens one, by default for this process alone.</summary>
    /// <exception cref="IOException">Somebody else has it open.</exception>
    public static FileStream Open(string path, FileMode mode, FileShare share = FileShare.None, int bufferSize = 4_096)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.ReadWrite, Share = share, BufferSize = bufferSize };
        return new FileStream(path, options.ForOwnerOnly());
    }

    /// <summary>Makes a temporary one without a name. So no other process can open it, and a kill leaves nothing.</summary>
    public static FileStream CreateTemporary(int bufferSize)
    {
        var path = Path.Combine(Path.GetTempPath(), $".kv-{Guid.NewGuid():N}.part");
        var file = Open(path, FileMode.CreateNew, FileShare.Delete, bufferSize);
        File.Delete(path);
        return file;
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
