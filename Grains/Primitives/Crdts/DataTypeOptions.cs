namespace OrleansKv.DataTypes;

/// <summary>Limits of CRDTs: counters, registers, sets and maps. They bind clients, never repairs.</summary>
public sealed record DataTypeOptions
{
    /// <summary>
    /// How long a retried operation counts once, unless a partition lasts longer. A node uses at least the sum of
    /// <see cref="CoordinationOptions.MaxRequestTimeout"/>, <see cref="CoordinationOptions.RequestTimeout"/> and
    /// <see cref="VersioningOptions.MaxClockDrift"/>. 1 s to 1 day; default 10 min.
    /// </summary>
    public TimeSpan Remember { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Elements, registers and counters that a value has at most. 1 to 10,000,000; default 100,000.</summary>
    public int MaxElements { get; init; } = 100_000;

    /// <summary>The longest element of a set, and the longest name of a field, in bytes as UTF-8. 1 to 900; default 512.</summary>
    public int MaxElementBytes { get; init; } = 512;

    /// <summary>How deeply maps may nest. 1 to 32; default 8.</summary>
    public int MaxDepth { get; init; } = 8;

    /// <summary>Elements and fields that one request may change. 1 to 100,000; default 1,000.</summary>
    public int MaxOperations { get; init; } = 1_000;

    /// <summary>The largest value that is read as a whole, in bytes. 1 KiB to 64 MiB; default 16 MiB.</summary>
    public int MaxBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>The options as a node uses them, with <see cref="Remember"/> as long as its other settings need it.</summary>
    internal DataTypeOptions For(CoordinationOptions coordination, VersioningOptions versioning)
    {
        // An increment is made again until its request ends. It may be summed up by a request that began before that, by another clock.
        var least = coordination.MaxRequestTimeout + coordination.RequestTimeout + versioning.MaxClockDrift;
        return Remember >= least ? this : this with { Remember = least };
    }

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value is out of bounds; the message names it.</exception>
    public void Validate()
    {
        OptionRange.Check(Remember, TimeSpan.FromSeconds(1), TimeSpan.FromDays(1));
        OptionRange.Check(MaxElements, 1, 10_000_000);
        OptionRange.Check(MaxElementBytes, 1, CellNames.MaxPathBytes);
        OptionRange.Check(MaxDepth, 1, 32);
        OptionRange.Check(MaxOperations, 1, 100_000);
        OptionRange.Check(MaxBytes, 1024, 64 * 1024 * 1024);
    }
}
