using System.Text.RegularExpressions;

namespace OrleansKv.Redis.Commands.Table;

/// <summary>A part of a row's syntax, as COMMAND DOCS reports it.</summary>
/// <param name="Name">Of a value, or in lower case of a keyword.</param>
/// <param name="Type">"string", "key", "pure-token", "oneof" or "block".</param>
/// <param name="Parts">The alternatives of a "oneof", or the sequence of a "block".</param>
/// <param name="IsOptional">Written in square brackets.</param>
/// <param name="IsRepeated">Followed by three dots.</param>
internal sealed partial record Parameter(string Name, string Type, Parameter[] Parts, bool IsOptional = false, bool IsRepeated = false)
{
    public string? Token => Type == "pure-token" ? Name.ToUpperInvariant() : null;

    public static Parameter[] Parse(string syntax) => Sequence(new(Tokens().Matches(syntax).Select(match => match.Value)));

    private static Parameter[] Sequence(Queue<string> tokens)
    {
        var parts = new List<Parameter>();
        while (tokens.TryPeek(out var token) && token is not ("|" or "]" or ")"))
        {
            tokens.Dequeue();
            if (token == "...") parts[^1] = parts[^1] with { IsRepeated = true };
            else if (token is "[" or "(") parts.Add(Alternatives(tokens) with { IsOptional = token == "[" });
            else if (char.IsUpper(token[0])) parts.Add(new(token.ToLowerInvariant(), "pure-token", []));
            else parts.Add(new(token, token is "key" or "source" or "destination" ? "key" : "string", []));
        }
        return [.. parts];
    }

    private static Parameter Alternatives(Queue<string> tokens)
    {
        var choices = new List<Parameter>();
        do choices.Add(Group("block", Sequence(tokens)));
        while (tokens.Dequeue() == "|");
        return Group("oneof", [.. choices]);
    }

    private static Parameter Group(string type, Parameter[] parts) =>
        parts is [var only] ? only : new(string.Join('_', parts.Select(part => part.Name)), type, parts);

    [GeneratedRegex(@"[\w-]+|\.\.\.|\S")]
    private static partial Regex Tokens();
}
