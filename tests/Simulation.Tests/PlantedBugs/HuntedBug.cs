using System.Collections.Immutable;

namespace OrleansKv.PlantedBugs;

/// <summary>A planted bug, and by what it shows.</summary>
/// <param name="Name">Its name.</param>
/// <param name="MaxSeeds">So many seeds find it, counted from <see cref="FirstSeed"/>: about three times the mean, for the rarest twice.</param>
/// <param name="Checks">The checks, one of which must fail in the run that finds it.</param>
/// <param name="RingChanges">Whether the ring changes in some of those runs.</param>
/// <param name="Faults">The kinds of faults among which those runs choose; null: all.</param>
internal sealed record HuntedBug(string Name, int MaxSeeds, ImmutableArray<string> Checks, bool RingChanges = false, ImmutableSortedSet<string>? Faults = null)
{
    /// <summary>Where the hunt for every bug begins.</summary>
    public const ulong FirstSeed = 1;

    /// <summary>More seeds than this take too long for every run of the tests.</summary>
    private const int MostOfCommon = 8;

    /// <summary>Whether those runs have mirrors of change feeds.</summary>
    public bool Changes { get; init; }

    /// <summary>Whether those runs raise the N of their buckets.</summary>
    public bool Raises { get; init; }

    /// <summary>Whether those runs take backups.</summary>
    public bool Backups { get; init; }

    /// <summary>Whether those runs have transactions on Redis lists.</summary>
    public bool Collections { get; init; }

    /// <summary>Whether those runs have partitions.</summary>
    public bool Partitions { get; init; }

    /// <summary>True for a bug that few seeds meet.</summary>
    public bool IsRare => MaxSeeds > MostOfCommon;

    public static HuntedBug Of(string name) => All.Single(bug => bug.Name == name);

