using OrleansKv.Commands.Data.FromRedis.Rdb;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Versioning;

namespace OrleansKv.Commands.Data.Files;

/// <summary>A key as a file has it.</summary>
/// <remarks><paramref name="Values"/>: its values: several where it has siblings.</remarks>
internal sealed record Entry(string Bucket, string Key, ImmutableArray<EntryValue> Values)
{
    /// <summary>Marks the properties of a bucket. They are the value of the empty key, which no bucket has.</summary>
    public const string PropertiesType = "application/vnd.orleanskv.bucket+json";

    /// <summary>The most values of a key that are read.</summary>
    public const int MaxValues = 2 * VersioningOptions.MaxSiblingsLimit;

    /// <summary>Whether a value with the media type of an operation is only bytes. Files write it as a single sibling.</summary>
    public bool IsLiteral { get; init; }

    /// <summary>The Redis key that it was made of, with its exact expiry; null for other sources.</summary>
    public RedisKey? Origin { get; init; }

    /// <summary>A hash that tells the records of a database apart, even if they get the same key; null for other sources.</summary>
    public ulong? RecordId { get; init; }

    /// <summary>Whether this is no key but the properties of its bucket.</summary>
    public bool IsProperties => Key.Length == 0 && Values is [{ ContentType: PropertiesType }];

    /// <summary>About how many bytes it has.</summary>
    public long Length => Bucket.Length + Key.Length + Values.Sum(static value => value.Bytes.Length + (value.ContentType?.Length ?? 0L));

    /// <summary>Whether its text is written in base64 too. Escapes could make it six times as long, and too long to be read.</summary>
    public bool IsLarge => Length > 24 << 20;

    /// <summary>The properties of a bucket, in JSON as the API has them.</summary>
    public static Entry OfProperties(string bucket, byte[] json) => new(bucket, "", [new EntryValue(json, PropertiesType, null)]);
}

/// <summary>A value as a file has it.</summary>
/// <param name="Bytes">The bytes.</param>
/// <param name="ContentType">Its media type; null: none.</param>
/// <param name="Expires">When it expires; <see cref="Never"/>: not at all; null: the file does not say, and the bucket decides.</param>
internal readonly record struct EntryValue(ReadOnlyMemory<byte> Bytes, string? ContentType, DateTimeOffset? Expires)
{
    /// <summary>What files say of a value that lives for ever.</summary>
    public const string NeverText = "none";

    /// <summary>What the store says of a value without a media type.</summary>
    public const string NoContentType = "application/octet-stream";

    /// <summary>Stands for no end.</summary>
    public static readonly DateTimeOffset Never = DateTimeOffset.MaxValue;
}

/// <summary>What became of a piece of a file: an entry, or a problem.</summary>
/// <param name="Line">The line that it begins in, from 1; 0 in Redis data.</param>
/// <param name="Entry">What was read; null when that failed.</param>
/// <param name="Problem">Why it failed: a sentence, with the column in front.</param>
/// <param name="Unread">In what a cluster streams, a key whose value the cluster could not read; else null.</param>
internal readonly record struct FileRow(long Line, Entry? Entry, string? Problem, string? Unread = null);

/// <summary>What fields mean alike in all formats.</summary>
internal static partial class FieldText
{
    private const string Form = "yyyy-MM-dd'T'HH:mm:ss.FFF'Z'";

    /// <summary>An expiry as files have it.</summary>
    public static string OfExpiry(DateTimeOffset expires) =>
        expires == EntryValue.Never ? EntryValue.NeverText : expires.UtcDateTime.ToString(Form, CultureInfo.InvariantCulture);

