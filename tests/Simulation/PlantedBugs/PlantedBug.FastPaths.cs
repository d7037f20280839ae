namespace OrleansKv.PlantedBugs;

/// <summary>The mistakes of paths that skip a read or a round.</summary>
internal static partial class PlantedBug
{
    /// <summary>A replica replaces a record unread, although its ballot may be higher.</summary>
    public const string HigherBallotReplaced = "higher-ballot-replaced";

    /// <summary>A replica stores a minter's set over a record that is not the one which the minter replaced.</summary>
    public const string OtherRecordReplaced = "other-record-replaced";

    /// <summary>A quorum read counts a copy from repair as a vote.</summary>
    public const string CopyCountsAsVote = "copy-counts-as-vote";
}
