using System.Text.RegularExpressions;
using OrleansKv.Infra;

namespace OrleansKv.Tool;

/// <summary>The code in a README, in its order.</summary>
/// <param name="path">The file, from the repository's root.</param>
internal sealed partial class Readme(string path)
{
    private readonly string _text = File.ReadAllText(Path.Combine(RepositoryFiles.Root, path));

    /// <summary>The blocks of a language.</summary>
    public string[] Blocks(string language) => [.. Block().Matches(_text).Where(block => block.Groups[1].Value == language).Select(static block => block.Groups[2].Value)];

    [GeneratedRegex(@"^```(\w+)\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Block();
}
