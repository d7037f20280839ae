global using OrleansKv.PlantedBugs;

namespace OrleansKv.PlantedBugs;

/// <summary>
/// Known mistakes, one of which a run can plant, to show that the simulator finds it. Mutations.txt has their code.
/// </summary>
internal static partial class PlantedBug
{
    /// <summary>A store that was lost comes back with the epoch it had: its dots begin again.</summary>
    public const string NoEpochAfterWipedDisk = "no-epoch-after-wiped-disk";

    /// <summary>A delete without a context replaces all that its minter holds, also what its read did not find.</summary>
    public const string DeleteTakesUnread = "delete-takes-unread";

    /// <summary>A delete without a context that finds a tombstone succeeds at once, although only one replica may have that.</summary>
    public const string TombstoneTakenForDone = "tombstone-taken-for-done";

    /// <summary>Of two versions of one write, each is withdrawn for the other.</summary>
    public const string TwinsWithdrawEachOther = "twins-withdraw-each-other";

    /// <summary>A coordinator spreads the receipt of a version that its minter's store has refused.</summary>
    public const string RefusedTwinSpreads = "refused-twin-spreads";

    /// <summary>A raise of N does not fill the last replica that it adds.</summary>
    public const string LastAddedNotFilled = "last-added-not-filled";

    /// <summary>The replicas that a raise has added count as lost journals, also for a reader who has caught up since.</summary>
    public const string RaiseAlwaysCountsAsLoss = "raise-always-counts-as-loss";

    /// <summary>The delete of a counter succeeds if it finds no count, although an earlier attempt has reached only one replica.</summary>
    public const string RemovalNotRepeated = "removal-not-repeated";

    /// <summary>The delete of a busy counter does not tell the first cell which ids it has removed from the shares.</summary>
    public const string FirstCellNotTold = "first-cell-not-told";

    /// <summary>A node on an old copy of its store keeps the versions that the cluster has reaped since.</summary>
    public const string OldStoreKeepsReaped = "old-store-keeps-reaped";

    /// <summary>Nodes do not compare their clusters.</summary>
    public const string StrangerAccepted = "stranger-accepted";

    /// <summary>A node does not compare its settings with those in its store.</summary>
    public const string ChangedSettingAccepted = "changed-setting-accepted";

    /// <summary>Nodes do not compare their settings with each other's.</summary>
    public const string SettingsNotCompared = "settings-not-compared";

    /// <summary>A recovery takes the next versions, which the lost majority may have used.</summary>
    public const string RecoveryFencesNobody = "recovery-fences-nobody";

    /// <summary>A store acknowledges what it has written before it has synced it.</summary>
    public const string AckBeforeSync = "ack-before-sync";

    /// <summary>A replica checks conditions without asking the one that has done so until now.</summary>
    public const string NoMintLock = "no-mint-lock";

    /// <summary>A replica that has got the mint lock relies on what the coordinator read before that.</summary>
    public const string MinterNotCaughtUp = "minter-not-caught-up";

    /// <summary>A node stops while others still send it writes to mint and propose.</summary>
    public const string NoResignation = "no-resignation";

    /// <summary>Each operation with a ttl starts a window of its own.</summary>
    public const string WindowSlides = "window-slides";

    /// <summary>An increment carries the expired ones over into its window.</summary>
    public const string ExpiredCountReturns = "expired-count-returns";

    /// <summary>A store that is opened again counts its dots from the beginning, under the epoch that it had.</summary>
    public const string CounterRestarts = "counter-restarts";

    /// <summary>No checksum is looked at, neither the store's nor the value's own.</summary>
    public const string CorruptValueServed = "corrupt-value-served";

    /// <summary>A minter does not look for the receipt of a write's first attempt.</summary>
    public const string ReceiptIgnored = "receipt-ignored";

    /// <summary>The join of two sets with several siblings each loses one.</summary>
    public const string SyncDropsSibling = "sync-drops-sibling";

