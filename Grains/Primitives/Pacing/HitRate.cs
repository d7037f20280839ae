namespace OrleansKv.Primitives.Pacing;

/// <summary>
/// Whether an optimization that may fail has lately been worth its cost. It has no lock: of two results at once, one may not be counted.
/// </summary>
/// <param name="missCost">How many hits make up for a miss.</param>
/// <param name="limit">The cost of misses at which it is no longer worth trying.</param>
/// <param name="margin">How far the cost may rise beyond that. It then takes as many more hits to be worth trying again.</param>
internal sealed class HitRate(int missCost, int limit, int margin = 0)
{
    private int _cost;
    private uint _skipped;

    public bool IsGood => _cost < limit;

    /// <summary>While the rate is bad, it is true once in so many calls, so that a change is noticed.</summary>
    public bool ShouldTry(int probeInterval) => IsGood || ++_skipped % probeInterval == 0;

    public void Note(bool isHit) => _cost = Math.Clamp(_cost + (isHit ? -1 : missCost), 0, limit + margin);
}
