namespace OrleansKv.Silo.Data.Files;

/// <summary>How to read files of keys.</summary>
/// <param name="Bucket">The bucket of all keys; null: the files say it.</param>
/// <param name="Format">Their form; null: the first character tells.</param>
/// <param name="Encoding">Their encoding if they do not say it; null: UTF-8.</param>
/// <param name="KeyColumn">The column or field that has the keys; null: a usual one.</param>
/// <param name="ValueColumn">The column or field that has the values; null: the usual one, or all.</param>
internal sealed partial record EntryFile(string? Bucket, FileFormat? Format, Encoding? Encoding, string? KeyColumn, string? ValueColumn)
{
    /// <summary>Reads a file.</summary>
    /// <exception cref="CommandException">The file as a whole cannot be understood.</exception>
    /// <exception cref="InvalidDataException">Its gzip data is damaged.</exception>
    public async Task<IAsyncEnumerable<FileRow>> ReadAsync(Stream stream, CancellationToken cancellationToken)
    {
        var input = await TextInput.OpenAsync(stream, Encoding, cancellationToken);
        var start = input.Sample.AsSpan().TrimStart();
        if (start.IsEmpty && input.IsWhole) return AsyncEnumerable.Empty<FileRow>();
        if (Format == FileFormat.Jsonl || (Format is null && JsonStart().IsMatch(start)))
        {
            var (bytes, records) = (input.ToUtf8(), new JsonRecords(this));
            return JsonArrayReader.For(input.Sample)?.ReadAsync(bytes, records, cancellationToken)
                ?? JsonLinesReader.ReadAsync(bytes, records, cancellationToken);
        }

        var layout = CsvLayout.Find(input.Sample, KeyColumn, input.IsWhole);
        return new CsvEntryReader(layout, Bucket, ValueColumn).ReadAsync(input.ToText(), cancellationToken);
    }

    /// <summary>The refusal of a file that needs a bucket.</summary>
    public static CommandException NoBucket() =>
        new("The file does not say into which bucket its keys go: name it with --bucket.", ExitCode.WrongCommandLine);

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
