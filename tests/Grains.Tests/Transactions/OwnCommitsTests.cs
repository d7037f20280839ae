using OrleansKv.Coordination.Consensus;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Versioning;

namespace OrleansKv.Transactions;

public sealed class OwnCommitsTests
{
    private static readonly TransactionId Id = new(3, 0, -1, 1) { LastTerm = 1 };

    private readonly OwnCommits _commits = new();

    [Fact]
    public void A_read_takes_a_staged_write_only_if_its_commit_was_known_before_the_read_began()
    {
        var (record, before) = (RegisterRecords.ProposalOf(StoredIntentTests.RecordOf("old", "staged", Id)), _commits.Latest);
        Assert.True(_commits.TryAdd(Id with { Number = -2 }, bytes: 1));
        Assert.Same(record, _commits.Apply(record, _commits.Latest));

        Assert.True(_commits.TryAdd(Id, bytes: 1));

        Assert.Same(record, _commits.Apply(record, before));
        var read = _commits.Apply(record, _commits.Latest)!;
        Assert.Equal("staged"u8, read.Content.Value.AsSpan());
        Assert.Null(StoredIntents.IntentOf(read));
    }

    [Theory]
    [InlineData(1, 256)]
    [InlineData(1 << 20, 4)]
    public void Only_so_many_commits_may_be_unsettled(long bytes, int most)
    {
        Assert.Equal(most, Enumerable.Range(1, 1_000).Count(i => _commits.TryAdd(Id with { Number = -i }, bytes)));

        _commits.Remove(Id);

        Assert.True(_commits.TryAdd(Id, bytes));
    }
}
