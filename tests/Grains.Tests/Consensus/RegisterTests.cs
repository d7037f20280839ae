using System.Text;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;

namespace OrleansKv.Consensus;

public sealed class RegisterTests
{
    private static readonly RegisterOperation Increment = new(RegisterAction.Increment) { Amount = 1 };
    private static readonly RegisterOperation Delete = new(RegisterAction.Delete);

    private Proposal? _state;
    private long _ballot = CasPaxos.BallotsPerTerm;

    [Theory]
    [InlineData("41\n", 1, 42L)]
    [InlineData("9223372036854775806", 1, long.MaxValue)]
    [InlineData("9223372036854775807", 1, null)]
    [InlineData("-9223372036854775807", -1, long.MinValue)]
    [InlineData("-9223372036854775808", -1, null)]
    [InlineData("1.5", 1, null)]
    [InlineData("", 1, null)]
    public void An_increment_takes_whole_numbers_of_64_bits_and_leaves_other_values(string value, long amount, long? sum)
    {
        var put = Run(Put(value));
        var answer = Run(Increment with { Amount = amount });

        Assert.Equal(sum, answer.Kind == AnswerKind.Done ? answer.Number : null);
        Assert.Equal(sum is null, Run(RegisterOperation.Read).Revision == put.Revision);
    }

    [Theory]
    [InlineData(9, AnswerKind.Done)]
    [InlineData(10, AnswerKind.ConditionFailed)]
    internal void A_watch_of_a_missing_key_fails_if_a_later_write_may_have_been_reaped(long floor, AnswerKind expected)
    {
        var stamp = new Register(null, floor: 5).Apply(RegisterOperation.Read with { Commands = new([]) }, null, revision: 10, 0).Number;
        var exec = RegisterOperation.Read with { Commands = new([], Watched: stamp) };
        Assert.Equal(expected, new Register(null, floor).Apply(exec, null, revision: 20, 0).Kind);
    }

    [Fact]
    public void A_value_that_was_seen_expired_stays_so_by_a_slower_clock()
    {
        Run(Put("1") with { Ttl = 1_000 });
        Assert.Equal(2, Run(Increment with { KeepsExpiry = true }, now: 999).Number);
        Assert.Equal(AnswerKind.Missing, Run(RegisterOperation.Read, now: 1_000).Kind);
        Assert.Equal(AnswerKind.Missing, Run(RegisterOperation.Read, now: 0).Kind);
    }

    [Fact]
    public void Increments_with_a_ttl_count_in_fixed_windows() => Assert.Equal(
        [1, 2, 1, 2, 1],
        ((int[])[0, 999, 1_000, 1_999, 2_000]).Select(now => Run(Increment with { Ttl = 1_000 }, now: now).Number).ToList());

    [Fact]
    public void A_repeat_gets_the_first_refusal_although_its_condition_now_holds()
    {
        var create = Put("mine") with { Id = 1, Condition = new Precondition(MustBeAbsent: true, []) };
        Run(Put("theirs"));
        Run(create);
        Run(Delete);

        Assert.Equal(AnswerKind.ConditionFailed, Run(create).Kind);
        Assert.Equal(AnswerKind.KeyReused, Run(create with { Condition = null }).Kind);
        Assert.Equal(AnswerKind.Done, Run(create with { Id = 2 }).Kind);
    }

