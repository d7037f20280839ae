using OrleansKv.Ring;
using OrleansKv.Services.Reaping;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Reaping;

public sealed class ReapRoundTests
{
    private const int Day = 86_400;

    internal static readonly ReapRound Round = new(
        new ReapingOptions(), new RingSnapshot(1, new HashRing([new RingMember("n1")], new())), TimeSpan.FromHours(1),
        new DateTimeOffset(2026, 1, 1, 0, 0, 0, default), new Dictionary<string, HashSet<int>>())
    {
        AllUpSince = TimeSpan.Zero,
        Backlogs = new Dictionary<string, TimeSpan> { ["linked"] = TimeSpan.FromSeconds(10) },
    };

    [Theory]
    [InlineData(default(KeyTraits), false, 0)]
    [InlineData(KeyTraits.Register | KeyTraits.Tombstone, false, 0)]
    [InlineData(KeyTraits.Deleted, false, Day)]
    [InlineData(KeyTraits.Deleted, true, Day)]
    [InlineData(KeyTraits.Deleted | KeyTraits.Register, false, Day)]
    [InlineData(KeyTraits.Deleted | KeyTraits.Register, true, 0)]
    internal void Only_deleted_keys_get_the_grace_and_a_full_node_waives_it_for_registers(KeyTraits traits, bool isShort, int seconds)
    {
        var (round, end) = (Round with { IsMemoryShort = isShort }, Round.Time.AddSeconds(-seconds).UtcTicks);
        Assert.False(round.IsDead(KeyOf(traits, end)));
        Assert.True(round.IsDead(KeyOf(traits, end - 1)));
    }

    [Theory]
    [InlineData(default(KeyTraits), "b", 60)]
    [InlineData(KeyTraits.Deleted, "b", 60)]
    [InlineData(KeyTraits.ReplacedNothing, "b", 2)]
    [InlineData(KeyTraits.Register, "b", 2)]
    [InlineData(KeyTraits.ReplacedNothing, "linked", 70)]
    [InlineData(KeyTraits.Register, "linked", 70)]
    internal void The_second_confirmation_waits_for_whatever_could_bring_a_value_back(KeyTraits traits, string bucket, int seconds)
    {
        var (key, at) = (KeyOf(traits, 0, bucket), Round.Began - TimeSpan.FromSeconds(seconds));
        Assert.False(Round.HasWaited(key));
        Assert.False(Round.HasWaited(key with { ConfirmedAt = at + TimeSpan.FromTicks(1) }));
        Assert.True(Round.HasWaited(key with { ConfirmedAt = at }));
    }

    [Fact]
    public void A_confirmation_from_before_an_absence_does_not_count()
    {
        var key = KeyOf(default, 0) with { ConfirmedAt = TimeSpan.FromMinutes(1) };
        Assert.True(Round.IsConfirmed(key));
        Assert.False((Round with { AllUpSince = null }).IsConfirmed(key));
        Assert.False((Round with { AllUpSince = TimeSpan.FromMinutes(2) }).IsConfirmed(key));
    }

    private static IndexedKey KeyOf(KeyTraits traits, long end, string bucket = "b") => new((bucket, "k"), 1, traits, end, 0);
}
