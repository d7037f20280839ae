namespace OrleansKv.PlantedBugs;

/// <summary>The mistakes in transactions, and in backups of one moment.</summary>
internal static partial class PlantedBug
{
    /// <summary>A transaction does not lock a key that it only reads or checks.</summary>
    public const string ReadTakesNoLock = "read-takes-no-lock";

    /// <summary>A check of a missing key takes no lock.</summary>
    public const string MissingKeyNotLocked = "missing-key-not-locked";

    /// <summary>A read of several keys does not compare its two passes.</summary>
    public const string SnapshotNotValidated = "snapshot-not-validated";

    /// <summary>A read returns the old value of a key that has a staged write.</summary>
    public const string ReadPassesIntent = "read-passes-intent";

    /// <summary>An older transaction waits for a younger one.</summary>
    public const string NoWounding = "no-wounding";

    /// <summary>Each attempt at a transaction has its own age.</summary>
    public const string RetryLosesAge = "retry-loses-age";

    /// <summary>A table forgets a transaction as soon as it commits.</summary>
    public const string DecisionForgottenEarly = "decision-forgotten-early";

    /// <summary>An intent without a table entry counts as committed.</summary>
    public const string AbsentMeansCommitted = "absent-means-committed";

    /// <summary>A coordinator can commit a transaction that another node has aborted.</summary>
    public const string AbortNotFinal = "abort-not-final";

    /// <summary>Only clients end the transactions of a dead coordinator.</summary>
    public const string NoTransactionSweep = "no-transaction-sweep";

    /// <summary>A value's expiry removes the lock on its key.</summary>
    public const string ExpiryTakesIntent = "expiry-takes-intent";

    /// <summary>Emptying or dropping a bucket removes the locks on its keys.</summary>
    public const string DeletionTakesIntent = "deletion-takes-intent";

    /// <summary>Reaping removes a missing key that a transaction holds.</summary>
    public const string IntentReaped = "intent-reaped";

    /// <summary>Each write of a transaction has the time of its own prepare.</summary>
    public const string WriteTimePerKey = "write-time-per-key";

    /// <summary>A proposer with a full disk refuses verdicts, like new values.</summary>
    public const string FullDiskRefusesCommit = "full-disk-refuses-commit";

    /// <summary>After a ring change, a key's new proposer drops its intent.</summary>
    public const string IntentStaysBehind = "intent-stays-behind";

    /// <summary>A prepare stores its write as the key's value.</summary>
    public const string StagedValueStored = "staged-value-stored";

    /// <summary>A listing, a scan or a feed passes the intents of a transaction that was acknowledged.</summary>
    public const string ReaderSkipsIntents = "reader-skips-intents";

    /// <summary>A recovery aborts a staging transaction although it finds all intents.</summary>
    public const string RecoveryAbortsCommit = "recovery-aborts-commit";

    /// <summary>A recovery commits a staging transaction although an intent is missing.</summary>
    public const string RecoveryCommitsPart = "recovery-commits-part";

    /// <summary>A backup takes a staging transaction for one that has not committed.</summary>
    public const string StagingNotInBackup = "staging-not-in-backup";

    /// <summary>A staging transaction takes its snapshot although a recovery has freed its keys.</summary>
    public const string SnapshotOutlastsLocks = "snapshot-outlasts-locks";

    /// <summary>A transaction's snapshot shows what came after a deletion that takes its own writes.</summary>
    public const string SnapshotPassesDeletion = "snapshot-passes-deletion";

    /// <summary>A restore copies a record's intent.</summary>
    public const string RestoreKeepsIntent = "restore-keeps-intent";

    /// <summary>A node goes on voting while the others have not made their cut yet.</summary>
    public const string CutNotHeld = "cut-not-held";

    /// <summary>A cut reads the keys as they are by then.</summary>
    public const string CutKeepsNothing = "cut-keeps-nothing";

    /// <summary>A backup drops the intents of a transaction that has committed.</summary>
    public const string CommitNotInBackup = "commit-not-in-backup";

    /// <summary>A backup takes a state that only a minority has accepted.</summary>
    public const string UnchosenInBackup = "unchosen-in-backup";

    /// <summary>An increment goes on although the histories have been trimmed.</summary>
    public const string HistoryGapIgnored = "history-gap-ignored";

    /// <summary>A key whose transaction was undecided is not read again.</summary>
    public const string UnsureKeyNotReadAgain = "unsure-key-not-read-again";
}
