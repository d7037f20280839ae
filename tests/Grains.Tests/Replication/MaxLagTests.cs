using OrleansKv.Primitives.Replication;

namespace OrleansKv.Replication;

public sealed class MaxLagTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;
    private static readonly Checkpoint First = new("id", "b", Start, Start) { UpTo = Start };

    [Fact]
    public void A_node_with_a_lower_limit_than_the_sender_keeps_the_tombstones()
    {
        var other = TableOf(Shared(First, limit: 7, day: 0), limit: 1);
        Assert.Contains("b", other.Backlogs(Start.AddDays(7)).Keys);
        Assert.Empty(other.Backlogs(Start.AddDays(7).AddTicks(1)));
    }

    [Theory]
    [InlineData(7, false)]
    [InlineData(8, true)]
    public void A_raised_limit_helps_only_a_link_that_has_not_expired(int day, bool hasExpired)
    {
        var at = Shared(Shared(First, limit: 7, day: 0), limit: 30, day);
        Assert.Equal(hasExpired, TableOf(at, limit: 30).HasExpired(at, Start.AddDays(9)));
    }

    private static Checkpoint Shared(Checkpoint at, int limit, int day)
    {
        var sender = TableOf(at, limit);
        sender.ShareMaxLag(at, "node-1", Start.AddDays(day));
        return sender.CheckpointOf("id", "b")!;
    }

    private static ReplicationTable TableOf(Checkpoint at, int limit)
    {
        var table = new ReplicationTable(new() { MaxLag = TimeSpan.FromDays(limit) });
        table.Load(new() { Links = [new("west", "id", 1, null, ["b"])], Checkpoints = [at] });
        return table;
    }
}
