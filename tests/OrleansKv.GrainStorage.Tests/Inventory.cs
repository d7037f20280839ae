using System.Collections.Concurrent;
using System.Text.Json.Serialization;

namespace OrleansKv.GrainStorage;

/// <summary>A state as applications have them.</summary>
public sealed record Inventory
{
    public string? Name { get; set; }

    public int Count { get; set; }

    public List<string> Tags { get; set; } = [];
}

/// <summary>A state that cannot be made without a value.</summary>
[method: JsonConstructor]
public sealed class Badge(string owner)
{
    public string Owner { get; } = owner;
}

/// <summary>A state of which Orleans' JSON reads back only some values.</summary>
[GenerateSerializer]
public sealed class Lossy
{
    [Id(0)] public int Counted { get; private set; }

    [Id(1)] public bool IsOn { get; set; } = true;

    [Id(2)] public List<int> Items { get; } = [];

    [Id(3)] public ConcurrentBag<int> Bag { get; set; } = [];

    public long Age => DateTime.UtcNow.Ticks - Items.Count;

    public Lossy Count()
    {
        Counted++;
        return this;
    }
}

/// <summary>A state whose list grows with each read.</summary>
[GenerateSerializer]
public sealed class Doubling
{
    [Id(0)] public List<int> Items { get; set; } = [1];
}
