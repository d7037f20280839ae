using System.Net;
using System.Text;
using OrleansKv.Tool.Drill.Consensus;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Drill;

public sealed class ConsensusReportTests
{
    private static readonly KeyCall Create = new(CallKind.Put) { Value = "a", IfAbsent = true };

    [Fact]
    public void Two_winners_of_a_name_fail_the_drill()
    {
        var report = new ConsensusReport([new("name-1", 0, Sending.Once, Create), new("name-1", 1, Sending.Once, Create)], [], []);
        Assert.False(report.IsWell);
        Assert.Contains("Names: 1, with one acknowledged winner: 0, with more: 1", report.Lines);
    }

    [Theory]
    [InlineData(3_000, true)]
    [InlineData(3_001, false)]
    public void Writes_must_resume_within_three_seconds_of_a_kill(int milliseconds, bool passes) =>
        Assert.Equal(passes, new ConsensusReport([], [TimeSpan.Zero, TimeSpan.FromMilliseconds(milliseconds)], []).IsWell);

    [Fact]
    public void The_history_has_a_line_of_json_for_each_call()
    {
        using var file = new MemoryStream();
        HistoryFile.Write([new("k", 1, Sending.OnceWithKey, Create with { Start = 3, End = 4, Outcome = CallOutcome.NotDone })], file);
        Assert.Equal(
            """{"key":"k","client":0,"node":"node-2","sent":"once-with-key","start":3,"end":4,"op":"put","ifAbsent":true,"""
            + "\"value\":\"a\",\"outcome\":\"not-done\"}\n",
            Encoding.UTF8.GetString(file.ToArray()));
    }

    [Theory]
    [InlineData("""{"outcome":"not-done"}""", "NotDone", true)]
    [InlineData("""{"outcome":"unknown"}""", "Unknown", true)]
    [InlineData("{}", "Unknown", false)]
    public async Task A_repeated_write_is_not_done_only_if_every_attempt_says_so(string firstError, string outcome, bool passes)
    {
        using var first = Refusing(firstError);
        using var others = Refusing("""{"outcome":"not-done"}""");
        var recorder = new CallRecorder([first, others, others]);

        await recorder.CallAsync("k", Create, 0, Sending.Repeated, seconds: 60);

        Assert.Equal(outcome, Assert.Single(recorder.Calls).Call.Outcome.ToString());
        Assert.Equal(passes, new ConsensusReport(recorder.Calls, [], recorder.Problems).IsWell);
    }

    private static HttpClient Refusing(string body) => new(new Unavailable(body)) { BaseAddress = new Uri("http://node.invalid") };

    private sealed class Unavailable(string body) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.ServiceUnavailable) { Content = new StringContent(body) });
    }
}
