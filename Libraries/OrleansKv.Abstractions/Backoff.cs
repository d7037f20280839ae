namespace OrleansKv;

/// <summary>Pauses that double from the first up to the longest. It has no clock and no randomness, so grains can use it.</summary>
internal readonly record struct Backoff(TimeSpan First, TimeSpan Longest)
{
    /// <summary>Without a longest pause, the caller's deadline must end the retries.</summary>
    public static Backoff FromMilliseconds(int first, int longest = int.MaxValue) =>
        new(TimeSpan.FromMilliseconds(first), TimeSpan.FromMilliseconds(longest));

    /// <summary>The pause that follows so many earlier ones.</summary>
    public TimeSpan Pause(int retries) => Doubled(First, Math.Clamp(retries, 0, 63));

    /// <summary>From half of that pause to all of it, by a random number from 0 to 1. Callers that failed together spread out.</summary>
    public TimeSpan Jittered(int retries, double random) => Pause(retries) * (0.5 + (random / 2));

    /// <summary>The pause that follows the given one. The first follows zero.</summary>
    public TimeSpan After(TimeSpan pause) => pause == TimeSpan.Zero ? Pause(0) : Doubled(pause, 1);

    private TimeSpan Doubled(TimeSpan pause, int times) => pause.Ticks > Longest.Ticks >> times ? Longest : new(pause.Ticks << times);
}
