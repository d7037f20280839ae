using OrleansKv.Access;
using OrleansKv.Storage.Files;

namespace OrleansKv.Silo.Up;

/// <summary>
/// The administrator's key of <c>kv up --keys</c>, in a file beside the nodes' data, so that it is the same after each start.
/// </summary>
internal static class UpKey
{
    private const string FileName = "access.key";

    /// <summary>The file; null where the nodes have no directory, and the key is new each time.</summary>
    public static string? FileOf(StoreSettings store) => store.Kind == StoreKind.Log ? Path.Combine(store.Data.FullName, FileName) : null;

    /// <summary>Reads the key, or makes it.</summary>
    /// <exception cref="IOException">It cannot be read or kept.</exception>
    public static string Read(StoreSettings store)
    {
        if (FileOf(store) is not { } path) return AccessKeyText.Create();
        if (File.Exists(path)) return LimitedInput.ReadText(path).Trim();
        DurableFiles.CreateDirectory(store.Data.FullName);
        var key = AccessKeyText.Create();
        // A leftover file would pass its permissions on to the key.
        File.Delete(path + ".new");
        using (var file = new StreamWriter(OwnFile.Open(path + ".new", FileMode.CreateNew))) file.WriteLine(key);
        DurableFiles.Rename(path + ".new", path, overwrite: false);
        return key;
    }
}
