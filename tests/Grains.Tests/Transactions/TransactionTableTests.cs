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

    private TransactionState Apply(TableChange change, long unused = 0, long now = 0)
    {
        var table = TransactionTable.Read(_stored);
        var state = table.Apply(change, unused, now);
        _stored = table.Write();
        return state;
    }
}
