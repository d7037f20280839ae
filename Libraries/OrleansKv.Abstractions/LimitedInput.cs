using System.Collections.Concurrent;

namespace OrleansKv;

/// <summary>Reads an input that is needed as a whole, and stops at a limit. It counts bytes: pipes and devices have no length.</summary>
internal static class LimitedInput
{
    /// <summary>The limit for files with keys, certificates or lists of nodes.</summary>
    public const int SmallFileMiB = 4;

    /// <summary>The file name of standard input or output.</summary>
    public const string Dash = "-";

    /// <summary>A pipe can be read only once, and a command reads its authority for each of its clients.</summary>
    private static readonly ConcurrentDictionary<string, Lazy<byte[]>> Pipes = new(StringComparer.Ordinal);

    /// <exception cref="IOException">It cannot be read, or is larger than the limit.</exception>
    public static byte[] Read(Stream input, string name, int limitMiB)
    {
        using var all = new MemoryStream();
        var buffer = new byte[16 * 1024];
        while (input.Read(buffer) is > 0 and var read)
        {
            if (all.Length + read > limitMiB << 20)
                throw new IOException($"{name} is larger than the limit of {limitMiB} MiB ({limitMiB << 20} bytes).");
            all.Write(buffer, 0, read);
        }

        return all.ToArray();
    }

    /// <inheritdoc cref="Read"/>
    public static byte[] ReadFile(string path, int limitMiB = SmallFileMiB)
    {
        if (Directory.Exists(path)) throw new IOException($"{path} is a directory.");
        using var file = File.OpenRead(path);
        return Read(file, path, limitMiB);
    }

    /// <inheritdoc cref="Read"/>
    public static string ReadText(string path)
    {
        var isPipe = path is Dash or "/dev/stdin" || path.StartsWith("/dev/fd/", StringComparison.Ordinal);
        using var text = new StreamReader(new MemoryStream(isPipe ? Pipes.GetOrAdd(path, new Lazy<byte[]>(ReadAll)).Value : ReadAll()));
        return text.ReadToEnd();

        byte[] ReadAll() => path == Dash ? Read(Console.OpenStandardInput(), "Standard input", SmallFileMiB) : ReadFile(path);
    }
}
