using System.Text;

namespace OrleansKv;

/// <summary>Flips bits in the segments of a store, also of a running one.</summary>
internal static class Rot
{
    /// <summary>Flips a bit of each occurrence of a text, and returns their number.</summary>
    public static int Flip(string store, string text)
    {
        var (wanted, flips) = (Encoding.UTF8.GetBytes(text), 0);
        foreach (var path in Directory.GetFiles(store, "0*.log"))
        {
            using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
            var bytes = new byte[RandomAccess.GetLength(file)];
            RandomAccess.Read(file, bytes, 0);
            for (var at = 0; bytes.AsSpan(at).IndexOf(wanted) is >= 0 and var found; at += found + 1, flips++)
                RandomAccess.Write(file, [(byte)(wanted[0] ^ 1)], at + found);
        }

        return flips;
    }
}
