using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.FromRedis.Rdb;

/// <summary>What a Redis has that an import cannot bring over, apart from whole keys. Each is named once.</summary>
internal sealed class Omissions
{
    private const int Most = 100;

    private readonly List<string> _sentences = [];

    public IReadOnlyList<string> Sentences => _sentences;

    public void Add(string sentence)
    {
        sentence = TerminalText.OneLine(sentence);
        if (_sentences.Count < Most && !_sentences.Contains(sentence)) _sentences.Add(sentence);
    }

    /// <summary>Functions are code, but Redis stores them like data, and applications expect them to be there.</summary>
    public void AddLibrary(string name) => Add($"The function library '{name}' is left out, since OrleansKv has no FCALL.");
}
