namespace OrleansKv.Caching.Hybrid;

/// <summary>What <c>HybridCache</c> stores in front of a value, in its formats 1 and 2.</summary>
/// <param name="CreatedAt">In UTC ticks.</param>
/// <param name="Tags">The tags that the writer gave it.</param>
internal sealed record EntryHeader(long CreatedAt, List<string> Tags)
{
    /// <exception cref="InvalidDataException">The entry has another format.</exception>
    public static EntryHeader Read(byte[] entry)
    {
        const string unknown = "The entry has no known format of HybridCache. If you have upgraded that, upgrade OrleansKv.Caching too.";
        if (entry is not [3, 1 or 2, ..]) throw new InvalidDataException(unknown);
        using var reader = new BinaryReader(new MemoryStream(entry) { Position = 4 });
        try
        {
            var header = new EntryHeader(reader.ReadInt64(), []);
            // The length and the lifetime follow the flags. The lowest flag adds the size in memory.
            for (var skip = 2 + (reader.Read7BitEncodedInt64() & 1); skip > 0; skip--) reader.Read7BitEncodedInt64();
            var (count, _) = (reader.Read7BitEncodedInt(), reader.ReadString());
            while (header.Tags.Count < count) header.Tags.Add(reader.ReadString());
            return header;
        }
        catch (Exception exception) when (exception is IOException or FormatException)
        {
            throw new InvalidDataException(unknown, exception);
        }
    }
}
