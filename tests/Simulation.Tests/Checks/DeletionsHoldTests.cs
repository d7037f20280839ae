using OrleansKv.Deletions;
using OrleansKv.Replicas;
using OrleansKv.Simulation.Deletions;

namespace OrleansKv.Simulation.Checks;

/// <summary>A key is written before and after its bucket is emptied.</summary>
public sealed class DeletionsHoldTests
{
    private const long Earlier = 1;
    private const long Later = 2;
    private static readonly ObjectKey Key = new("b", "k");
    private static readonly DateTimeOffset Cutoff = DateTimeOffset.UnixEpoch + At(3);
    private readonly HistoryBuilder _builder = new();

    public DeletionsHoldTests()
    {
        Seen.Writes.AddRange([new(Key, Earlier, At(1), At(2)), new(Key, Later, At(5), At(6))]);
        Seen.Calls.Add(new(Key.Bucket, "", At(3), At(4), new("id", DeletionScope.Keys, null, Cutoff, default, 0, [])));
    }

    private DeletionHistory Seen => _builder.History.Deletions;

    [Fact]
    public void A_key_with_only_the_later_write_keeps_the_promise()
    {
        Seen.Reads.Add(new(Key, Later, At(7), IsFinal: true));
        Seen.Counts.Add((Key, 1, At(7)));
        Seen.Held.Add(("n0", Key, Cutoff.AddTicks(1)));
        Assert.Empty(_builder.Judge<DeletionsHold>());
    }

    [Theory]
    [InlineData(Earlier | Later, "is read after")]
    [InlineData(0, "is lost")]
    public void A_read_with_the_earlier_write_or_without_the_later_one_is_a_breach(long bits, string detail)
    {
        Seen.Reads.Add(new(Key, bits, At(7), IsFinal: true));
        AssertBreach(detail);
    }

    [Fact]
    public void A_count_that_includes_the_deleted_write_is_a_breach()
    {
        Seen.Counts.Add((Key, 2, At(7)));
        AssertBreach("only 1 are not deleted");
    }

    [Fact]
    public void A_deleted_value_that_stays_in_a_store_is_a_breach()
    {
        Seen.Held.Add(("n0", Key, Cutoff));
        AssertBreach("n0 still stores");
    }

    [Fact]
    public void A_bucket_may_keep_its_properties_when_it_is_emptied_but_not_when_it_is_dropped()
    {
        Seen.WithTtl.Add(Key.Bucket);
        Assert.Empty(_builder.Judge<DeletionsHold>());
        Seen.Calls[0] = Seen.Calls[0] with { Answer = Seen.Calls[0].Answer! with { Scope = DeletionScope.Bucket } };
        AssertBreach("has its properties");
    }

    private static TimeSpan At(int seconds) => TimeSpan.FromSeconds(seconds);

    private void AssertBreach(string detail) => Assert.Contains(detail, Assert.Single(_builder.Judge<DeletionsHold>()).Detail);
}
