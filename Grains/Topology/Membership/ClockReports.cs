using OrleansKv.Time;

namespace OrleansKv.Topology.Membership;

/// <summary>Logs once that a node's clock is wrong, and once that it is right again. Used in the gossip grain's turns.</summary>
internal sealed class ClockReports(TimeProvider time, ILogger<ClockSync> logger)
{
    /// <summary>While a cluster starts, a right node may follow a wrong one until a third is up.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    private readonly HashSet<string> _wrong = new(StringComparer.Ordinal);
    private long? _began;

    public void Note(string node, ClockReading reading)
    {
        var needed = time.GetElapsedTime(_began ??= time.GetTimestamp()) < Patience ? ClockTrust.Agreed : ClockTrust.Shared;
        if (reading.Trust < needed) return;
        var size = reading.Offset.Duration();
        if (size >= ClusterClock.WrongFrom && _wrong.Add(node))
            logger.ClockWrong(node, Math.Round(size.TotalSeconds, 1), reading.Offset > TimeSpan.Zero ? "ahead of" : "behind");
        else if (size < ClusterClock.WrongFrom / 2 && _wrong.Remove(node))
            logger.ClockRight(node);
    }
}
