using System.Globalization;
using OrleansKv.Tool.Drill;
using OrleansKv.Tool.Drill.Consensus;
using OrleansKv.Tool.Drill.Linearizability;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Network;

public sealed class LinearizableTests(ITestOutputHelper output) : NetworkTest(output)
{
    /// <summary>For CI, whose machine may be slow. Only the long runs also judge how fast a failover is.</summary>
    internal static DrillSettings OneOfEachFault { get; } = SettingsOf(seconds: 0) with { StepTime = TimeSpan.FromSeconds(4) };

    [NetworkFact]
    [Trait("Part", "slow")]
    public Task Calls_are_linearizable_under_one_fault_of_each_kind() =>
        CheckAsync(OneOfEachFault with { Connections = 10, Names = 20 }, isTimed: false);

    [NetworkFact]
    [Trait("Part", "slow")]
    public Task Calls_are_linearizable_under_splits_one_way_cuts_kills_and_freezes() => CheckAsync(SettingsOf(seconds: 100), isTimed: true);

    private async Task CheckAsync(DrillSettings settings, bool isTimed)
    {
        await using var history = Environment.GetEnvironmentVariable("KV_TEST_HISTORY") is { Length: > 0 } path ? File.Create(path) : null;
        await StartNodesAsync();

        var report = await new ConsensusDrill(new Hosts(Nodes, Router), settings, Say).RunAsync(history, CancellationToken.None);

        foreach (var line in report.Lines) Say(line);
        foreach (var node in Nodes) node.AssertNotEnded();
        Assert.True(isTimed ? report.IsWell : report.IsCorrect, string.Join('\n', report.Lines));
    }

    [NetworkFact]
    [Trait("Part", "slow")]
    public async Task Sixty_four_clients_that_increment_one_key_get_each_number_once_and_no_error()
    {
        const int Clients = 64, Each = 200;
        await StartNodesAsync();
        var recorder = new CallRecorder([.. Nodes.Select(static node => node.Http)]);
        await recorder.CreateBucketAsync(CancellationToken.None);

        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
        {
            var sending = client % 2 == 0 ? Sending.Once : Sending.OnceWithKey;
            for (var i = 0; i < Each; i++)
                await recorder.CallAsync("counter", new KeyCall(CallKind.Increment) { Client = client }, client % Nodes.Length, sending);
        }));

        Say(ConsensusReport.Outcomes(recorder.Calls));
        var calls = recorder.Calls.Select(static recorded => recorded.Call).ToList();
        Assert.Empty(recorder.Problems);
        Assert.DoesNotContain(calls, static call => call.Outcome != CallOutcome.Ok);
        Assert.Equal(Enumerable.Range(1, Clients * Each), calls.Select(static call => (int)KeyModel.Number(call.Value)!).Order());
        Assert.Null(HistoryChecker.Check(calls));
    }

    internal static DrillSettings SettingsOf(int seconds) =>
        new() { Duration = TimeSpan.FromSeconds(Number("KV_TEST_SECONDS") ?? seconds), Seed = Number("KV_TEST_SEED") ?? 1 };

    private static int? Number(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;
}
