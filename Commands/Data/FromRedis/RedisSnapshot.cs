using System.IO.Compression;
using OrleansKv.Commands.Data.FromRedis.Rdb;
using OrleansKv.Redis;

namespace OrleansKv.Commands.Data.FromRedis;

/// <summary>A snapshot is read twice, to check it before anything is written. So one from a pipe or a server goes to a file.</summary>
internal static class RedisSnapshot
{
    /// <summary>Only its owner can read it, and even a killed import leaves nothing behind.</summary>
    public static FileStream CreateFile()
    {
        try
        {
            var path = Path.GetTempFileName();
            var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, bufferSize: 0);
            File.Delete(path);
            return file;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException($"The snapshot needs a temporary file, in the directory that TMPDIR names. {exception.Message}");
        }
    }

    /// <summary>Reads a file from its start. It may be compressed with gzip.</summary>
    public static RdbReader Open(Stream file, ImportLimits limits, CancellationToken cancellationToken)
    {
        file.Position = 0;
        var isCompressed = file.ReadByte() == 0x1F;
        file.Position = 0;
        var bytes = isCompressed ? new GZipStream(file, CompressionMode.Decompress, leaveOpen: true) : file;
        return new(new RdbInput(bytes, long.MaxValue, cancellationToken), limits.MaxValueBytes, limits.Now, limits.MaxCollectionBytes);
    }

    /// <summary>Gets a snapshot as a replica would. The connection is of no use afterwards.</summary>
    public static void Download(RedisConnection server, Stream file)
    {
        // A server may refuse any of these. The first spares its disk, and the second its buffer of later writes.
        server.Call("REPLCONF", "capa", "eof");
        server.Call("REPLCONF", "rdb-only", "1");
        // Otherwise Valkey picks an older format, which has no field expiry.
        server.Call("REPLCONF", "version", "9.0.0");
        server.Queue("SYNC"u8.ToArray());
        var line = server.ReadLine();
        if (line[0] == '-') throw new CommandException($"The server answered: {line[1..].Trim()}.");
        if (!line.StartsWith("$EOF:", StringComparison.Ordinal))
        {
            server.CopyTo(file, RedisConnection.LengthOf(line, '$'));
            return;
        }

        // The length is not known, and a mark follows the data. The buffer starts with the last bytes so far.
        const int markBytes = RdbReader.EndMarkBytes;
        var (mark, buffer) = (Encoding.ASCII.GetBytes(line[5..]), new byte[128 * 1024]);
        for (server.Input.ReadExactly(buffer, 0, markBytes); !buffer.AsSpan(0, markBytes).SequenceEqual(mark);)
        {
            var count = server.Input.ReadAtLeast(buffer.AsSpan(markBytes), 1);
            file.Write(buffer, 0, count);
            buffer.AsSpan(count, markBytes).CopyTo(buffer);
        }
    }
}
