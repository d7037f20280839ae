namespace OrleansKv.Reaping;

/// <summary>Asks all nodes on behalf of the rounds of other nodes. Key: the node's name; pinned to it.</summary>
[Alias("kv.IReapSurveyGrain"), DefaultGrainType("reap")]
internal interface IReapSurveyGrain : IGrainWithStringKey
{
    /// <summary>A survey that begins after this call has arrived; null if the node has another ring.</summary>
    /// <param name="ringVersion">The caller's ring.</param>
    /// <param name="ranges">The ranges whose holders are wanted.</param>
    /// <param name="wait">How long the caller can wait for others to share the survey.</param>
    [Alias("Survey"), ResponseTimeout("00:00:30")]
    ValueTask<ReapSurvey?> SurveyAsync(long ringVersion, ImmutableArray<int> ranges, TimeSpan wait);
}

/// <summary>What the nodes that were asked have said, in sum.</summary>
/// <param name="Absent">The nodes that gave no answer.</param>
/// <param name="Time">The slowest clock; null if nobody told the time.</param>
/// <param name="IsMemoryShort">Whether some node is near its memory limit.</param>
/// <param name="IsRestoring">Whether some node takes a restore.</param>
/// <param name="Holders">The replicas that hold something.</param>
[GenerateSerializer, Immutable, Alias("kv.ReapSurvey")]
internal sealed record ReapSurvey(
    [property: Id(0)] ImmutableArray<string> Absent,
    [property: Id(1)] DateTimeOffset? Time,
    [property: Id(2)] bool IsMemoryShort,
    [property: Id(3)] bool IsRestoring,
    [property: Id(4)] ImmutableArray<ReapHolder> Holders)
{
    /// <summary>The highest promise of a node.</summary>
    [Id(5)]
    public long Promised { get; init; }

    /// <summary>Whether some node wants a new horizon.</summary>
    [Id(6)]
    public bool WantsHorizon { get; init; }

    /// <summary>Whether all nodes have stored a new horizon after their answers.</summary>
    [Id(7)]
    public bool HasHorizon { get; init; }
}

/// <summary>A node that holds something of a range.</summary>
[GenerateSerializer, Immutable, Alias("kv.ReapHolder")]
internal readonly record struct ReapHolder([property: Id(0)] int Range, [property: Id(1)] string Node);