    /// <summary>A replica takes what a read repair brings instead of joining it with its own.</summary>
    public const string ReadRepairOverwrites = "read-repair-overwrites";

    /// <summary>A replica serves a coordinator whose ring is older than its own.</summary>
    public const string StaleRingAccepted = "stale-ring-accepted";

    /// <summary>The replica that mints a write's dot counts twice towards W.</summary>
    public const string WriteCountedTwice = "w-counted-twice";

    /// <summary>A write whose deadline came before W acknowledgements is acknowledged.</summary>
    public const string ExpiredDeadlineAcks = "expired-deadline-acks";

    /// <summary>A context is taken whatever key it was given out for.</summary>
    public const string ContextNotChecked = "context-not-checked";

    /// <summary>A merge takes a set of tombstones for nothing.</summary>
    public const string TombstoneAsAbsent = "tombstone-as-absent";

    /// <summary>A write changes the digest that is kept of its key, but no hash of the Merkle tree.</summary>
    public const string MerkleLeafNotUpdated = "merkle-leaf-not-updated";

    /// <summary>A fallback keeps its copy of a key when all home replicas have it.</summary>
    public const string FallbackCopyKept = "fallback-copy-kept";

    /// <summary>A fallback deletes its copy before the target has acknowledged it.</summary>
    public const string HintDeletedBeforeAck = "hint-deleted-before-ack";

    /// <summary>Tombstones are reaped without asking whether a home replica is away that has an older version.</summary>
    public const string ReapedWithHomeAway = "reaped-with-home-away";

    /// <summary>A value is read however long ago it expired.</summary>
    public const string ExpiredValueServed = "expired-value-served";

    /// <summary>A node that hears itself suspected, or down, does not raise its incarnation.</summary>
    public const string SuspicionNeverRefuted = "suspicion-never-refuted";

    /// <summary>A coordinator leaves nodes that it believes down out of the ring that it goes by.</summary>
    public const string DownMovesTheRing = "down-moves-the-ring";

    /// <summary>A read repair goes to the node after the stale one in the preference list.</summary>
    public const string ReadRepairToWrongNode = "read-repair-to-wrong-node";

    /// <summary>The target of a hint takes what is handed over instead of joining it with its own.</summary>
    public const string HintReplayOverwrites = "hint-replay-overwrites";

    /// <summary>Reads go by a new home replica before it holds all.</summary>
    public const string ReadsFromIncomplete = "reads-from-incomplete";

    /// <summary>A home replica that is to be none any more drops what it holds as soon as it hears of that.</summary>
    public const string HolderDropsTooEarly = "holder-drops-too-early";

    /// <summary>An exchange forgets after its first batch where it is to go on, and ends as if it had come to its end.</summary>
    public const string LostResumeMark = "lost-resume-mark";

    /// <summary>While a key range moves, writes go to the side alone that reads go by.</summary>
    public const string OneSideOwns = "one-side-owns";

    /// <summary>A node that lost its disk takes itself for new, whoever remembers it.</summary>
    public const string LostDiskTakenForNew = "lost-disk-taken-for-new";

    /// <summary>The entity tag of a write names all values that there are, also those that its writer has not seen.</summary>
    public const string WriteTagNamesAll = "write-tag-names-all";

    /// <summary>The context of a single sibling covers all others, too.</summary>
    public const string SiblingContextCoversAll = "sibling-context-covers-all";

    /// <summary>Fallbacks that never had a key make up a quorum that says that it is missing.</summary>
    public const string FallbacksSayMissing = "fallbacks-say-missing";

    /// <summary>A bucket takes another n although it has keys.</summary>
    public const string NChangesUnderKeys = "n-changes-under-keys";

    /// <summary>An increment that is sent again counts again.</summary>
    public const string RetriedIncrementCounts = "retried-increment-counts";

    /// <summary>Of concurrent versions of a part of a value, the join takes one.</summary>
    public const string JoinTakesOne = "join-takes-one";

