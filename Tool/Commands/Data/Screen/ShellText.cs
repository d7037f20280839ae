namespace OrleansKv.Silo.Data.Screen;

/// <summary>Writes a text so that a shell takes it as one word: for commands that people copy.</summary>
internal static class ShellText
{
    /// <summary>The text, in quotes where it needs them.</summary>
    public static string Of(string text) =>
        text.Length > 0
            && text.All(static c => char.IsLetterOrDigit(c) || c is '.' or '_' or '-' or '/' or ':' or '@' or '%' or '+' or ',' or '=')
            ? text : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
