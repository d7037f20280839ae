namespace OrleansKv.Providers.Tables;

/// <summary>Bytes with their length before them, as the entries of streams and journals have them.</summary>
internal static class BinaryFields
{
    public static void WriteField(this BinaryWriter writer, ReadOnlySpan<byte> bytes)
    {
        writer.Write7BitEncodedInt(bytes.Length);
        writer.Write(bytes);
    }

    /// <summary>The field as a part of the reader's bytes.</summary>
    public static ReadOnlyMemory<byte> ReadField(this BinaryReader reader, byte[] all)
    {
        var length = reader.Read7BitEncodedInt();
        var field = all.AsMemory((int)reader.BaseStream.Position, length);
        reader.BaseStream.Position += length;
        return field;
    }

    /// <summary>Whether it is what reading throws for bytes of another form.</summary>
    public static bool IsMalformed(Exception exception) => exception is EndOfStreamException or FormatException or ArgumentException;
}
