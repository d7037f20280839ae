using System.Text;
using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Commands.Data.Files;

namespace OrleansKv.Silo.Data;

/// <summary>Files of keys for tests.</summary>
internal static class Entries
{
    /// <summary>Texts that files and URLs have trouble with.</summary>
    public static readonly string[] Texts = ["", "a", "=1+1", "'-x", "''@y", "-5", "1e3", "a,b;c\td", "say \"hi\"", "two\r\nlines\n",
        " space ", "né 日本 👍", "\u0001\u202e", "\ufdd0", "x;=1+1", "x;'=1", "|'\u2060=\n@", "\r", " ", "\0", "\ufeff",
        "..", "a/%2F?#+"];

    private static readonly Gen<string> Keys = Gen.Elements(Texts).Where(static text => text.Length > 0);

    private static readonly Gen<ReadOnlyMemory<byte>> Bytes = Gen.OneOf(
        Gen.Elements(Texts).Select(static text => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(text)),
        Gen.Choose(0, 255).Select(static number => (byte)number).ArrayOf().Select(static bytes => (ReadOnlyMemory<byte>)bytes));

    private static readonly Gen<EntryValue> Values =
        from bytes in Bytes
        from type in Gen.Elements(null, "text/plain; charset=utf-8", "application/json")
        from expires in Gen.Elements(
            default(DateTimeOffset?), EntryValue.Never, new DateTimeOffset(2099, 1, 2, 3, 4, 5, 678, TimeSpan.Zero))
        select new EntryValue(bytes, type, expires);

    /// <summary>Some keys, with values of all kinds.</summary>
    public static readonly Arbitrary<Entry[]> Any = Arb.From(
        (from bucket in Gen.Elements("users", "a.b-c", "-5")
         from key in Keys
         from values in Values.NonEmptyListOf()
         select new Entry(bucket, key, [.. values])).ArrayOf());

    /// <summary>Reads a file.</summary>
    public static async Task<List<FileRow>> ReadAsync(byte[] file, EntryFile? how = null)
    {
        var rows = new List<FileRow>();
        var input = await TextInput.OpenAsync(new MemoryStream(file), how?.Encoding, default);
        await foreach (var row in await (how ?? new EntryFile(null, null, null, null, null)).ReadAsync(input, default)) rows.Add(row);
        return rows;
    }

    /// <summary>What can be compared of an entry.</summary>
    public static string TextOf(Entry entry) =>
        $"{entry.Bucket}|{entry.Key}|{string.Join(";", entry.Values.Select(static value => $"{Convert.ToHexString(value.Bytes.Span)} {value.ContentType} {value.Expires:O}"))}";
}
