using System.Text;
using Row = System.Collections.Generic.KeyValuePair<byte[], byte[]?>;

namespace OrleansKv.Storage.Index;

internal static class TestRows
{
    public static byte[] Key(int number) => Encoding.ASCII.GetBytes($"key-{number:D9}");

    public static byte[] Value(int version) => Encoding.ASCII.GetBytes($"version-{version:D20}");

    public static Row[] Batch(int count, int version) => [.. Enumerable.Range(0, count).Select(i => new Row(Key(i), Value(version)))];

    public static IRowCursor All(IOrderedIndex index) => index.Seek([], [0xFF]);

    public static List<string> Text(IEnumerable<Row> rows) => [.. rows.Select(static row => Text(row.Key, row.Value))];

    /// <summary>Reads a cursor to its end, and disposes of it.</summary>
    public static List<string> Text(IRowCursor cursor)
    {
        using (cursor)
        {
            var rows = new List<string>();
            while (cursor.MoveNext()) rows.Add(Text(cursor.Key, cursor.Value));
            Assert.False(cursor.MoveNext());
            return rows;
        }
    }

    private static string Text(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        $"{Convert.ToHexString(key)}={Convert.ToHexString(value)}";
}
