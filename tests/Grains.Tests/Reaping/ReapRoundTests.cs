using OrleansKv.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Reaping;

public sealed class ReapRoundTests
{
    private const int Day = 86_400;

    private static readonly ReapRound Round = new(
        new ReapingOptions(), new RingSnapshot(1, new HashRing([new RingMember("n1")], new())), TimeSpan.FromHours(1),
        new DateTimeOffset(2026, 1, 1, 0, 0, 0, default), new Dictionary<string, HashSet<int>>())
    {
        AllUpSince = TimeSpan.Zero,
        Backlogs = new Dictionary<string, TimeSpan> { ["linked"] = TimeSpan.FromSeconds(10) },
    };

    [Theory]
    [InlineData(default(EndingTraits), false, 0)]
    [InlineData(EndingTraits.Register | EndingTraits.Tombstone, false, 0)]
    [InlineData(EndingTraits.Deleted, false, Day)]
    [InlineData(EndingTraits.Deleted, true, Day)]
    [InlineData(EndingTraits.Deleted | EndingTraits.Register, false, Day)]
    [InlineData(EndingTraits.Deleted | EndingTraits.Register, true, 0)]
    internal void Only_deleted_keys_get_the_grace_and_a_full_node_waives_it_for_registers(EndingTraits traits, bool isShort, int seconds)
    {
        var (round, end) = (Round with { IsMemoryShort = isShort }, Round.Time.AddSeconds(-seconds).UtcTicks);
        Assert.False(round.IsDead(new Ending(1, traits, 0, end)));
        Assert.True(round.IsDead(new Ending(1, traits, 0, end - 1)));
    }

    [Theory]
    [InlineData(default(EndingTraits), "b", 60)]
    [InlineData(EndingTraits.Deleted, "b", 60)]
    [InlineData(EndingTraits.ReplacedNothing, "b", 2)]
    [InlineData(EndingTraits.Register, "b", 2)]
    [InlineData(EndingTraits.ReplacedNothing, "linked", 70)]
    [InlineData(EndingTraits.Register, "linked", 70)]
    internal void The_second_confirmation_waits_for_whatever_could_bring_a_value_back(EndingTraits traits, string bucket, int seconds)
    {
        var (key, at) = (new Ending(1, traits, 0, 0), Round.Began - TimeSpan.FromSeconds(seconds));
        Assert.False(Round.HasWaited(key, bucket));
        Assert.False(Round.HasWaited(key with { ConfirmedAt = at + TimeSpan.FromTicks(1) }, bucket));
        Assert.True(Round.HasWaited(key with { ConfirmedAt = at }, bucket));
    }

    [Theory]
    [InlineData("standby", 1, true)]
    [InlineData("standby", 3, false)]
    [InlineData("b", 3, true)]
    public void A_standby_keeps_the_grace_for_a_value_that_cut_an_earlier_one_short(string bucket, int firstExpiry, bool isDead)
    {
        var (keys, set, counter) = (new EndingKeys(), VersionSet.Empty, 0UL);
        foreach (var second in new[] { firstExpiry, 2 })
        {
            var content = ValueChecksum.Create([], null, Round.Time.AddSeconds(second - 10).ToUnixTimeMilliseconds());
            set = VersionSets.Write(set, new Dot(new("n1", 1), ++counter), content, set.Context, default, ConflictPolicy.Siblings, new());
            keys.Note((bucket, "k"), digest: 1, set, isNew: counter == 1);
        }

        var round = Round with { Standbys = new HashSet<string> { "standby" } };
        Assert.Equal(isDead, round.IsDead(keys.List(static _ => true, 1)[0].Ending, bucket));
    }

    [Fact]
    public void A_confirmation_from_before_an_absence_does_not_count()
    {
        var key = new Ending(1, default, 0, 0) { ConfirmedAt = TimeSpan.FromMinutes(1) };
        Assert.True(Round.IsConfirmed(key));
        Assert.False((Round with { AllUpSince = null }).IsConfirmed(key));
        Assert.False((Round with { AllUpSince = TimeSpan.FromMinutes(2) }).IsConfirmed(key));
    }
}
