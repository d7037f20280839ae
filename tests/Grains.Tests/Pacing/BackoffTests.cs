using System.Numerics;
using FsCheck;
using FsCheck.Fluent;

namespace OrleansKv.Pacing;

public sealed class BackoffTests
{
    private static readonly Gen<TimeSpan> Times =
        from ticks in Gen.Choose(1, 1_000) from shift in Gen.Choose(0, 53) select TimeSpan.FromTicks((long)ticks << shift);

    [Fact]
    public void Each_pause_is_twice_the_last_up_to_the_longest_and_never_overflows() =>
        Prop.ForAll(Times.ToArbitrary(), Times.ToArbitrary(), static (first, longest) =>
        {
            var (backoff, pause) = (new Backoff(first, longest), TimeSpan.Zero);
            for (var retries = 0; retries < 130; retries++)
            {
                pause = backoff.After(pause);
                Assert.Equal((long)BigInteger.Min(first.Ticks * BigInteger.Pow(2, retries), longest.Ticks), pause.Ticks);
                Assert.Equal(pause, backoff.Pause(retries));
            }

            Assert.Equal(longest, backoff.Pause(int.MaxValue));
        }).QuickCheckThrowOnFailure();

    [Theory]
    [InlineData(0, 0, 5)]
    [InlineData(2, 0.5, 30)]
    [InlineData(3, 1, 50)]
    public void Jitter_takes_off_up_to_half(int retries, double random, int milliseconds) =>
        Assert.Equal(milliseconds, Backoff.FromMilliseconds(10, 50).Jittered(retries, random).TotalMilliseconds);
}