    [Theory]
    [InlineData(true, RegisterNotes.MaxLineage - 1, 1L)]
    [InlineData(true, RegisterNotes.MaxLineage, null)]
    [InlineData(false, RegisterNotes.MaxLineage, RegisterNotes.MaxLineage + 1L)]
    [InlineData(false, RegisterNotes.MaxLineage + 1, null)]
    public void An_interrupted_operation_counts_once_or_is_unknown_after_too_many_terms(bool wasChosen, int terms, long? number)
    {
        var first = Run(Increment);
        var doubt = new ConsensusReply(ConsensusStatus.Conflict, _ballot) { Answer = first };
        if (!wasChosen) _state = null;
        for (var i = 0; i < terms; i++)
        {
            _ballot += CasPaxos.BallotsPerTerm;
            Run(Increment);
        }

        var answer = Run(Increment with { Doubts = [doubt] });

        Assert.Equal(number, answer.Kind == AnswerKind.Unknown ? null : answer.Number);
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void An_interrupted_operation_is_unknown_if_its_key_may_have_been_reaped(long floor, bool isUnknown)
    {
        var retry = Increment with { Doubts = [new ConsensusReply(ConsensusStatus.Conflict, 5)] };
        Assert.Equal(isUnknown, new Register(null, floor).Apply(retry, null, _ballot, 0).Kind == AnswerKind.Unknown);
    }

    [Theory]
    [InlineData(600, 20)]
    [InlineData(601, RegisterNotes.AlwaysKept)]
    public void Answers_are_kept_for_their_time_and_the_latest_for_longer(int seconds, int kept)
    {
        for (var id = 1UL; id <= 20; id++) Run(Increment with { Id = id });
        var notes = RegisterNotes.Read(_state!.Notes);

        notes.Forget(DateTimeOffset.UnixEpoch.AddSeconds(seconds), TimeSpan.FromMinutes(10));

        Assert.Equal(Enumerable.Range(21 - kept, kept), notes.Answers.Select(static answer => (int)answer.Number));
    }

    [Fact]
    public void A_restore_keeps_the_highest_ballot_in_any_order_and_spares_a_later_write()
    {
        var records = Enumerable.Range(0, 3).Select(i => (Run(Put($"{i}")).Revision, Record: _state)).ToArray();
        var (latest, random) = (records[^1].Revision, new Random(3));
        for (var run = 0; run < 20; run++)
        {
            _state = null;
            random.Shuffle(records);
            Assert.Equal(latest, Restore());
            Assert.Equal(Run(Put("later")).Revision, Restore());
        }

        long Restore()
        {
            foreach (var (_, record) in records) Run(new RegisterOperation(RegisterAction.Restore) { Restored = record });
            return Run(RegisterOperation.Read).Revision;
        }
    }

    [Theory]
    [InlineData(9, false)]
    [InlineData(11, true)]
    public void A_higher_ballot_from_another_cluster_replaces_only_an_earlier_write(long written, bool stays)
    {
        _ballot = 2 * CasPaxos.BallotsPerTerm;
        var (foreign, record) = (Run(Put("backup"), now: 10).Revision, _state);
        (_state, _ballot) = (null, CasPaxos.BallotsPerTerm);
        var own = Run(Put("own"), written).Revision;
        _ballot = 3 * CasPaxos.BallotsPerTerm;

        Run(new RegisterOperation(RegisterAction.Restore) { Restored = record }, now: 20);

        Assert.Equal(stays ? own : foreign, Run(RegisterOperation.Read, now: 20).Revision);
    }

    [Fact]
    public void A_restored_record_that_has_expired_gives_way_to_a_later_one()
    {
        Run(Put("old") with { Ttl = 1 });
        var (old, latest, renewed) = (_state, Run(Put("new")).Revision, _state);
        _state = null;

        foreach (var record in new[] { old, renewed }) Run(new RegisterOperation(RegisterAction.Restore) { Restored = record }, now: 5);

        Assert.Equal(latest, Run(RegisterOperation.Read, now: 5).Revision);
    }

    [Fact]
    public void Notes_are_read_as_they_were_written_and_refused_when_cut()
    {
        var random = new Random(4);
        for (var run = 0; run < 200; run++)
        {
            var notes = new RegisterNotes { Revision = Any(), RestoredFrom = Any(), Horizon = Any(), Pages = new(Any(), Any(), Any()) };
            for (var i = random.Next(12); i > 0; i--) notes.NoteChange(Any());
            for (var i = random.Next(5); i > 0; i--)
                notes.Answers.Add(new((ulong)Any(), (uint)Any(), AnswerKind.Missing, Any(), Any(), Any()));
            var written = notes.Write();

            Assert.Equivalent(notes, RegisterNotes.Read(written), strict: true);
            Assert.Throws<InvalidDataException>(() => RegisterNotes.Read(written with { Value = written.Value[..^1] }));
        }

        long Any() => random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64);
    }

    [Theory]
    [InlineData(99, false)]
    [InlineData(100, true)]
    public void A_watched_key_counts_as_changed_when_it_expires(long now, bool isChanged)
    {
        Run(Put("a") with { Ttl = 100 });
        var stamp = Run(RegisterOperation.Read with { Commands = new([]) }).Number;

        var answer = Run(RegisterOperation.Read with { Commands = new([], Watched: stamp) }, now);

        Assert.Equal(isChanged ? AnswerKind.ConditionFailed : AnswerKind.Done, answer.Kind);
    }

    private static RegisterOperation Put(string value) =>
        new(RegisterAction.Put) { Content = ValueChecksum.Create([.. Encoding.UTF8.GetBytes(value)], null) };

    private RegisterAnswer Run(RegisterOperation operation, long now = 0)
    {
        var register = new Register(_state, floor: 0);
        register.Expire(DateTimeOffset.FromUnixTimeMilliseconds(now));
        var answer = register.Apply(operation, paged: null, ++_ballot, now);
        if (register.Changes > 0) _state = register.Propose(_ballot);
        return answer;
    }
}
