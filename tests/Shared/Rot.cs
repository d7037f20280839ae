using System.Text;

namespace OrleansKv;

/// <summary>Flips bits in the segments of a store, also of a running one.</summary>
internal static class Rot
{
    /// <summary>Flips a bit of each occurrence of a text, and returns their number.</summary>
    public static int Flip(string store, string text)
    {
        var (wanted, flips, done) = (Encoding.UTF8.GetBytes(text), 0, new HashSet<string>());
        while (Directory.GetFiles(store, "0*.log").Order(StringComparer.Ordinal).FirstOrDefault(done.Add) is { } path)
        {
            try
            {
                flips += FlipIn(path, wanted);
            }
            catch (FileNotFoundException)
            {
                // Compaction has moved its records to a later segment, which the next listing shows.
            }
        }

        return flips;
    }

    private static int FlipIn(string path, byte[] wanted)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        var (bytes, flips) = (new byte[RandomAccess.GetLength(file)], 0);
        RandomAccess.Read(file, bytes, 0);
        for (var at = 0; bytes.AsSpan(at).IndexOf(wanted) is >= 0 and var found; at += found + 1, flips++)
            RandomAccess.Write(file, [(byte)(wanted[0] ^ 1)], at + found);
        return flips;
    }
}
