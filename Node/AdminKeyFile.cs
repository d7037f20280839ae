using OrleansKv.Access;
using OrleansKv.Storage.Files;

namespace OrleansKv.Node;

/// <summary>An administrator's key that the program makes itself. It lies beside the data, and so outlives a restart.</summary>
internal static class AdminKeyFile
{
    public static string In(string directory) => Path.Combine(Path.GetFullPath(directory), "access.key");

    /// <summary>Reads the key, or makes it.</summary>
    /// <exception cref="IOException">It cannot be read or kept.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not do that.</exception>
    public static string ReadOrCreate(string directory)
    {
        var path = In(directory);
        if (File.Exists(path)) return LimitedInput.ReadText(path).Trim();
        DurableFiles.CreateDirectory(directory, isPrivate: true);
        var key = AccessKeyText.Create();
        // A leftover file would pass its permissions on to the key.
        File.Delete(path + ".new");
        using (var file = new StreamWriter(OwnFile.Open(path + ".new", FileMode.CreateNew))) file.WriteLine(key);
        DurableFiles.Rename(path + ".new", path, overwrite: false);
        return key;
    }
}
