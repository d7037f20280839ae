using OrleansKv.Commands.Data.Files;

namespace OrleansKv.Commands.Data.Import;

/// <summary>Counts the records of a database that are lost because another one has their key. A repeated record is no loss.</summary>
/// <param name="directory">Where temporary files go.</param>
internal sealed class KeyCollisions(string directory) : IDisposable
{
    private readonly RepeatedKeys _keys = new(directory);
    private readonly RepeatedKeys _records = new(directory);

    /// <summary>Adds a row, on any thread.</summary>
    public void Add(Entry entry)
    {
        if (entry.RecordId is not { } id) return;
        _keys.Add(entry.Bucket, entry.Key);
        _records.Add(entry.Bucket, $"{id}/{entry.Key}");
    }

    /// <summary>Call it after the last <see cref="Add"/>.</summary>
    public long Count() => _keys.Count() - _records.Count();

    public void Dispose()
    {
        _keys.Dispose();
        _records.Dispose();
    }
}