    public static ImmutableArray<HuntedBug> All { get; } =
    [
        new(PlantedBug.NoEpochAfterWipedDisk, 14, ["one-dot-one-value", "no-false-merge", "no-acknowledged-write-lost", "survivors"]),
        new(PlantedBug.AckBeforeSync, 8, ["no-acknowledged-write-lost", "strict-quorum-reads", "no-false-merge", "no-resurrection", "last-write-wins", "survivors"]),
        new(PlantedBug.CounterRestarts, 6, ["one-dot-one-value"], Faults: ["restart"]),
        new(PlantedBug.CorruptValueServed, 12,
            ["one-dot-one-value", "nothing-corrupt", "no-false-merge", "documented-failures", "liveness"],
            Faults: ["bit-flip", "restart"]),
        new(PlantedBug.ReceiptIgnored, 12, ["keyed-writes-count-once"]),
        new(PlantedBug.SyncDropsSibling, 5, ["no-false-merge", "no-acknowledged-write-lost", "survivors"]),
        new(PlantedBug.ReadRepairOverwrites, 6, ["no-false-merge", "last-write-wins", "no-false-siblings", "strict-quorum-reads"]),
        new(PlantedBug.WriteCountedTwice, 5, ["acknowledged-by-enough"]),
        new(PlantedBug.ExpiredDeadlineAcks, 6, ["acknowledged-by-enough"]),
        new(PlantedBug.ContextNotChecked, 6, ["foreign-contexts-refused"]),
        new(PlantedBug.TombstoneAsAbsent, 6, ["acknowledged-by-enough", "convergence", "no-resurrection", "strict-quorum-reads"]),
        new(PlantedBug.DeleteTakesUnread, 14, ["no-false-merge", "no-acknowledged-write-lost", "survivors"]),
        new(PlantedBug.TombstoneTakenForDone, 14, ["no-acknowledged-write-lost"]),
        new(PlantedBug.FallbackCopyKept, 5, ["no-fallback-copies"]),
        new(PlantedBug.HintDeletedBeforeAck, 9, ["handed-over-before-removed", "no-false-merge", "no-acknowledged-write-lost", "survivors", "convergence", "convergence-without-reads", "visible-writes-stay", "last-write-wins", "acknowledged-by-enough"]),
        new(PlantedBug.MerkleLeafNotUpdated, 6, ["convergence-without-reads"]),
        new(PlantedBug.ExpiredValueServed, 6, ["time-to-live"]),
        new(PlantedBug.ReapedWithHomeAway, 30, ["nothing-forgotten-too-soon", "nothing-forgotten-comes-back", "convergence-without-reads", "no-false-merge", "survivors", "no-resurrection", "convergence", "visible-writes-stay", "strict-quorum-reads", "no-acknowledged-write-lost"]),
        new(PlantedBug.SuspicionNeverRefuted, 45, ["membership-agrees"]),
        new(PlantedBug.DownMovesTheRing, 24, ["no-fallback-copies", "strict-quorum-reads", "strict-quorum-reads-after-disk-loss", "no-resurrection", "no-acknowledged-write-lost", "last-write-wins", "increments-count-once"]),
        new(PlantedBug.ReadRepairToWrongNode, 27, ["no-fallback-copies"], Faults: ["loss", "reorder"]),
        new(PlantedBug.ReadsFromIncomplete, 14, ["complete-before-reads", "strict-quorum-reads", "no-acknowledged-write-lost"],
            RingChanges: true, Faults: ["ring-change"]),
        new(PlantedBug.HolderDropsTooEarly, 8, ["no-false-merge", "last-write-wins", "no-acknowledged-write-lost", "strict-quorum-reads", "nothing-forgotten-comes-back", "survivors", "complete-before-reads", "visible-writes-stay", "convergence"], RingChanges: true),
        new(PlantedBug.LostResumeMark, 14, ["complete-before-reads", "convergence-without-reads", "convergence", "liveness",
            "handed-over-before-removed"], RingChanges: true),
        new(PlantedBug.OneSideOwns, 60, ["complete-before-reads", "strict-quorum-reads", "strict-quorum-reads-after-disk-loss", "no-acknowledged-write-lost", "acknowledged-by-enough"], RingChanges: true),
        new(PlantedBug.LostDiskTakenForNew, 170, ["strict-quorum-reads-after-disk-loss"], Faults: ["crash", "cut-two-way", "loss", "restart", "wiped-disk"]),
        new(PlantedBug.HintReplayOverwrites, 6, ["no-false-merge", "last-write-wins", "no-acknowledged-write-lost", "strict-quorum-reads", "no-false-siblings"]),
        new(PlantedBug.WriteTagNamesAll, 14, ["no-false-merge", "no-acknowledged-write-lost"]),
        new(PlantedBug.SiblingContextCoversAll, 7, ["no-false-merge", "no-acknowledged-write-lost"]),
        new(PlantedBug.FallbacksSayMissing, 24, ["no-false-missing"], Faults: ["bridge", "clog", "cut-one-way", "cut-two-way", "delay", "pause", "slow-disk"]),
        new(PlantedBug.NChangesUnderKeys, 6, ["buckets-keep-their-n"]),
        new(PlantedBug.RetriedIncrementCounts, 8, ["data-expires", "increments-count-once"]),
        new(PlantedBug.WindowSlides, 16, ["data-expires"]),
        new(PlantedBug.ExpiredCountReturns, 16, ["data-expires"]),
        new(PlantedBug.JoinTakesOne, 8, ["data-expires", "increments-count-once", "elements-as-last-changed", "registers-have-the-last"]),
        new(PlantedBug.PastIdsForgotten, 15, ["elements-as-last-changed"], Faults: ["delay", "reorder"]),
        new(PlantedBug.SweepNotNumbered, 30, ["mirrors-are-equal"]) { Changes = true },
        new(PlantedBug.ExpiryNotNumbered, 30, ["mirrors-are-equal"]) { Changes = true },
        new(PlantedBug.MoveReplays, 30, ["nothing-replayed"], RingChanges: true, Faults: ["ring-change"]) { Changes = true },
        new(PlantedBug.RestartLosesJournal, 30, ["cursors-hold"]) { Changes = true },
        new(PlantedBug.DuplicateByName, 30, ["mirrors-are-equal"]) { Changes = true },
        new(PlantedBug.NoRewind, 30, ["mirrors-are-equal"]) { Changes = true },
        new(PlantedBug.UnreadKeyPassed, 30, ["mirrors-are-equal"]) { Changes = true },
        new(PlantedBug.PositionsAfterListing, 30, ["mirrors-are-equal"]) { Changes = true },
        new(PlantedBug.RaiseWithoutJointQuorum, 40, ["raises-keep-writes"], Faults: ["clog", "delay", "loss"]) { Raises = true },
        new(PlantedBug.HistoryGapIgnored, 24, ["backups-keep-writes"], Faults: ["crash", "delay", "loss"]) { Backups = true },
        new(PlantedBug.RaisedBeforeFilled, 40, ["raises-keep-writes"], Faults: ["clog", "delay", "loss"]) { Raises = true },
        new(PlantedBug.LastAddedNotFilled, 9, ["raises-are-complete"], Faults: ["clog", "delay", "loss"]) { Raises = true },
        new(PlantedBug.ShortReplicaTrusted, 30, ["pages-are-true"], Faults: ["crash", "cut-two-way", "loss"]) { Partitions = true },
        new(PlantedBug.OwnRowsTrusted, 30, ["pages-are-true"], Faults: ["crash", "cut-two-way", "loss"]) { Partitions = true },
        new(PlantedBug.NumberReused, 6, ["appends-are-numbered"]) { Partitions = true },
        new(PlantedBug.PageSkipsIntents, 12, ["pages-are-true"]) { Partitions = true },
        new(PlantedBug.StalePagesRead, 12, ["strictly-serializable"]) { Collections = true },
        new(PlantedBug.PagesNotStored, 12, ["no-exception"]) { Collections = true },
        new(PlantedBug.LateCopyCounts, 80, ["increments-count-once"], Faults: ["cut-one-way", "slow-disk"]),
    ];
}
