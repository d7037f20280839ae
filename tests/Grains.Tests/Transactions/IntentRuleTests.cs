using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Transactions;
using OrleansKv.Primitives.Versioning;

namespace OrleansKv.Transactions;

/// <summary>One register, stored and read again after each operation.</summary>
public sealed class IntentRuleTests
{
    private const long Written = 100;

    private static readonly TransactionId Older = new(3, 9, 9, Started: 1), Younger = new(3, 1, 1, Started: 2);
    private static readonly RegisterOperation Increment = new(RegisterAction.Increment) { Amount = 1 }, Check = new(RegisterAction.Check);

    private Proposal? _state;
    private long _ballot = CasPaxos.BallotsPerTerm, _now = 10, _cutoff;

    private string? Stored => _state!.Content.IsTombstone ? null : Encoding.UTF8.GetString(_state.Content.Value.AsSpan());

    [Theory]
    [InlineData(true, "3")]
    [InlineData(false, "1")]
    public void A_staged_write_shows_only_after_its_own_commit(bool isCommitted, string expected)
    {
        var before = Run(Increment).Revision;
        Run(Prepare(Older, Increment));
        var staged = Run(Prepare(Older, Increment)).Revision;
        Settle(Younger, isCommitted: true);
        Assert.Equal(("1", Older), (Stored, Run(RegisterOperation.Read).Holder));
        Assert.True(RegisterRecords.SetOf(_state!).HasIntent());

        Settle(Older, isCommitted);

        Assert.Equal((expected, isCommitted ? staged : before), (Stored, Run(RegisterOperation.Read).Revision));
        Assert.False(RegisterRecords.SetOf(_state!).HasIntent());
    }

    [Fact]
    public void A_check_of_a_missing_key_holds_off_writers_and_lets_readers_pass()
    {
        Run(Prepare(Older, Check));
        Assert.Equal(Older, Run(Increment).Holder);
        Assert.Equal(Older, Run(Prepare(Younger, Increment)).Holder);
        Assert.Equal(AnswerKind.Missing, Run(RegisterOperation.Read).Kind);
    }

    [Theory]
    [InlineData(RegisterAction.AtLeast, 2)]
    [InlineData(RegisterAction.AtMost, 0)]
    internal void A_refused_step_is_named_and_leaves_the_key_free(RegisterAction bound, long beyond)
    {
        var answer = Run(Prepare(Older, Increment, new(bound) { Amount = 1 }, new(bound) { Amount = beyond }));
        Assert.Equal((AnswerKind.ConditionFailed, 2), (answer.Kind, answer.Number));
        Assert.Equal(1, Run(Increment).Number);
    }

    [Fact]
    public void Nobody_sees_a_checked_value_expire_before_the_verdict()
    {
        Run(Increment with { Ttl = 1_000 });
        Run(Prepare(Older, Check));
        _now = 2_000;
        Assert.Equal(Older, Run(RegisterOperation.Read).Holder);
        Settle(Older, isCommitted: true);
        Assert.Null(Stored);
    }

    [Theory]
    [InlineData(Written - 1, "1", AnswerKind.Done)]
    [InlineData(Written, null, AnswerKind.Outdated)]
    internal void A_range_delete_goes_by_the_time_of_the_transaction(long cutoff, string? expected, AnswerKind laterPrepare)
    {
        Run(Prepare(Older, Increment));
        (_cutoff, _now) = (cutoff, 500);
        Settle(Older, isCommitted: true);
        Assert.Equal((expected, laterPrepare), (Stored, Run(Prepare(Younger, Increment)).Kind));
    }

    [Fact]
    public void A_second_read_notices_a_key_that_came_and_went_but_no_aborted_write()
    {
        var again = RegisterOperation.Read with { Part = new([], 0) { Stamp = Run(new(RegisterAction.Peek)).Number } };
        Run(Prepare(Older, Increment));
        Settle(Older, isCommitted: false);
        Assert.Equal(AnswerKind.Done, Run(again).Kind);
        Run(Increment);
        Run(new(RegisterAction.Delete));
        Assert.Equal(AnswerKind.Outdated, Run(again).Kind);
    }

    [Fact]
    public void Of_two_transactions_exactly_one_may_abort_the_other()
    {
        TransactionId[] ids = [Older, Younger, Older with { N = 5 }, Older with { Table = 1 }, Older with { Number = 1 }];
        Assert.All(
            from one in ids from other in ids where one != other select (one, other),
            static pair => Assert.NotEqual(Intent.Wounds(Prepare(pair.one), pair.other), Intent.Wounds(Prepare(pair.other), pair.one)));
        Assert.True(Intent.Wounds(Prepare(Older), Younger));
    }

    private static RegisterOperation Prepare(TransactionId id, params RegisterOperation[] steps) =>
        new(RegisterAction.Prepare) { Part = new([.. steps], MaxBytes: 100) { Owner = id, Written = Written } };

    private void Settle(TransactionId id, bool isCommitted) => Run(new(RegisterAction.Settle) { Verdict = new(id, isCommitted) });

    private RegisterAnswer Run(RegisterOperation operation)
    {
        var (register, now) = (new Register(_state, floor: 0, _cutoff), DateTimeOffset.FromUnixTimeMilliseconds(_now));
        if (operation.Verdict is { } verdict) register.Settle(verdict);
        register.Expire(now);
        if (register.HolderAgainst(operation, now) is { } holder) return new(AnswerKind.Locked) { Holder = holder };
        var answer = register.Apply(operation, paged: null, ++_ballot, _now);
        _state = register.Propose(_ballot);
        return answer;
    }
}
