namespace OrleansKv.Silo;

/// <summary>Files that nobody but their owner reads or writes.</summary>
internal static class OwnFile
{
    /// <summary>Opens one for this process alone.</summary>
    /// <exception cref="IOException">Somebody else has it open.</exception>
    public static FileStream Open(string path, FileMode mode)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.ReadWrite, Share = FileShare.None };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new FileStream(path, options);
    }
}
