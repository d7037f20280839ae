using System.Text.RegularExpressions;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Compiler;

/// <summary>Rewrites Lua 5.1 for LuaCSharp, which reads Lua 5.2, and refuses what could take long to compile.</summary>
internal static partial class LuaDialect
{
    public const int MaxBytes = 1 << 20;
    public const int MaxTokens = 64_000;

    /// <summary>Names, keywords and literals. The compiler cannot be interrupted, and its time may grow with their square.</summary>
    public const int MaxWords = 16_000;

    private const string Renamed = "__in_5_1";

    // LuaCSharp's messages hold these as the characters from 256 on.
    private static readonly string[] TokenNames = ("and break do else elseif end false for function goto if in local nil not or repeat "
        + "return then true until while .. ... == >= <= ~= :: <eof> <number> <name> <string>").Split(' ');

    public static void CheckLength(int bytes, string name)
    {
        if (bytes > MaxBytes)
            throw new LuaError($"{LuaChunk.Position(name, 1)}the script has more than {MaxBytes} bytes") { IsLimit = true };
    }

    public static string Translate(string source, string name, LuaMeter? meter)
    {
        CheckLength(source.Length, name);
        meter?.Spend(2000 + 16L * source.Length);
        var (output, end, tokens, words) = (new List<string>(), 0, new List<string>(), 0L);
        var (usesArg, inParameters) = (ArgName().IsMatch(source), false);
        foreach (var match in Token().EnumerateMatches(source))
        {
            var token = source.Substring(match.Index, match.Length);
            if (token is ['-', '-', ..]) continue;

            // LuaCSharp needs a space after a hexadecimal number, and before a token that it quotes in a message.
            output.Add($"{source[end..match.Index]} {(token is ['"' or '\'', ..] ? Escape().Replace(token, "$1$2") : token)} ");
            tokens.Add(token);
            end = match.Index + match.Length;
            var isNumber = token is [>= '0' and <= '9', ..] or ['.', >= '0' and <= '9', ..];
            if (isNumber && LuaNumbers.Parse(token) is null) throw Error($"malformed number near '{token}'");
            if (isNumber || char.IsAsciiLetter(token[0]) || token is ['_' or '"' or '\'', ..] or ['[', _, ..]) words++;
            if (words > MaxWords) throw Error($"the script has more than {MaxWords} names, keywords and literals", isLimit: true);
            if (tokens.Count > MaxTokens) throw Error($"the script has more than {MaxTokens} tokens", isLimit: true);
            if (token is "goto" or "_ENV") output[^1] = $"{output[^1][..^1]}{Renamed} ";
            if (usesArg && inParameters && tokens is [.., "...", ")"]) output[^1] += "local arg={n=_ENV.select('#',...),...};";
            inParameters = token == "function" || (inParameters && token != ")");
        }
        meter?.Spend(32L * tokens.Count + words * words / 4);
        foreach (var index in AssignmentRepair.VariablesToCopy(tokens)) output[index] += $".{AssignmentRepair.CopyField} ";
        return string.Concat(output) + source[end..];

        LuaError Error(string message, bool isLimit = false) =>
            new(LuaChunk.Position(name, source.AsSpan(0, end).Count('\n') + 1) + message) { IsLimit = isLimit };
    }

    public static bool IsName(string token) =>
        (char.IsAsciiLetter(token[0]) || token[0] == '_') && (token == "goto" || !TokenNames.Contains(token));

    /// <summary>What a string in the compiled code stands for.</summary>
    public static string Constant(string text) =>
        text is "goto" + Renamed or "_ENV" + Renamed ? text[..^Renamed.Length]
        : text == AssignmentRepair.CopyField ? AssignmentRepair.CopyField
        : text;

    public static string Reword(string message, string? near)
    {
        if (message is [var token, ' ', ..]) message = $"'{(token < 256 ? $"{token}" : TokenNames[token - 256])}'{message[1..]}";
        if (message == "syntax error") message = "'=' expected";
        if (message.Contains("Go levels")) return "chunk has too many syntax levels";
        return string.IsNullOrEmpty(near) ? message : $"{message} near {(near[0] == '\'' ? near : $"'{near}'")}";
    }

    [GeneratedRegex(
        """
        (?:--)? \[ (=*) \[ .*? (?: \]\1\] | \z )
        | -- [^\r\n]*
        | (["']) (?> (?: [^"'\\\r\n]+ | \\ (?: \r\n | \n\r | . ) | (?!\2) ["'] )* ) \2?
        | \.? [0-9] [0-9.]* (?: [eE] [+-]? )? [0-9A-Za-z_]*
        | [0-9A-Za-z_]+ | \.{2,3} | [=~<>]= | \S
        """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline)]
    private static partial Regex Token();

    // Lua 5.1 drops the backslash of an escape that it does not know.
    [GeneratedRegex("""(\\[abfnrtv0-9\\"'\r\n])|\\(.)""")]
    private static partial Regex Escape();

    // Lua 5.1 also offers variable arguments as a table of this name.
    [GeneratedRegex(@"\barg\b")]
    private static partial Regex ArgName();
}
