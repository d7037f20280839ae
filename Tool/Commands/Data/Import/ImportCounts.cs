using System.Globalization;

namespace OrleansKv.Silo.Data.Import;

/// <summary>What an import has done so far.</summary>
internal sealed class ImportCounts
{
    private readonly long[] _outcomes = new long[Enum.GetValues<ImportOutcome>().Length];
    private long _problems;

    /// <summary>Keys and lines that were not imported.</summary>
    public long Problems => Volatile.Read(ref _problems);

    /// <summary>Keys that are done.</summary>
    public long Done => _outcomes.Sum();

    /// <summary>Counts a key.</summary>
    public void Add(ImportOutcome outcome) => Interlocked.Increment(ref _outcomes[(int)outcome]);

    /// <summary>Counts a problem, and returns how many there are.</summary>
    public long AddProblem() => Interlocked.Increment(ref _problems);

    /// <summary>How many keys came to this.</summary>
    public long Of(ImportOutcome outcome) => Volatile.Read(ref _outcomes[(int)outcome]);

    /// <summary>As a sentence.</summary>
    public override string ToString()
    {
        (long Count, string Name)[] counts =
        [
            (Of(ImportOutcome.Written), "written"), (Of(ImportOutcome.Unchanged), "the same already"),
            (Of(ImportOutcome.Kept), "kept as they were"), (Of(ImportOutcome.Expired), "expired"),
            (Of(ImportOutcome.Configured), "bucket(s) configured"), (Problems, "not imported"),
        ];
        var parts = counts.Where(static (part, i) => i == 0 || part.Count > 0).Select(static part => $"{part.Count:N0} {part.Name}");
        return string.Join(", ", parts);
    }
}

/// <summary>What became of a key that was imported.</summary>
internal enum ImportOutcome
{
    /// <summary>It was written, and the cluster has acknowledged it.</summary>
    Written,

    /// <summary>The cluster had the same already.</summary>
    Unchanged,

    /// <summary>It had another value, which was to stay.</summary>
    Kept,

    /// <summary>It had expired before it could be written.</summary>
    Expired,

    /// <summary>It was no key but the properties of a bucket, and they were changed.</summary>
    Configured,
}