    /// <summary>An element forgets which adds were removed: one that comes late brings it back.</summary>
    public const string PastIdsForgotten = "past-ids-forgotten";

    /// <summary>An increment that two replicas made, as the first was slow, counts twice when the copy of the first comes late.</summary>
    public const string LateCopyCounts = "late-copy-counts";

    /// <summary>Tombstones are reaped although another cluster has not got them.</summary>
    public const string ReapingIgnoresLinks = "reaping-ignores-links";

    /// <summary>A link saves its position before the target has answered.</summary>
    public const string FailedBatchSkipped = "failed-batch-skipped";

    /// <summary>Range deletions are not sent to other clusters.</summary>
    public const string DeletionsStayLocal = "deletions-stay-local";

    /// <summary>A copy of a store goes on with the dots of the original.</summary>
    public const string CloneKeepsEpoch = "clone-keeps-epoch";

    /// <summary>A read-only copy takes each record that arrives, whatever its revision.</summary>
    public const string LateBatchWins = "late-batch-wins";

    /// <summary>A target writes a record anew in place of merging it, so that each echo is a change.</summary>
    public const string EchoChangesRecord = "echo-changes-record";

    /// <summary>A read neither finishes nor fences a half-accepted write.</summary>
    public const string ReadSkipsAccept = "read-skips-accept";

    /// <summary>A failed condition neither finishes nor fences a half-accepted write.</summary>
    public const string ConditionSkipsAccept = "condition-skips-accept";

    /// <summary>A write that missed its quorum is reported as not done.</summary>
    public const string UnknownCalledNotDone = "unknown-called-not-done";

    /// <summary>A proposer keeps its own record if the latest has the same checksum.</summary>
    public const string ReadByHash = "read-by-hash";

    /// <summary>A proposer answers a read without asking whether its term still holds.</summary>
    public const string ReadNotConfirmed = "read-not-confirmed";

    /// <summary>A proposer hides an expired value, and leaves it stored.</summary>
    public const string ExpiryNotAgreed = "expiry-not-agreed";

    /// <summary>Answers that have moved to pages are not found.</summary>
    public const string AnswerPagesIgnored = "answer-pages-ignored";

    /// <summary>A proposer that has lost its term prepares again at once.</summary>
    public const string NoBackOff = "no-back-off";

    /// <summary>A proposer pauses after each refused prepare, so its next ballot is out of date too.</summary>
    public const string BallotAlwaysStale = "ballot-always-stale";

    /// <summary>A retry does not look whether its first attempt was chosen.</summary>
    public const string RetryAppliedTwice = "retry-applied-twice";

    /// <summary>Each read of a missing key stores a tombstone.</summary>
    public const string MissingKeyStored = "missing-key-stored";

    /// <summary>Phase 1 writes the record of the key again.</summary>
    public const string PromiseRewritesValue = "promise-rewrites-value";

    /// <summary>A replica votes before it is rebuilt.</summary>
    public const string LostDiskVotes = "lost-disk-votes";

    /// <summary>A replica takes a damaged record for a missing one, and goes on voting.</summary>
    public const string DamagedDiskVotes = "damaged-disk-votes";

    /// <summary>A store does not notice that it is a copy.</summary>
    public const string RestoredDiskVotes = "restored-disk-votes";

    /// <summary>Writes do not raise a node's mark.</summary>
    public const string MarkStandsStill = "mark-stands-still";

    /// <summary>A restart forgets the peers' marks.</summary>
    public const string MarksNotStored = "marks-not-stored";

    /// <summary>Nodes call each other before they have compared their marks.</summary>
    public const string CallBeforeComparing = "call-before-comparing";

    /// <summary>A store takes every mark of an earlier run for one that it has passed.</summary>
    public const string LaterRunPasses = "later-run-passes";

    /// <summary>A restarted node mints under its last epoch without asking its peers.</summary>
    public const string EpochKeptAfterSnapshot = "epoch-kept-after-snapshot";