    /// <summary>Reads an expiry. A date that may mean two days, or a time of no place, is refused.</summary>
    public static bool TryReadExpiry(string text, out DateTimeOffset? expires)
    {
        expires = null;
        if (string.IsNullOrWhiteSpace(text)) return true;
        if (text.Trim().Equals(EntryValue.NeverText, StringComparison.OrdinalIgnoreCase))
        {
            expires = EntryValue.Never;
            return true;
        }

        if (!Iso().IsMatch(text) || !DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time))
            return false;
        expires = time;
        return true;
    }

    /// <summary>What an expiry must look like, for messages.</summary>
    public static string ExpiryProblem(string text) =>
        $"'{Short(text)}' is no time: write it as 2026-12-31T00:00:00Z, or {EntryValue.NeverText}.";

    /// <summary>Text of a file as a message quotes it.</summary>
    public static string Short(string text) => TerminalText.OneLine(TerminalText.Cut(text, 60).Replace(TextInput.Invalid, "?"));

    /// <summary>The first names of columns or fields, for messages.</summary>
    public static string Names(IEnumerable<string> names) =>
        string.Join(", ", names.Take(31).Select(static (name, i) => i < 30 ? $"'{Short(name)}'" : "…").DefaultIfEmpty("none"));

    [GeneratedRegex(@"^\s*\d{4}-\d{2}-\d{2}[T ]\d{2}:\d{2}(:\d{2}(\.\d+)?)?\s?(Z|[+-]\d{2}:?\d{2})\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex Iso();
}

/// <summary>How to read files of keys.</summary>
/// <param name="Bucket">The bucket of all keys; null: the files say it.</param>
/// <param name="Format">Their form; null: the first character tells.</param>
/// <param name="Encoding">Their encoding if they do not say it; null: UTF-8.</param>
/// <param name="KeyColumn">The column or field that has the keys; null: a usual one.</param>
/// <param name="ValueColumn">The column or field that has the values; null: the usual one, or all.</param>
internal sealed partial record EntryFile(string? Bucket, FileFormat? Format, Encoding? Encoding, string? KeyColumn, string? ValueColumn)
{
    /// <summary>The only table of a DynamoDB batch that is read; null: all.</summary>
    public string? Table { get; init; }

    /// <summary>Hears what the user should know of a file, though its rows can be imported.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>Whether the user has asked for a part of the data: a page of a dump, a shard, or one of the items with a key.</summary>
    public bool AllowsPart { get; init; }

    /// <summary>Hears that the file is a dump, before its first row.</summary>
    public Action<JsonEnvelope>? FoundDump { get; init; }

    /// <summary>Reads a file of text.</summary>
    /// <exception cref="CommandException">The file as a whole cannot be understood.</exception>
    /// <exception cref="InvalidDataException">Its gzip data is damaged.</exception>
    public async Task<IAsyncEnumerable<FileRow>> ReadAsync(TextInput input, CancellationToken cancellationToken)
    {
        var block = CodeBlock.Find(input, HasRows);
        input = await input.SkipAsync(block.Start, cancellationToken);
        if (string.IsNullOrWhiteSpace(input.Sample) && input.IsWhole && block.LinesAbove <= 1) return AsyncEnumerable.Empty<FileRow>();
        var sample = block.ContentOf(input.Sample);
        if (Format == FileFormat.Jsonl || (Format is null && JsonStart().IsMatch(sample.AsSpan().TrimStart())))
        {
            var (bytes, records, line) = (new InputBuffer(input.ToUtf8()), new JsonRecords(this), block.LinesAbove + 1);
            var envelope = await JsonEnvelope.FindAsync(bytes, this, cancellationToken);
            if (Table is not null && envelope is null) throw NoTables();
            if (envelope is not null) FoundDump?.Invoke(envelope);
            return envelope is not null || JsonArrayReader.Suits(sample)
                ? new JsonArrayReader(envelope, line).ReadAsync(bytes, records, cancellationToken)
                : JsonLinesReader.ReadAsync(bytes, line, records, cancellationToken);
        }

        var layout = CsvLayout.Find(sample, KeyColumn, input.IsWhole || sample.Length < input.Sample.Length);
        if (Table is not null) throw NoTables();
        return new CsvEntryReader(layout, Bucket, ValueColumn).ReadAsync(input.ToText(), block, Warn, cancellationToken);
    }

    /// <summary>The refusal of a file that needs a bucket.</summary>
    public static CommandException NoBucket() =>
        new("The file does not say into which bucket its keys go: name it with --bucket.", ExitCode.WrongCommandLine);

    /// <summary>The refusal of <see cref="Table"/> for rows that belong to none.</summary>
    public static CommandException NoTables() =>
        new("--table picks a table of a DynamoDB batch, and this file has no tables. To name the bucket, use --bucket.");

    /// <summary>Whether text is data, and not prose.</summary>
    private bool HasRows(string text) =>
        text.Split(['\r', '\n']).Any(static line => line.TrimStart(' ', '\t', '[').StartsWith('{')) || CsvLayout.IsTable(text, KeyColumn);

    /// <summary>A word in brackets starts a settings file or a title.</summary>
    [GeneratedRegex(@"^(\{|\[(?!\[?[A-Za-z][\w. -]*\]))")]
    private static partial Regex JsonStart();
}

/// <summary>The forms of files of keys.</summary>
internal enum FileFormat
{
    /// <summary>JSON lines. An import reads other JSON under this name too.</summary>
    Jsonl,

    /// <summary>CSV, also with semicolons or tabs.</summary>
    Csv,
}

/// <summary>Writes a file of keys, one after the other.</summary>
internal interface IEntryWriter : IAsyncDisposable
{
    ValueTask WriteAsync(Entry entry, CancellationToken cancellationToken);

    /// <summary>Writes what is still kept back.</summary>
    Task FlushAsync(CancellationToken cancellationToken);
}
