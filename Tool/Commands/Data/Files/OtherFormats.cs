using System.Text;
using System.Text.RegularExpressions;

namespace OrleansKv.Silo.Data.Files;

/// <summary>Names the formats that an import does not read.</summary>
internal static class OtherFormats
{
    /// <summary>Patterns for the first bytes, read as Latin-1. None matches the header of a table.</summary>
    private static readonly (Regex Start, string Name)[] Signatures =
    [
        Of(@"PK\x03\x04.*xl/(workbook|worksheets|_rels|theme)", "an Excel workbook (xlsx, a zip archive)"),
        Of(@"PK\x03\x04.*opendocument\.spreadsheet", "an OpenDocument spreadsheet (ods)"),
        Of(@"PK[\x03\x05\x07]", "a zip archive"),
        Of(@"\xD0\xCF\x11\xE0", "an Excel workbook (xls) or another Office file"),
        Of(@"PAR1[\x00\x15]", "a Parquet file"),
        Of(@"Obj\x01", "an Avro file"),
        Of(@"ARROW1\x00", "an Arrow file"),
        Of(@"\x1F\x8B", "compressed with gzip more than once"),
        Of(@"\x28\xB5\x2F\xFD", "compressed with zstd (Zstandard)"),
        Of("BZh[1-9]1AY", "compressed with bzip2"),
        Of(@"\xFD7zXZ", "compressed with xz"),
        Of(@"\x04\x22\x4D\x18", "compressed with LZ4"),
        Of(@"7z\xBC\xAF", "a 7z archive"),
        Of(@"Rar!\x1A", "a RAR archive"),
        Of(@".{256}\x00ustar", "a tar archive"),
        Of("(REDIS0|VALKEY)[0-9]{3}", "a Redis dump (RDB)"),
        Of(@"SQLite format 3\x00", "an SQLite database"),
        Of(@"\x00{8}.{8}\xED\xDA\x0C\xED", "a Bolt database, such as an etcd snapshot"),
        Of(@"PGDMP\x01", "a PostgreSQL dump"),
        Of(@"\xE0\x01\x00\xEA|\$ion_1_0", "Amazon Ion"),
        Of("%PDF-", "a PDF document"),
        Of(@"\x89PNG", "a PNG image"),
        Of(@"\xFF\xD8\xFF", "a JPEG image"),
    ];

    /// <summary>Patterns for text that has turned out to be no table.</summary>
    private static readonly (Regex Start, string Name)[] Guesses =
    [
        Of("PAR1", "a Parquet file"),
        Of("BZh[1-9]", "compressed with bzip2"),
        Of("ORC[\\x00-\\x1F]", "an ORC file"),
        Of(@"\s*<(?i:!doctype html|html)", "HTML"),
        Of(@"\s*<[?!\w]", "XML"),
        Of(@"\s*```", "Markdown"),
        Of(@"\s*(//|/\*|#)[^\n]*\n\s*(\[\s*)?\{", "JSON with a comment above it"),
        Of(@"\*[0-9]+\r\n\$", "a Redis command log (AOF)"),
        Of(@"(.*\n)?(?i:create table|insert into) ", "an SQL dump"),
        Of(@".*[\x00-\x08\x0E-\x1A]", "binary data of an unknown format"),
        Of(@"(?>#[^\n]*\n|\s)*(---|%YAML|(- )?[\w.-]+:\s)", "YAML"),
        Of(@"(?>#[^\n]*\n|\s)*(\[+[\w. -]+\]+\r?\n|(?!sep=)[\w.-]+ ?=)", "a settings file (TOML, INI or .env)"),
    ];

    /// <summary>The refusal of a file by its first bytes; null if they are no known signature.</summary>
    public static string? BySignature(byte[] head) => Find(Signatures, Encoding.Latin1.GetString(head));

    /// <summary>The refusal of a file that is neither JSON nor a table; null if nothing is known of it.</summary>
    public static string? ByContent(string sample) => Find(Guesses, sample);

    private static string? Find((Regex Start, string Name)[] formats, string head) =>
        Array.Find(formats, format => format.Start.IsMatch(head)).Name is { } name
            ? $"This is {name}. An import reads JSON, JSON lines and CSV, plain or with gzip: unpack or convert the file first." : null;

    private static (Regex, string) Of(string start, string name) =>
        (new Regex($"^(?:{start})", RegexOptions.Singleline | RegexOptions.ExplicitCapture), name);
}
