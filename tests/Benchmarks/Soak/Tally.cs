using System.Collections.Concurrent;

namespace OrleansKv.Benchmarks.Soak;

/// <summary>Counts troubles by kind, and keeps the first example of each. Safe for concurrent use.</summary>
internal sealed class Tally
{
    private const int ExampleLength = 300;

    private readonly ConcurrentDictionary<string, (long Count, string Example)> _kinds = new();

    public long Count => _kinds.Values.Sum(static kind => kind.Count);

    public void Add(string kind, string example) =>
        _kinds.AddOrUpdate(kind, (1, example), static (_, known) => (known.Count + 1, known.Example));

    public void Print(string title)
    {
        Console.WriteLine($"{title}: {Count:N0}");
        foreach (var (kind, (count, example)) in _kinds.ToArray().OrderByDescending(static each => each.Value.Count))
            Console.WriteLine($"  {count:N0} of {kind}: {example[..Math.Min(example.Length, ExampleLength)].ReplaceLineEndings(" ")}");
    }
}
