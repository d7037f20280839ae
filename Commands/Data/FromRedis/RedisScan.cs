using OrleansKv.Commands.Data.FromRedis.Rdb;
using OrleansKv.Primitives.Rules;
using OrleansKv.Redis;

namespace OrleansKv.Commands.Data.FromRedis;

/// <summary>Reads a server key by key, with SCAN and DUMP. The clock is the cluster's, in Unix milliseconds.</summary>
internal sealed partial class RedisScan(RedisConnection server, ImportLimits limits, Func<long> clock, CancellationToken cancellationToken)
{
    private const int MostDatabases = 65_536;
    private const long NoKey = -2;

    private long _selected;

    /// <summary>Complete after the last key.</summary>
    public Omissions Omissions { get; } = new();

    /// <summary>Whether an error of SELECT says that there is no such database.</summary>
    public static bool IsBeyondLastDatabase(string error) => LastDatabase().IsMatch(error);

    /// <summary>The databases that may have keys.</summary>
    public List<long> FindDatabases()
    {
        if (server.Call("INFO", "keyspace").Text is var info && info.StartsWith("# Keyspace", StringComparison.Ordinal))
            return [.. DatabaseLine().Matches(info).Select(static line => long.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture))];
        // An ACL without SYNC often lacks INFO too.
        string? error = null;
        while (_selected < MostDatabases && (error = server.Call("SELECT", $"{_selected + 1}").Error) is null) _selected++;
        return IsBeyondLastDatabase(error ?? "") ? [.. Enumerable.Sequence(0, _selected, 1)] : throw new CommandException(
            "Neither INFO nor SELECT tells which databases the server has. Allow one of them, or name a database in the URL, as /0.");
    }

    /// <summary>Asks for what a snapshot would show besides keys. Returns false if the user may not see the functions.</summary>
    public bool FindOmissions()
    {
        // Modules have no common command for their data. A server without the search module answers an error, which has no items.
        foreach (var index in server.Call("FT._LIST").Items) Omissions.Add($"The search index '{index.Text}' is left out.");
        var libraries = server.Call("FUNCTION", "LIST");
        foreach (var library in libraries.Items) Omissions.AddLibrary(library.FieldOf("library_name")?.Text ?? "");
        return libraries.Error?.StartsWith("NOPERM", StringComparison.Ordinal) != true;
    }

    public IEnumerable<RedisKey> Read(List<long> databases)
    {
        server.BufferInput();
        // A replica in a cluster answers MOVED without it. Other servers refuse it.
        server.Call("READONLY");
        bool? hasExactExpiry = null;
        foreach (var database in databases)
        {
            if (database != _selected && server.Call("SELECT", $"{database}").Error is { } error) throw Refused("SELECT", error);
            _selected = database;
            var cursor = "0"u8.ToArray();
            do
            {
                server.Queue("SCAN"u8.ToArray(), cursor, "COUNT"u8.ToArray(), "256"u8.ToArray());
                var page = server.Read(RequestRules.MaxKeyBytes);
                if (page.Items is not [var next, { Items: var names }]) throw Refused("SCAN", page.Error);
                cursor = next.Value.Bytes;
                if (names.Length == 0) continue;
                // Redis 6 has only PTTL.
                hasExactExpiry ??= server.Call("PEXPIRETIME", "").Error is not { } reason || IsAboutKey(reason);
                foreach (var key in ReadPage(Array.ConvertAll(names, static name => name.Value), hasExactExpiry.Value)) yield return key;
            }
            while (cursor is not [(byte)'0']);
        }
    }

    private static Exception Refused(string command, string? error) =>
        error is null ? RedisConnection.Unexpected() : new CommandException($"The server refused {command}: {error}");

    private static bool IsAboutKey(string error) => KeyError().IsMatch(error);

    private IEnumerable<RedisKey> ReadPage(RdbString[] names, bool hasExactExpiry)
    {
        var (command, since) = hasExactExpiry ? ("PEXPIRETIME", 0) : ("PTTL", clock());
        foreach (var name in names.Where(static name => name.IsWhole))
        {
            server.Queue("DUMP"u8.ToArray(), name.Bytes);
            server.Queue(Encoding.ASCII.GetBytes(command), name.Bytes);
        }

        foreach (var name in names)
        {
            if (!name.IsWhole)
            {
                yield return new(_selected, name, RedisValue.Unfit("its name is too long."), null);
                continue;
            }

            var (value, expiry) = (ReadValue(), server.Read());
            if (expiry.Number is null) value = Unread(command, expiry.Error);
            long? expiresAt = expiry.Number is >= 0 and var time ? since + Math.Min(time, long.MaxValue - since) : null;
            yield return new(_selected, name, expiry.Number == NoKey ? default : value, expiresAt);
        }
    }

    private RedisValue ReadValue()
    {
        var line = server.ReadLine();
        if (line[0] == '-') return Unread("DUMP", line[1..]);
        if (RedisConnection.LengthOf(line, '$') is not (>= 0 and var length)) return default;
        var input = new RdbInput(server.Input, length, cancellationToken);
        var value = new RdbReader(input, limits.MaxValueBytes, clock(), limits.MaxCollectionBytes) { Omissions = Omissions }.ReadDump();
        input.Skip(length - input.Position);
        return value;
    }

    private static RedisValue Unread(string command, string? error) => error is not null && IsAboutKey(error)
        ? RedisValue.Unfit($"the server refused to read it: {error}") : throw Refused(command, error);

    [GeneratedRegex("^db([0-9]{1,9}):", RegexOptions.Multiline)]
    private static partial Regex DatabaseLine();

    [GeneratedRegex("out of range|invalid DB index|cluster mode")]
    private static partial Regex LastDatabase();

    [GeneratedRegex("^(MOVED|ASK|NOPERM.* access .*key)")]
    private static partial Regex KeyError();
}