    /// <summary>A deletion counts as finished without the nodes that did not answer, and is never told to them.</summary>
    public const string DeletionSkipsAbsent = "deletion-skips-absent";

    /// <summary>A restored replica passes on a key that the others have reaped.</summary>
    public const string OldDiskRevivesKey = "old-disk-revives-key";

    /// <summary>Votes are synced only if the store syncs everything.</summary>
    public const string VoteNotSynced = "vote-not-synced";

    /// <summary>While a range moves, a majority of one list of replicas is enough.</summary>
    public const string NoJointQuorum = "no-joint-quorum";

    /// <summary>While N rises, a write needs only the quorum of its own N.</summary>
    public const string RaiseWithoutJointQuorum = "raise-without-joint-quorum";

    /// <summary>A bucket gets its higher N before the new replicas are filled.</summary>
    public const string RaisedBeforeFilled = "raised-before-filled";

    /// <summary>What a former replica hands over replaces a higher ballot.</summary>
    public const string HandOverIgnoresBallots = "hand-over-ignores-ballots";

    /// <summary>Promises and floors do not move with their range.</summary>
    public const string PromisesStayBehind = "promises-stay-behind";

    /// <summary>What an exchange brings replaces a higher ballot.</summary>
    public const string RepairIgnoresBallots = "repair-ignores-ballots";

    /// <summary>A record from a backup replaces a higher ballot.</summary>
    public const string RestoreIgnoresBallots = "restore-ignores-ballots";

    /// <summary>An acceptor takes a late accept for a key that it has forgotten.</summary>
    public const string NoBallotFloor = "no-ballot-floor";

    /// <summary>A replica takes a late repair of a key that it has forgotten.</summary>
    public const string LateRepairTaken = "late-repair-taken";

    /// <summary>A value is reaped when one clock says that it has expired.</summary>
    public const string ReapedByOwnClock = "reaped-by-own-clock";

    /// <summary>A node takes its own clock for a majority.</summary>
    public const string OwnClockWins = "own-clock-wins";

    /// <summary>A node that starts with a fast clock keeps its timestamps in the future.</summary>
    public const string TimestampsStayAhead = "timestamps-stay-ahead";

    /// <summary>A proposer expires values by a clock that it has compared with no other.</summary>
    public const string UncheckedClockExpires = "unchecked-clock-expires";

    /// <summary>A deleted key is reaped as early as an expired one.</summary>
    public const string ReapedWithoutGrace = "reaped-without-grace";

    /// <summary>The old replicas of a moving range reap without the new ones.</summary>
    public const string ReapedDuringMove = "reaped-during-move";

    /// <summary>The last copy of a register goes although an exchange has fetched it.</summary>
    public const string ReapedWhileCopied = "reaped-while-copied";

    /// <summary>A bucket becomes linearizable while some nodes have not heard of it.</summary>
    public const string CreatedByMajority = "created-by-majority";

    /// <summary>A node takes plain writes to a bucket that it has reserved.</summary>
    public const string ReservationIgnored = "reservation-ignored";

    /// <summary>An accept replaces a plain value that is not set aside yet.</summary>
    public const string AcceptOverwritesStray = "accept-overwrites-stray";

    /// <summary>Plain values in a bucket of another kind are removed, and not set aside.</summary>
    public const string StraysDropped = "strays-dropped";

    /// <summary>A plain read counts replicas that know that the bucket is linearizable.</summary>
    public const string PlainReadNotFenced = "plain-read-not-fenced";

    /// <summary>Replicas accept from a proposer that does not know that the bucket is a read-only copy.</summary>
    public const string CopyVersionIgnored = "copy-version-ignored";

    /// <summary>A member that may have lost votes on the catalog counts like any other.</summary>
    public const string LostCatalogVotes = "lost-catalog-votes";

    /// <summary>Such a member counts as a witness of the catalog, and of absent keys.</summary>
    public const string LostCatalogCreates = "lost-catalog-creates";

