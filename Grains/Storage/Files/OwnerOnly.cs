namespace OrleansKv.Storage.Files;

/// <summary>Keeps other users out of new files.</summary>
internal static class OwnerOnly
{
    /// <summary>Only the owner can read a file that these options create. One that exists keeps its mode. No effect on Windows.</summary>
    public static FileStreamOptions ForOwnerOnly(this FileStreamOptions options)
    {
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return options;
    }
}
