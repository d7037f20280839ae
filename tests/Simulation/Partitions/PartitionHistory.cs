namespace OrleansKv.Simulation.Partitions;

/// <summary>A request that changes a partition, from its first attempt to its last.</summary>
internal class PartitionChange(string bucket, TimeSpan start)
{
    public string Bucket => bucket;

    public TimeSpan Start => start;

    /// <summary>When it was acknowledged; the highest time if it never was.</summary>
    public TimeSpan End { get; set; } = TimeSpan.MaxValue;

    /// <summary>Whether each attempt has said that it had no effect.</summary>
    public bool IsNotDone { get; set; }

    public bool MayHaveHappenedBy(TimeSpan time) => !IsNotDone && start <= time;
}

/// <summary>Gives keys their only value: a put, a transaction, or an append. No two values of a run are the same.</summary>
internal sealed class PartitionWrite(string bucket, TimeSpan start, string prefix, string[] values) : PartitionChange(bucket, start)
{
    /// <summary>The partition and its separator.</summary>
    public string Prefix => prefix;

    public string[] Values => values;

    /// <summary>The key of each value; null for an append.</summary>
    public string[]? Keys { get; init; }

    public long? Expect { get; init; }

    /// <summary>The first value's number, by each answer to an append.</summary>
    public List<long> Numbers { get; } = [];
}

/// <summary>A delete of one key, or a trim.</summary>
internal sealed class PartitionRemoval(string bucket, TimeSpan start, KeyInterval keys) : PartitionChange(bucket, start)
{
    public KeyInterval Keys => keys;
}

/// <summary>A page, or the read of one key.</summary>
/// <param name="Bucket">Its bucket.</param>
/// <param name="Start">When it was asked for.</param>
/// <param name="End">When it came.</param>
/// <param name="Keys">The keys of which it tells whether they have a value.</param>
/// <param name="Rows">Those that have. The values are null in a page of names.</param>
internal sealed record SeenPage(string Bucket, TimeSpan Start, TimeSpan End, KeyInterval Keys, List<(string Key, string? Value)> Rows);

/// <summary>What the clients of partitions did and saw.</summary>
internal sealed class PartitionHistory
{
    public const string Linearizable = "ordered", Strong = "ordered-strong", Separator = "/";

    public List<PartitionWrite> Writes { get; } = [];

    public List<PartitionRemoval> Removals { get; } = [];

    /// <summary>In the order of their ends.</summary>
    public List<SeenPage> Pages { get; } = [];

    /// <summary>Each append with the number of its first value, by each answer and each page that has told it.</summary>
    public IEnumerable<(PartitionWrite Append, long First)> Numbered()
    {
        var appends = Writes.Where(static write => write.Keys is null).ToList();
        var byValue = appends.SelectMany(static append => append.Values.Select((value, i) => (value, append, i)))
            .ToDictionary(static each => each.value);
        var seen = from row in Pages.SelectMany(static page => page.Rows)
                   where row.Value is not null && byValue.ContainsKey(row.Value)
                   let entry = byValue[row.Value!]
                   select (entry.append, PartitionNames.NumberOf(row.Key, entry.append.Prefix) - entry.i);
        return appends.SelectMany(static append => append.Numbers.Select(first => (append, first))).Concat(seen).Distinct();
    }
}
