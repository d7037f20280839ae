namespace OrleansKv.Simulation.Month;

/// <summary>What its only client knows of a key, from the last acknowledged change.</summary>
/// <param name="Text">What a read shows while it lives.</param>
/// <param name="Changed">When that change was sent.</param>
/// <param name="End">When it expires or was deleted, at the earliest; null if it lasts.</param>
internal sealed record MonthKey(ObjectKey Key, string Text, TimeSpan Changed, TimeSpan? End, bool IsDeleted = false)
{
    /// <summary>A change takes effect some time after it was sent, so a key is not judged this close to its end.</summary>
    private static readonly TimeSpan Doubt = TimeSpan.FromSeconds(10);

    public bool IsLive(TimeSpan now) => End is null || now < End - Doubt;

    public bool IsDead(TimeSpan now) => now > End + Doubt;

    public override string ToString() =>
        $"{Key.Bucket}/{Key.Key}, which {(End is null ? "lasts" : IsDeleted ? $"was deleted at {End}" : $"lives until {End}")},";
}
