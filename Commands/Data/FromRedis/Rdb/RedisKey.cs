using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.FromRedis.Rdb;

/// <summary>A key as a Redis has it. The expiry is in Unix milliseconds.</summary>
internal sealed record RedisKey(long Database, RdbString Name, RedisValue Value, long? ExpiresAt)
{
    /// <summary>The name in quotation marks, with the escapes that redis-cli reads.</summary>
    public static string Quote(RdbString name)
    {
        var text = new StringBuilder("\"");
        for (ReadOnlySpan<byte> rest = name.Bytes; !rest.IsEmpty;)
        {
            var character = Rune.DecodeFromUtf8(rest, out var rune, out var length) == OperationStatus.Done ? rune.ToString() : null;
            if (character is "\"" or "\\") text.Append('\\');
            text.Append(character is not null && TerminalText.OneLine(character) == character
                ? character : string.Concat(rest[..length].ToArray().Select(static value => $"\\x{value:x2}")));
            rest = rest[length..];
        }

        return text.Append(name.IsWhole ? "\"" : "\"…").ToString();
    }

    public override string ToString() => $"database {Database}, key {Quote(Name)}";
}

/// <summary>A value in its stored form, or why it has none. With neither, nothing is left of it.</summary>
internal readonly record struct RedisValue(byte[]? Bytes, string? MediaType = null, string? Problem = null)
{
    public static RedisValue Unfit(string problem) => new(null, null, problem);

    public static RedisValue TooLarge(string what, long bytes, int limit) =>
        Unfit($"too large: {what} {bytes:N0} bytes, and the limit is {limit:N0} (Kv:Coordination:MaxValueBytes).");
}
