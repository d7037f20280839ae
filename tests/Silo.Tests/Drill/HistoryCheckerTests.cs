using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Drill;

public sealed class HistoryCheckerTests
{
    private static readonly KeyCall Missing = new(CallKind.Read) { Outcome = CallOutcome.Missing };
    private static readonly KeyCall Delete = new(CallKind.Delete);

    [Fact]
    public void A_stale_read_is_shown_with_the_write_that_it_missed()
    {
        var why = Check(Put("a", 1), Put("b", 2), Read("a", 1));
        Assert.Contains("this answer:\n  [4..5] client 0: Read -> Ok \"a\", revision 1", why);
        Assert.Contains("could hold: \"b\" at revision 2", why);
        Assert.Contains("[2..3] client 0: Put \"b\" -> Ok", why);
    }

    [Fact]
    public void Calls_that_meet_at_one_instant_are_concurrent()
    {
        Assert.Null(HistoryChecker.Check([Put("a", 1) with { End = 5 }, Missing with { Start = 5, End = 9 }]));
        Assert.NotNull(HistoryChecker.Check([Put("a", 1) with { End = 5 }, Missing with { Start = 6, End = 9 }]));
    }

    [Fact]
    public void A_condition_has_one_winner_and_fails_only_for_a_reason()
    {
        Assert.NotNull(Check(Put("a", 1) with { IfAbsent = true }, Put("b", 2) with { IfAbsent = true }));
        Assert.NotNull(Check(Put("a", 1), Put("b", 2) with { IfRevision = 1 }, Put("c", 3) with { IfRevision = 1 }));
        var refused = Put("c") with { IfRevision = 1, Outcome = CallOutcome.ConditionFailed };
        Assert.NotNull(Check(Put("a", 1), refused));
        Assert.Null(Check(Put("a", 1), Unknown(Put("b")), refused));
        Assert.NotNull(Check(Put("a", 1), Unknown(Put("b")), refused, Read("a", 1)));
    }

    [Fact]
    public void An_unknown_write_may_come_late_but_neither_early_nor_twice()
    {
        Assert.Null(Check(Unknown(Put("a")), Missing, Put("b", 1), Read("a", 2)));
        Assert.NotNull(Check(Read("a", 1), Unknown(Put("a"))));
        Assert.NotNull(Check(Unknown(Put("a")), Read("a", 1), Put("b", 2), Read("a", 3)));
    }

    [Fact]
    public void A_write_that_was_not_done_is_never_read() =>
        Assert.Contains("NotDone", Check(Put("a") with { Outcome = CallOutcome.NotDone }, Read("a", 1)));

    [Fact]
    public void Revisions_rise_across_deletes_and_change_only_by_a_write()
    {
        Assert.Null(Check(Put("a", 5), Delete, Put("b", 7)));
        Assert.NotNull(Check(Put("a", 5), Delete, Put("b", 5)));
        Assert.NotNull(Check(Put("a", 5), Read("a", 6)));
        Assert.Null(Check(Put("a", 5), Unknown(new KeyCall(CallKind.Touch)), Read("a", 6)));
    }

    [Fact]
    public void Only_a_value_with_an_expiry_vanishes_and_it_never_returns()
    {
        var expiring = Put("a", 1) with { Expires = true };
        Assert.Null(Check(expiring, Missing));
        Assert.NotNull(Check(expiring, Missing, Read("a", 1)));
        Assert.NotNull(Check(expiring, new KeyCall(CallKind.Touch), Missing));
    }

    [Fact]
    public void Increments_give_each_number_once_and_skip_one_only_for_an_unknown_call()
    {
        Assert.NotNull(Check(Increment("1"), Increment("1")));
        Assert.Null(Check(Increment("1"), Unknown(Increment(null)), Increment("3")));
        Assert.NotNull(Check(Increment("1"), Unknown(Increment(null)), Increment("4")));
    }

    [Fact]
    public void It_agrees_with_brute_force_on_small_random_histories()
    {
        const int Seeds = 10_000;
        var valid = 0;
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var calls = Simulate(random, 8, overlap: 3, unknown: 0.35, Enum.GetValues<CallKind>(), _ => "12ab"[random.Next(4)].ToString());
            for (var i = 0; i < 2; i++)
            {
                var (at, shift) = (random.Next(calls.Count), random.Next(-6, 7));
                calls[at] = random.Next(4) switch
                {
                    0 => calls[at] with { Outcome = CallOutcome.NotDone },
                    1 => calls[at] with { Revision = null },
                    2 => calls[at] with { Revision = calls[at].Revision + shift },
                    _ => calls[at] with { Start = calls[at].Start + shift, End = calls[at].End + shift },
                };
            }

            var expected = HasOrder(default, calls.FindAll(static call => call.Outcome != CallOutcome.NotDone));
            if (expected != (HistoryChecker.Check(calls) is null)) Assert.Fail($"Seed {seed} is {expected}:\n{string.Join('\n', calls)}");
            if (expected) valid++;
        }

