namespace OrleansKv.Ring;

/// <summary>How long a change of the ring takes: the copying at the pace of exchanges, then the time that old nodes keep what they had. Pure.</summary>
/// <param name="DropDelay">So long old nodes keep what the new ones have; zero where nobody has anything to drop.</param>
internal sealed record PlanTime(TimeSpan DropDelay)
{
    /// <summary>What the steps between take in which all nodes learn of the next phase, however little there is to copy.</summary>
    public static readonly TimeSpan Steps = TimeSpan.FromSeconds(3);

    /// <summary>Less is never foretold.</summary>
    private static readonly TimeSpan Least = TimeSpan.FromSeconds(1);

    /// <summary>What a plan takes in all.</summary>
    /// <param name="copying">What the copying takes.</param>
    public TimeSpan Whole(TimeSpan copying) => copying + DropDelay + Steps;

    /// <summary>What is left of a plan, if it goes on as it went so far: clients may slow the copying down much, and nobody knows by how much beforehand.</summary>
    /// <param name="elapsed">Since it was committed.</param>
    /// <param name="ranges">How many ranges it moves in all.</param>
    /// <param name="moving">Those that still move: their phase, and for how long they have been in it.</param>
    public TimeSpan Left(TimeSpan elapsed, int ranges, IReadOnlyCollection<(MovePhase Phase, TimeSpan Age)> moving)
    {
        if (moving.Count == 0) return TimeSpan.Zero;
        var draining = moving.Where(static range => range.Phase == MovePhase.Draining).ToList();
        if (draining.Count < moving.Count)
        {
            // Those that wait for their turn are still to be copied as well.
            var toCopy = moving.Count(static range => range.Phase is MovePhase.Filling or MovePhase.Settled);
            return Scale(elapsed, toCopy, ranges) + DropDelay + Steps;
        }

        var dropping = draining.Min(static range => range.Age) - DropDelay;
        return dropping < TimeSpan.Zero ? Least - dropping : Max(Scale(dropping, draining.Count, ranges), Least);
    }

    /// <summary>The time that the rest takes, after what was done took so long; as long again where nothing is done yet.</summary>
    private static TimeSpan Scale(TimeSpan elapsed, int rest, int all) => elapsed * rest / Math.Max(1, all - rest > 0 ? all - rest : rest);

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
