using System.Collections.Immutable;
using OrleansKv.Primitives.Consensus;
using static OrleansKv.Consensus.CasPaxosTests;

namespace OrleansKv.Consensus;

public sealed class LearnerTests
{
    private const int Seeds = 1_000;

    [Theory]
    [InlineData(1, 1, 1)]
    [InlineData(3, 1, 1)]
    [InlineData(3, 2, 2)]
    [InlineData(3, 7, 2)]
    [InlineData(4, 3, 3)]
    [InlineData(5, 3, 3)]
    [InlineData(5, 5, 3)]
    public void A_quorum_is_the_majority_of_n_as_far_as_there_are_acceptors(int n, int acceptors, int quorum) =>
        Assert.Equal(quorum, Learner.QuorumOf(n, acceptors));

    [Fact]
    public void A_learner_knows_of_every_state_that_a_proposer_has_had_accepted() => ForEachSeed(static (random, n) =>
    {
        var homes = Homes(random, n);
        return QuorumsOf(n, homes, []).All(quorum => Learner.IsChosen(quorum.Count, Learner.QuorumOf(n, homes.Length), isMoving: false));
    });

    [Fact]
    public void Every_later_proposer_meets_a_chosen_state_also_after_a_move() => ForEachSeed(static (random, n) =>
    {
        var (homes, others) = (Homes(random, n), random.Next(2) == 0 ? Homes(random, n) : []);
        var holders = homes.Where(_ => random.Next(3) > 0).ToHashSet();
        var later = QuorumsOf(n, homes, others).Concat(QuorumsOf(n, others, []));
        return !Learner.IsChosen(holders.Count, Learner.QuorumOf(n, homes.Length), isMoving: !others.IsEmpty)
            || later.All(holders.Overlaps);
    });

    [Fact]
    public void The_replicas_that_missed_a_write_are_no_quorum_after_others_were_removed() => ForEachSeed(static (random, n) =>
    {
        var homes = Homes(random, n);
        var left = homes.Where(_ => random.Next(3) > 0).ToList();
        return QuorumsOf(n, homes, []).Where(holders => holders.Overlaps(left))
            .All(holders => !Learner.IsChosen(left.Except(holders).Count(), Learner.QuorumOf(n, left.Count), isMoving: false));
    });

    private static void ForEachSeed(Func<Random, int, bool> holds)
    {
        for (var seed = 0; seed < Seeds; seed++) Assert.True(holds(new Random(seed), 1 + (seed % 7)), $"seed {seed}");
    }

    private static ImmutableArray<string> Homes(Random random, int n) =>
        [.. "abcdefgh".Select(static name => $"{name}").OrderBy(_ => random.Next()).Take(random.Next(1, n + 1))];
}
