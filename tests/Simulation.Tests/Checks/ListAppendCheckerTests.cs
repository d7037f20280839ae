using System.Globalization;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Checks;

/// <summary>A transaction is its start, its end, its outcome and its steps: "x+1" appends 1 to x, and "x=12" reads [1, 2].</summary>
public sealed class ListAppendCheckerTests
{
    [Theory]
    [InlineData("0 1 Ok x= x+1 x=1 x+2 y+3; 2 3 Ok x=12 y=3")]
    [InlineData("0 9 Ok x+1 y+2; 1 2 Ok x= y=; 3 4 Ok x=1 y=2")]
    [InlineData("0 1 Unknown x+1 y+2; 2 3 Ok x= y=; 4 5 Ok x=1 y=2")]
    [InlineData("0 1 Unknown x+1; 0 1 NotDone x+2; 0 1 ConditionFailed x+3; 2 3 Ok x=")]
    [InlineData("0 3 Ok x+1; 1 2 Ok x+2; 0 4 Ok x=")]
    [InlineData("0 1 Unknown x+1; 2 3 ConditionFailed y= x= x+2")]
    public void A_strictly_serializable_history_passes(string history) => Assert.Empty(Judge(history));

    [Theory]
    [InlineData("garbage", "0 1 Ok y+1; 2 3 Ok x=1")]
    [InlineData("duplicate", "0 1 Ok x+1; 2 3 Ok x=11")]
    [InlineData("aborted read", "0 1 NotDone x+1; 2 3 Ok x=1")]
    [InlineData("aborted read", "0 1 ConditionFailed x+1; 2 3 Ok x=1")]
    [InlineData("intermediate read", "0 9 Ok x+1 x+2; 2 3 Ok x=1")]
    [InlineData("broken order", "0 1 Ok x+1 x+2; 0 1 Ok x+3; 2 3 Ok x=132")]
    [InlineData("incompatible orders", "0 9 Ok x+1; 0 9 Ok x+2; 0 9 Ok x=12; 0 9 Ok x=2")]
    [InlineData("internal", "0 1 Ok x+1 x=")]
    [InlineData("internal", "0 1 Ok x=1 x+1")]
    [InlineData("lost append", "0 1 Ok x+1; 2 3 Ok x=")]
    [InlineData("partial transaction", "0 1 Unknown x+1 y+2; 2 3 Ok x=1; 4 5 Ok y=")]
    [InlineData("false refusal", "0 1 Ok x+1; 0 1 NotDone x+2; 2 3 ConditionFailed x=1 x+3; 4 5 Ok x+4")]
    public void An_anomaly_is_named(string name, string history) => Assert.StartsWith($"{name}: ", Assert.Single(Judge(history)));

    [Theory]
    [InlineData("ww,ww", "0 9 Ok x+1 y+2; 0 9 Ok x+3 y+4; 0 9 Ok x=13; 0 9 Ok y=42")]
    [InlineData("wr,wr", "0 9 Ok x+1 y=2; 0 9 Ok y+2 x=1")]
    [InlineData("rw,wr", "0 9 Unknown x+1 y+2; 0 9 Ok x=1 y=")]
    [InlineData("rw,ww", "0 9 Ok x= x+1; 0 9 Ok x= x+2; 0 9 Ok x=12")]
    [InlineData("rw,rw,wr,wr", "0 9 Ok x+1; 0 9 Ok y+2; 0 9 Ok x=1 y=; 0 9 Ok x= y=2")]
    [InlineData("real time,wr", "0 1 Ok x=1; 2 3 Unknown x+1")]
    [InlineData("real time,real time,rw", "0 1 Ok x+1; 2 3 Ok y=; 4 5 Ok x=; 6 7 Ok x=1")]
    [InlineData("real time,rw", "0 1 Ok x+1; 2 3 Unknown y+2; 4 5 Ok x=; 6 7 Ok x=1 y=2")]
    public void A_cycle_is_found_through_each_kind_of_dependency(string kinds, string history) => Assert.Equal(
        kinds.Split(','), Assert.Single(Judge(history)).Split('\n').Skip(1).Select(static line => line.Split('(')[^1][..^1]).Order());

    [Fact]
    public void Write_skew_is_explained() => Assert.Equal(
        """
        cycle:
        T1 (Grain, Ok: read b/x [], append b/y 1) is before T2, whose 2 it did not see in b/x (rw)
        T2 (Grain, Ok: read b/y [], append b/x 2) is before T1, whose 1 it did not see in b/y (rw)
        """,
        Assert.Single(Judge("0 9 Ok x= y+1; 0 9 Ok y= x+2")));

    private static IEnumerable<string> Judge(string history) =>
        ListAppendChecker.Judge([.. history.Split("; ").Select(Parse)]).Select(static anomaly => anomaly.Detail);

    private static ListTransaction Parse(string text, int index)
    {
        var words = text.Split(' ');
        var steps = Array.ConvertAll(words[3..], static word => word[1] == '+'
            ? new ListStep(("b", word[..1]), word[2] - '0')
            : new ListStep(("b", word[..1]), Seen: [.. word[2..].Select(static digit => digit - '0')]));
        var times = Array.ConvertAll(words[..2], static word => TimeSpan.FromSeconds(int.Parse(word, CultureInfo.InvariantCulture)));
        return new(index + 1, TransactionPath.Grain, steps)
        {
            Attempts = { new(times[0], times[1], Enum.Parse<CallOutcome>(words[2]), steps) },
        };
    }
}
