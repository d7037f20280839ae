namespace OrleansKv.Changes;

/// <summary>How far back change feeds reach, and how many may watch them.</summary>
public sealed record ChangesOptions
{
    /// <summary>How long a change is kept. A cursor that has not passed it by then expires. 1 s to 365 days; default 1 day.</summary>
    public TimeSpan Retention { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// The size of one bucket's journal on one node. A change takes its key and about 9 bytes. 4 KiB to 4 GiB; default 256 MiB.
    /// </summary>
    public long MaxBytes { get; init; } = 256 << 20;

    /// <summary>Requests for changes that a node serves at once; more fail as overloaded. 1 to 1,000,000; default 10,000.</summary>
    public int MaxWatchers { get; init; } = 10_000;

    /// <summary>
    /// How long the nodes keep the history for a repository's next increment. After that it is a full backup. 1 s to 365 days; default 8
    /// days.
    /// </summary>
    public TimeSpan BackupRetention { get; init; } = TimeSpan.FromDays(8);

    /// <summary>
    /// The size of that history on one node. A change takes its bucket's name, its key and about 10 bytes. 4 KiB to 4 GiB; default 256 MiB.
    /// </summary>
    public long MaxBackupBytes { get; init; } = 256 << 20;

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value is out of bounds; the message names it.</exception>
    public void Validate()
    {
        OptionRange.Check(Retention, TimeSpan.FromSeconds(1), TimeSpan.FromDays(365));
        OptionRange.Check(MaxBytes, 4096, 4L << 30);
        OptionRange.Check(MaxWatchers, 1, 1_000_000);
        OptionRange.Check(BackupRetention, TimeSpan.FromSeconds(1), TimeSpan.FromDays(365));
        OptionRange.Check(MaxBackupBytes, 4096, 4L << 30);
    }
}
