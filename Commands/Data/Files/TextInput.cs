using System.IO.Compression;
using System.IO.Pipelines;

namespace OrleansKv.Commands.Data.Files;

/// <summary>
/// Opens text as people and programs save it: with or without a byte-order mark, in UTF-8, UTF-16, UTF-32 or a code page that was named.
/// It may be compressed with gzip.
/// </summary>
/// <param name="Reader">The file from its first character on.</param>
/// <param name="Encoding">Its encoding. What is not valid in it becomes <see cref="Invalid"/>.</param>
/// <param name="Sample">How it begins, to tell its form.</param>
/// <param name="IsWhole">Whether the sample is all of it.</param>
internal sealed record TextInput(PipeReader Reader, Encoding Encoding, string Sample, bool IsWhole)
{
    /// <summary>Stands for bytes that are no text. Several noncharacters, because a key may have any one of them.</summary>
    public const string Invalid = "\uFDD0\uFDEF\uFDD7\uFDE3";

    /// <summary>What to do about it, for messages.</summary>
    public const string InvalidProblem =
        "this is not UTF-8. Save the file as UTF-8, or name its code page: "
        + "--encoding windows-1252 for Western Europe, windows-1251 for Cyrillic.";

    /// <summary>The most bytes of a sample.</summary>
    public const int SampleLength = 64 * 1024;

    private static readonly StreamPipeReaderOptions Options = new(bufferSize: SampleLength, minimumReadSize: SampleLength / 4);

    /// <summary>Encodings that a file can say by its first bytes. UTF-32 is first: it begins as UTF-16 does.</summary>
    private static readonly Encoding[] Marked = [.. new[] { "utf-32", "utf-32BE", "utf-8", "utf-16", "utf-16BE" }.Select(EncodingOf)];

    /// <summary>Whether it is no text, but an RDB file of Redis or Valkey.</summary>
    public bool IsRdb { get; private init; }

    /// <summary>Opens a stream.</summary>
    /// <remarks><paramref name="encoding"/>: the encoding if the file does not say it; null: UTF-8.</remarks>
    public static async Task<TextInput> OpenAsync(Stream stream, Encoding? encoding, CancellationToken cancellationToken)
    {
        var reader = PipeReader.Create(stream, Options);
        var read = await reader.ReadAtLeastAsync(SampleLength, cancellationToken);
        if (new SequenceReader<byte>(read.Buffer).IsNext([0x1F, 0x8B]))
        {
            // GZipStream reports data that is cut off only with UseStrictValidation, which Directory.Build.props sets.
            reader.AdvanceTo(read.Buffer.Start);
            reader = PipeReader.Create(new GZipStream(reader.AsStream(), CompressionMode.Decompress), Options);
            read = await reader.ReadAtLeastAsync(SampleLength, cancellationToken);
        }

        var head = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, SampleLength)).ToArray();
        if (OtherFormats.IsRdb(head))
        {
            reader.AdvanceTo(read.Buffer.Start);
            return new TextInput(reader, Encoding.Latin1, "", IsWhole: false) { IsRdb = true };
        }

        if (OtherFormats.BySignature(head) is { } refusal) throw new CommandException(refusal);
        var marked = Array.Find(Marked, known => head.AsSpan().StartsWith(known.Preamble));
        var mark = marked?.Preamble.Length ?? 0;
        var found = marked ?? encoding ?? Unmarked(head);
        var isWhole = read.IsCompleted && read.Buffer.Length <= SampleLength;
        reader.AdvanceTo(read.Buffer.GetPosition(mark));
        return new TextInput(reader, found, found.GetString(head.AsSpan(mark)), isWhole);
    }

    /// <summary>The text of a whole file that is not compressed. Null if it is not valid UTF-8, UTF-16 or UTF-32.</summary>
    public static string? Decode(byte[] file)
    {
        var marked = Array.Find(Marked, known => file.AsSpan().StartsWith(known.Preamble));
        var text = (marked ?? Unmarked(file[..Math.Min(file.Length, SampleLength)])).GetString(file.AsSpan(marked?.Preamble.Length ?? 0));
        return text.Contains(Invalid, StringComparison.Ordinal) ? null : text;
    }

    /// <summary>An encoding by the name that people know it by.</summary>
    /// <exception cref="CommandException">There is none of this name.</exception>
    public static Encoding EncodingOf(string name)
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        var number = name.StartsWith("cp", StringComparison.OrdinalIgnoreCase) ? name[2..] : name;
        try
        {
            var (encoder, decoder) = (EncoderFallback.ExceptionFallback, new DecoderReplacementFallback(Invalid));
            return int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var page)
                ? Encoding.GetEncoding(page, encoder, decoder) : Encoding.GetEncoding(name, encoder, decoder);
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            throw new CommandException(
                $"'{name}' is no known encoding: use a name such as windows-1252, iso-8859-2, shift_jis or utf-16.",
                ExitCode.WrongCommandLine);
        }
    }

    /// <summary>The same input without the first characters of its sample.</summary>
    public async Task<TextInput> SkipAsync(int count, CancellationToken cancellationToken)
    {
        if (count == 0) return this;
        var length = Encoding.GetByteCount(Sample.AsSpan(0, count));
        var read = await Reader.ReadAtLeastAsync(length, cancellationToken);
        Reader.AdvanceTo(read.Buffer.GetPosition(length));
        return this with { Sample = Sample[count..] };
    }

    public Stream ToUtf8() => Encoding.CodePage == Encoding.UTF8.CodePage ? Reader.AsStream()
        : Encoding.CreateTranscodingStream(Reader.AsStream(), Encoding, Encoding.UTF8);

    public TextReader ToText() =>
        new StreamReader(Reader.AsStream(), Encoding, detectEncodingFromByteOrderMarks: false, bufferSize: SampleLength / 8);

    /// <summary>Text in UTF-16 is full of zero bytes, also where it lacks the mark; in UTF-8 and code pages there is none.</summary>
    private static Encoding Unmarked(byte[] head)
    {
        var even = head.Where(static (value, i) => value == 0 && i % 2 == 0).Count();
        var odd = head.AsSpan().Count((byte)0) - even;
        return EncodingOf(odd > even && odd > head.Length / 8 ? "utf-16" : even > odd && even > head.Length / 8 ? "utf-16BE" : "utf-8");
    }
}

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

    /// <summary>Whether a file has the header of RDB, or is cut off within it.</summary>
    public static bool IsRdb(byte[] head) =>
        Regex.IsMatch(Encoding.Latin1.GetString(head), @"^(REDIS[0-9]{4}|VALKEY[0-9]{3}|(REDIS|VALKEY)[0-9]*\z)");

    /// <summary>The refusal of a file by its first bytes; null if they are no known signature.</summary>
    public static string? BySignature(byte[] head) => Find(Signatures, Encoding.Latin1.GetString(head));

    /// <summary>The refusal of a file that is neither JSON nor a table; null if nothing is known of it.</summary>
    public static string? ByContent(string sample) => Find(Guesses, sample);

    private static string? Find((Regex Start, string Name)[] formats, string head) =>
        Array.Find(formats, format => format.Start.IsMatch(head)).Name is { } name
            ? $"This is {name}. An import reads JSON, JSON lines, CSV and RDB, plain or with gzip: unpack or convert the file first."
            : null;

    private static (Regex, string) Of(string start, string name) =>
        (new Regex($"^(?:{start})", RegexOptions.Singleline | RegexOptions.ExplicitCapture), name);
}
