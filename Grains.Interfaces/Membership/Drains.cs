using OrleansKv.Access;

namespace OrleansKv.Membership;

/// <summary>The same grain as <see cref="IClusterGrain"/>.</summary>
[Alias("kv.IDrainGrain"), DefaultGrainType("cluster")]
internal interface IDrainGrain : IGrainWithIntegerKey
{
    /// <summary>Has any node leave its roles to the others, or undoes that. Repeating it is harmless.</summary>
    [Alias("SetDrained"), AllowClients(AccessNeed.AdministerCluster), ResponseTimeout("00:00:30")]
    ValueTask<DrainReply> SetDrainedAsync(string node, bool isDrained);
}

/// <summary>What came of draining a node, or of undoing that.</summary>
/// <param name="Status">Whether it is done.</param>
/// <param name="Detail">Why it is not, or else a warning; null if there is nothing to say.</param>
[GenerateSerializer, Immutable, Alias("kv.DrainReply")]
internal sealed record DrainReply([property: Id(0)] DrainStatus Status, [property: Id(1)] string? Detail);

[GenerateSerializer, Alias("kv.DrainStatus")]
internal enum DrainStatus
{
    Done,

    UnknownNode,

    /// <summary>Nothing was changed, and another try will not help.</summary>
    Refused,

    /// <summary>It is not done, or not known to be. Another try may finish it.</summary>
    Unfinished,
}