        Assert.InRange(valid, Seeds / 5, Seeds * 4 / 5);
    }

    [Theory]
    [Trait("Part", "slow")]
    [InlineData("Read Increment")]
    [InlineData("Read Put Put Delete Touch")]
    public async Task A_long_history_with_many_unknown_outcomes_is_judged_soon(string mix)
    {
        CallKind[] kinds = [.. mix.Split(' ').Select(Enum.Parse<CallKind>)];
        var calls = Simulate(new Random(1), 5_000, overlap: 16, unknown: 0.1, kinds, static i => $"v{i}");
        var stale =
            calls.First(static call => call is { Kind: CallKind.Read, Outcome: CallOutcome.Ok }) with { Start = 4_900, End = 4_901 };

        await Task.Run(() =>
        {
            Assert.Null(HistoryChecker.Check(calls));
            Assert.Contains(stale.ToString(), HistoryChecker.Check([.. calls, stale]));
        }).WaitAsync(TimeSpan.FromMinutes(1));
    }

    private static KeyCall Put(string value, long? revision = null) => new(CallKind.Put) { Value = value, Revision = revision };

    private static KeyCall Read(string value, long revision) => new(CallKind.Read) { Value = value, Revision = revision };

    private static KeyCall Increment(string? value) => new(CallKind.Increment) { Value = value };

    private static KeyCall Unknown(KeyCall call) => call with { Outcome = CallOutcome.Unknown };

    private static string? Check(params KeyCall[] inTurn) =>
        HistoryChecker.Check(inTurn.Select(static (call, i) => call with { Start = 2 * i, End = (2 * i) + 1 }));

    private static bool HasOrder(KeyModel state, List<KeyCall> left) =>
        left.TrueForAll(static call => call.Outcome == CallOutcome.Unknown)
        || (state.Expires && HasOrder(state.Expired, left))
        || left.Exists(call => !left.Exists(other => other.Outcome != CallOutcome.Unknown && other.End < call.Start)
            && state.After(call) is { } next && HasOrder(next, left.FindAll(other => !ReferenceEquals(other, call))));

    /// <summary>A history of a correct register, made without the checker's model. Call i takes effect at time i.</summary>
    private static List<KeyCall> Simulate(
        Random random, int count, int overlap, double unknown, CallKind[] kinds, Func<int, string> valueOf)
    {
        var calls = new List<KeyCall>();
        (string? Value, long Revision, bool Expires) key = default;
        for (var i = 1; i <= count; i++)
        {
            if (key.Expires && random.Next(3) == 0) key = default;
            var (kind, condition, start) = (kinds[random.Next(kinds.Length)], random.Next(3), i - random.Next(overlap));
            if (kind == CallKind.Increment && KeyModel.Number(key.Value ?? "0") is null) kind = CallKind.Read;
            var call = new KeyCall(kind)
            {
                Start = start,
                End = i + random.Next(overlap),
                Value = kind == CallKind.Put ? valueOf(i) : null,
                IfAbsent = kind == CallKind.Put && condition == 0,
                IfRevision =
                    kind is CallKind.Put or CallKind.Delete && condition == 1 ? calls.FindLast(c => c.End < start)?.Revision : null,
                Expires = kind is CallKind.Put or CallKind.Touch && random.Next(4) == 0,
            };
            var isUnknown = kind != CallKind.Read && random.NextDouble() < unknown;
            var answer = isUnknown && random.Next(2) == 0 ? call : Apply(call, i);
            calls.Add(isUnknown ? Unknown(call) : answer);
        }

        return calls;

        KeyCall Apply(KeyCall call, long revision)
        {
            if ((call.IfAbsent && key.Value is not null) || (call.IfRevision is { } expected && expected != key.Revision))
                return call with { Outcome = CallOutcome.ConditionFailed };
            if (key.Value is null && call.Kind is CallKind.Read or CallKind.Touch) return call with { Outcome = CallOutcome.Missing };
            if (call.Kind == CallKind.Read) return call with { Value = key.Value, Revision = key.Revision };
            key = call.Kind switch
            {
                CallKind.Delete => default,
                CallKind.Increment => ($"{KeyModel.Number(key.Value ?? "0") + 1}", revision, key.Expires),
                _ => (call.Value ?? key.Value, revision, call.Expires),
            };
            return call with { Value = call.Kind == CallKind.Touch ? null : key.Value, Revision = revision };
        }
    }
}
