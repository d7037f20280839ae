using OrleansKv.Primitives.Transactions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Versioning;

namespace OrleansKv.Transactions;

public sealed class TransactionTableTests
{
    private ValueContent _stored = RegisterRecords.Nothing;

    [Fact]
    public void A_decision_never_changes_and_a_forgotten_entry_never_returns()
    {
        var commits = 0;
        for (var seed = 0; seed < 200; seed++)
        {
            var (random, known) = (new Random(seed), new List<TransactionState>());
            _stored = RegisterRecords.Nothing;
            while (known.Count < 5) known.Add(Apply(new(TableAction.Begin, 0), unused: known.Count));
            for (var step = 0; step < 30; step++)
            {
                var (number, action) = (random.Next(known.Count), (TableAction)random.Next(1, 6));
                var (before, after) = (known[number], Apply(new(action, number) { IdleAfter = 1_000 }, now: random.Next(-3_000, 3_000)));
                var isLegal = after == before || after switch
                {
                    TransactionState.Absent => action == TableAction.Forget,
                    TransactionState.Committed => before == TransactionState.Pending && action == TableAction.Commit,
                    TransactionState.Aborted =>
                        before == TransactionState.Pending && action is TableAction.Abort or TableAction.AbortIfIdle,
                    _ => false,
                };
                Assert.True(isLegal, $"seed {seed}: {action} turned {before} into {after}");
                known[number] = after;
                if (after == TransactionState.Committed) commits++;
            }
        }

        Assert.NotEqual(0, commits);
    }

    [Theory]
    [InlineData(TableAction.Stage, 0, TransactionState.Staging)]
    [InlineData(TableAction.Renew, 0, TransactionState.Pending)]
    [InlineData(TableAction.Commit, 0, TransactionState.Committed)]
    [InlineData(TableAction.CommitIfStaging, 0, TransactionState.Committed)]
    [InlineData(TableAction.Withdraw, 0, TransactionState.Aborted)]
    [InlineData(TableAction.Abort, 0, TransactionState.Staging)]
    [InlineData(TableAction.Abort, 1_000, TransactionState.Abandoned)]
    [InlineData(TableAction.AbortIfIdle, 1_000, TransactionState.Abandoned)]
    internal void A_staging_entry_is_aborted_only_by_a_withdrawal(TableAction action, long now, TransactionState expected)
    {
        Apply(Own(TableAction.Stage));
        Assert.Equal(expected, Apply(Own(action), now: now));
    }

    [Fact]
    public void A_recovery_cannot_commit_an_entry_that_its_coordinator_has_renewed()
    {
        Apply(Own(TableAction.Stage));
        Apply(Own(TableAction.Renew));
        Assert.Equal(TransactionState.Pending, Apply(Own(TableAction.CommitIfStaging)));
        Assert.Equal(TransactionState.Aborted, Apply(Own(TableAction.Abort)));
    }

    [Theory]
    [InlineData(TableAction.AbortIfIdle, 5, TransactionState.Expected)]
    [InlineData(TableAction.Stage, 5, TransactionState.Staging)]
    [InlineData(TableAction.Open, 5, TransactionState.Pending)]
    [InlineData(TableAction.AbortIfIdle, 6, TransactionState.Absent)]
    [InlineData(TableAction.Stage, 6, TransactionState.Absent)]
    [InlineData(TableAction.Open, 6, TransactionState.Absent)]
    internal void An_entry_is_absent_for_good_only_after_its_last_term(TableAction action, long term, TransactionState expected) =>
        Assert.Equal(expected, Apply(Own(action), term: term));

    [Fact]
    public void A_full_table_records_its_refusal_so_that_a_second_copy_is_refused_too()
    {
        Apply(new(TableAction.Begin, 0) { Manifest = [.. new byte[TransactionTable.FullAtBytes]] }, unused: 1);
        Assert.Equal(TransactionState.Aborted, Apply(Own(TableAction.Stage)));
        Apply(new(TableAction.Forget, 1));
        Assert.Equal(TransactionState.Aborted, Apply(Own(TableAction.Stage)));
    }

    [Fact]
    public void A_manifest_keeps_its_last_term_and_the_replicas_of_each_bucket()
    {
        var manifest = new Manifest(1, 2, 3, [new("a", "é"), new("a", ""), new("b", "k"), new("a", "z")])
        {
            LastTerm = 5,
            Replicas = new() { ["a"] = 3, ["b"] = 5 },
        };
        Assert.Equivalent(manifest, Manifest.Read(manifest.Write().AsMemory()), strict: true);
    }

    [Theory]
    [InlineData(5_999, TransactionState.Pending)]
    [InlineData(6_000, TransactionState.Aborted)]
    [InlineData(4_000, TransactionState.Aborted)]
    internal void A_transaction_is_idle_when_its_last_heartbeat_is_far_from_now(long now, TransactionState expected)
    {
        Apply(new(TableAction.Begin, 0), unused: 7);
        Apply(new(TableAction.Renew, 7), now: 5_000);
        Assert.Equal(expected, Apply(new(TableAction.AbortIfIdle, 7) { IdleAfter = 1_000 }, now: now));
    }

    [Theory]
    [InlineData(TransactionTable.FullAtBytes - 1, TransactionState.Pending)]
    [InlineData(TransactionTable.FullAtBytes, TransactionState.Absent)]
    internal void A_full_table_takes_no_entry(int held, TransactionState expected)
    {
        Apply(new(TableAction.Begin, 0) { Manifest = [.. new byte[held]] }, unused: 1);
        Assert.Equal(expected, Apply(new(TableAction.Begin, 0), unused: 2));
    }

    [Fact]
    public void A_table_keeps_the_manifest_and_ends_as_a_tombstone()
    {
        var manifest = new Manifest(1, 2, 3, [new("a", "é"), new("b", "k")]);
        Apply(new(TableAction.Begin, 0) { Manifest = manifest.Write() }, unused: 1);
        Assert.Equivalent(manifest, Manifest.Read(Assert.Single(TransactionTable.Read(_stored).Entries).Manifest), strict: true);
        Apply(new(TableAction.Forget, 1));
        Assert.True(_stored.IsTombstone);
    }

    private static TableChange Own(TableAction action) =>
        new(action, -1) { LastTerm = 5, IdleAfter = 1_000, Manifest = (new Manifest(1, 2, 3, []) { LastTerm = 5 }).Write() };

    private TransactionState Apply(TableChange change, long unused = 0, long now = 0, long term = 1)
    {
        var table = TransactionTable.Read(_stored);
        var state = table.Apply(change, unused, now, term);
        _stored = table.Write();
        return state;
    }
}
