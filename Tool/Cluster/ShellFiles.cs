using OrleansKv.Silo;
using OrleansKv.Silo.Up;

namespace OrleansKv.Tool;

/// <summary>The files of a cluster's directory. Settings are bash assignments, which earlier releases read and write too.</summary>
internal static class ShellFiles
{
    /// <summary>The lines of a file; none if it is missing. Another command may delete it at any time.</summary>
    public static string[] Lines(string path)
    {
        try
        {
            return File.ReadAllLines(path);
        }
        catch (FileNotFoundException)
        {
            return [];
        }
    }

    /// <summary>The last lines of a log.</summary>
    public static string Tail(string path, int lines) => File.Exists(path) ? string.Join('\n', File.ReadLines(path).TakeLast(lines)) : "";

    /// <summary>Replaces a file atomically, as the supervisor may be reading it. Only its owner can read it: it may hold secrets.</summary>
    public static void Write(string path, params IEnumerable<string> lines)
    {
        File.Delete($"{path}.new");
        using (var file = new StreamWriter(OwnFile.Open($"{path}.new", FileMode.CreateNew)))
            foreach (var line in lines) file.WriteLine(line);
        File.Move($"{path}.new", path, overwrite: true);
    }

    public static string Quote(string text) => text == "" ? "\"\"" : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <summary>Quotes the value of NAME=VALUE.</summary>
    public static string Assignment(string setting) => setting.Split('=', 2) is [var name, var value] ? $"{name}={Quote(value)}" : "";

    /// <summary>The variables that a file sets. Bash reads it, because earlier releases used all its forms of quoting.</summary>
    public static async Task<Dictionary<string, string>> ReadAsync(string path)
    {
        if (!File.Exists(path)) return [];
        var start = Programs.Piped("bash", "--norc", "-ac", """. "$0" 2>/dev/null && env -0 -u PWD -u SHLVL -u _""", path);
        start.Environment.Clear();
        var (code, said) = await Programs.RunAsync(start);
        if (code != 0) throw new IOException($"bash cannot read {path}. {said}");
        return said.Split('\0')[..^1].Select(static each => each.Split('=', 2))
            .ToDictionary(static pair => pair[0], static pair => pair[1]);
    }
}
