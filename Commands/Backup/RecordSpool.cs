using OrleansKv.AntiEntropy;
using OrleansKv.Node;
using OrleansKv.Storage.Log;

namespace OrleansKv.Commands.Backup;

/// <summary>Where a record is in a <see cref="RecordSpool"/>. The default stands for none.</summary>
internal readonly record struct SpoolPlace(long Offset, int Length);

/// <summary>Keeps records in a temporary file. It has no name, so it goes with the process however that ends. For one thread.</summary>
internal sealed class RecordSpool : IDisposable
{
    private readonly FileStream _file = OwnFile.CreateTemporary(bufferSize: 4_096);

    /// <summary>All records are added before the first is read.</summary>
    public SpoolPlace Add(KeyVersions record)
    {
        using var bytes = new MemoryStream();
        LooseRecords.Write([record], bytes);
        var place = new SpoolPlace(_file.Position, (int)bytes.Length);
        bytes.WriteTo(_file);
        return place;
    }

    public KeyVersions Read(SpoolPlace place)
    {
        var bytes = new byte[place.Length];
        _file.Position = place.Offset;
        _file.ReadExactly(bytes);
        return LooseRecords.TryRead(bytes, out var records) ? records[0] : throw new IOException("A temporary file is damaged.");
    }

    public void Dispose() => _file.Dispose();
}
