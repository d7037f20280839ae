using System.IO.Hashing;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Commands.Data.Import;

/// <summary>
/// Counts the rows whose key an earlier row had. It keeps a 128-bit hash of each row's key, in partitions that spill to a temporary
/// file. So a row costs no lookup, and the count needs only one partition in memory at a time.
/// </summary>
/// <param name="directory">Where the file goes. If it cannot be written, the hashes stay in memory.</param>
/// <param name="blockLength">How many hashes of a partition are written at once. By default, a million rows need no file.</param>
internal sealed class RepeatedKeys(string directory, int blockLength = 4_096) : IDisposable
{
    private const int Partitions = 256;

    private readonly Lock _lock = new();
    private readonly (List<UInt128> Hashes, List<long> Offsets)[] _partitions =
        [.. Enumerable.Range(0, Partitions).Select(static _ => (new List<UInt128>(), new List<long>()))];

    private SafeFileHandle? _file;
    private long _rows;

    /// <summary>The length of the file.</summary>
    public long SpilledBytes { get; private set; }

    /// <summary>Why the file could not be written; null if nothing has failed.</summary>
    public string? SpillFailure { get; private set; }

    /// <summary>Adds a row, on any thread.</summary>
    public void Add(string bucket, string key)
    {
        var hash = XxHash128.HashToUInt128(MemoryMarshal.AsBytes($"{bucket}/{key}".AsSpan()));
        var (hashes, offsets) = _partitions[(uint)hash % Partitions];
        lock (_lock)
        {
            _rows++;
            hashes.Add(hash);
            if (hashes.Count == blockLength && SpillFailure is null) Spill(hashes, offsets);
        }
    }

    /// <summary>The number of rows less the number of different keys. Call it after the last <see cref="Add"/>.</summary>
    public long Count()
    {
        var (repeats, keys, block) = (_rows, new HashSet<UInt128>(), new UInt128[blockLength]);
        var bytes = MemoryMarshal.AsBytes(block.AsSpan());
        foreach (var (hashes, offsets) in _partitions)
        {
            keys.Clear();
            keys.UnionWith(hashes);
            foreach (var offset in offsets)
            {
                if (RandomAccess.Read(_file!, bytes, offset) < bytes.Length) throw new IOException("A temporary file was cut off.");
                foreach (var hash in block) keys.Add(hash);
            }

            repeats -= keys.Count;
        }

        return repeats;
    }

    public void Dispose() => _file?.Dispose();

    private void Spill(List<UInt128> hashes, List<long> offsets)
    {
        try
        {
            if (_file is null)
            {
                var path = Path.Combine(directory, $"orleanskv-import-{Path.GetRandomFileName()}");
                _file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Delete);
                // The file lives as long as its handle, so even a killed import leaves nothing behind.
                File.Delete(path);
            }

            var bytes = MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(hashes));
            RandomAccess.Write(_file, bytes, SpilledBytes);
            offsets.Add(SpilledBytes);
            SpilledBytes += bytes.Length;
            hashes.Clear();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            SpillFailure = exception.Message;
        }
    }
}