    /// <summary>A replica that may have forgotten a key helps to say that it has no value.</summary>
    public const string ForgetfulSaysMissing = "forgetful-says-missing";

    /// <summary>Such a replica counts for a listing.</summary>
    public const string ForgetfulLists = "forgetful-lists";

    /// <summary>Such a replica takes writes to a bucket whose kind it may have forgotten.</summary>
    public const string ForgetfulTakesWrites = "forgetful-takes-writes";

    /// <summary>Its node helps to say that a bucket is empty, and may change its kind.</summary>
    public const string ForgetfulSaysEmpty = "forgetful-says-empty";

    /// <summary>Access keys are checked against a catalog that is in doubt.</summary>
    public const string DoubtedKeyAccepted = "doubted-key-accepted";

    /// <summary>Writes that a node took alone show that their bucket has kept its kind.</summary>
    public const string StraysProveKind = "strays-prove-kind";

    /// <summary>A withdrawn access key leaves the catalog, so a node's settings add it again.</summary>
    public const string WithdrawnKeyForgotten = "withdrawn-key-forgotten";

    /// <summary>Nobody ends the reservation of a coordinator that has died.</summary>
    public const string ReservationStays = "reservation-stays";

    /// <summary>A proposer of a catalog change ignores what the voters have accepted.</summary>
    public const string AcceptedChangeIgnored = "accepted-change-ignored";

    /// <summary>The keys that a deletion of many keys removes are not in the feed.</summary>
    public const string SweepNotNumbered = "sweep-not-numbered";

    /// <summary>An expired key is not in the feed until it is reaped.</summary>
    public const string ExpiryNotNumbered = "expiry-not-numbered";

    /// <summary>A new replica numbers all that it copies.</summary>
    public const string MoveReplays = "move-replays";

    /// <summary>A node begins a new journal at each start.</summary>
    public const string RestartLosesJournal = "restart-loses-journal";

    /// <summary>A reader takes another state of a key that it has passed for a duplicate.</summary>
    public const string DuplicateByName = "duplicate-by-name";

    /// <summary>A reader does not go back to the keys that it passed without a quorum.</summary>
    public const string NoRewind = "no-rewind";

    /// <summary>A cursor passes an entry whose key could not be read.</summary>
    public const string UnreadKeyPassed = "unread-key-passed";

    /// <summary>A reader takes the journals' positions at the end of its first listing.</summary>
    public const string PositionsAfterListing = "positions-after-listing";

    /// <summary>A start keeps an index although compaction has removed records that it lacks.</summary>
    public const string StaleIndexAccepted = "stale-index-accepted";

    /// <summary>A start keeps an index that has records which the log has lost.</summary>
    public const string IndexAheadAccepted = "index-ahead-accepted";

    /// <summary>A node that is called sick keeps its roles.</summary>
    public const string SickNodeMints = "sick-node-mints";

    /// <summary>A node returns as soon after a relapse as after its first illness.</summary>
    public const string RelapseForgotten = "relapse-forgotten";

    /// <summary>A slow disk is not compared with the others.</summary>
    public const string DiskJudgedAlone = "disk-judged-alone";

    /// <summary>Every bug, by name.</summary>
    public static ImmutableArray<string> Names { get; } =
        [.. typeof(PlantedBug).GetFields().Select(static constant => (string)constant.GetRawConstantValue()!)];

    // A simulated world lives on one thread; worlds side by side may have different bugs.
    [ThreadStatic]
    private static string? _planted;

    /// <summary>Plants a bug in the world that runs on this thread; null takes it out.</summary>
    /// <exception cref="ArgumentException">There is no such bug.</exception>
    public static void Plant(string? name)
    {
        if (name is not null && !Names.Contains(name))
            throw new ArgumentException($"There is no planted bug '{name}'. There are: {string.Join(", ", Names)}.", nameof(name));
        _planted = name;
    }

    /// <summary>True when this bug is planted.</summary>
    public static bool Is(string name) => _planted == name;
}
