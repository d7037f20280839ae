using OrleansKv.Commands.Data.Files;
using OrleansKv.Commands.Data.FromRedis;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Import;

/// <summary>
/// The files of one import. A dump may say only at its end that it is one page of several, so all dumps are read once before any key is
/// written. Of other files, that reads only the start.
/// </summary>
internal sealed class ImportFiles(string[] names, Stream standardInput) : IDisposable
{
    /// <summary>By their place among the names, those that cannot be opened a second time.</summary>
    private readonly Dictionary<int, Stream> _pipes = [];

    public static string Describe(string name) => name == StandardStreams.Dash ? "standard input" : name;

    /// <summary>Returns a sentence for each dump that lacks rows.</summary>
    /// <exception cref="CommandException">No file has the table that was asked for.</exception>
    public async Task<List<string>> FindLacksAsync(EntryFile how, CancellationToken cancellationToken)
    {
        var dumps = new JsonEnvelope?[names.Length + 1];
        foreach (var (i, name) in names.Index().Where(static each => !RedisUrl.IsMeant(each.Item)))
        {
            var stream = Open(i);
            var pipe = name == StandardStreams.Dash || !stream.CanSeek ? new RewindableInput(stream) : null;
            await using var file = pipe is null ? stream : null;
            if (pipe is not null) _pipes[i] = pipe;
            dumps[i] = await ReadDumpAsync(pipe ?? stream, how, cancellationToken);
            pipe?.Rewind();
        }

        if (how.Table is { } table && dumps[..^1].All(static dump => dump is { HasTable: false }))
            throw new CommandException($"There is no table '{TerminalText.OneLine(table)}' with items. Nothing was imported.");
        var lacks = names.Select((name, i) => dumps[i]?.FindLack(dumps[i + 1]) is { } lack ? $"{Describe(name)}: {lack}" : null);
        return [.. lacks.OfType<string>()];
    }

    /// <summary>A file from its start, for the caller to close.</summary>
    public Stream Open(int place) => _pipes.Remove(place, out var pipe) ? pipe
        : names[place] == StandardStreams.Dash ? standardInput : File.OpenRead(names[place]);

    public void Dispose()
    {
        foreach (var pipe in _pipes.Values) pipe.Dispose();
    }

    /// <summary>Null if the file is no dump, or cannot be read to its end.</summary>
    private static async Task<JsonEnvelope?> ReadDumpAsync(Stream stream, EntryFile how, CancellationToken cancellationToken)
    {
        JsonEnvelope? dump = null;
        try
        {
            var input = await TextInput.OpenAsync(stream, how.Encoding, cancellationToken);
            if (input.IsRdb) return null;
            var rows = await (how with { Warn = null, FoundDump = found => dump = found }).ReadAsync(input, cancellationToken);
            if (dump is not null) await rows.LongCountAsync(cancellationToken);
            return dump;
        }
        catch (Exception exception) when (exception is CommandException or InvalidDataException or OutOfMemoryException)
        {
            // The import meets the same problem, and fails with it.
            return null;
        }
    }
}
