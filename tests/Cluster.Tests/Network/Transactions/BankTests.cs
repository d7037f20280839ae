using System.Diagnostics;
using OrleansKv.Tool.Drill;
using OrleansKv.Tool.Drill.Consensus;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Network.Transactions;

[Trait("Part", "slow")]
public sealed class BankTests(ITestOutputHelper output) : NetworkTest(output)
{
    private static readonly string[] Gauges = ["kv_transactions_entries", "kv_transactions_intents"];

    private int? _leftovers;

    [NetworkFact]
    [Trait("Part", "real")]
    public Task Transfers_keep_the_sum_under_one_fault_of_each_kind() =>
        TransferAsync(LinearizableTests.OneOfEachFault, count: 10, isTimed: false);

    [NetworkFact]
    public Task Transfers_keep_the_sum_and_leave_no_record_under_splits_kills_and_freezes() =>
        TransferAsync(LinearizableTests.SettingsOf(seconds: 600), count: 50, isTimed: true);

    private async Task TransferAsync(DrillSettings faults, int count, bool isTimed)
    {
        // The drill brings the faults. Its own few clients check requests for one key beside the transactions.
        var settings = faults with { Connections = 5, Names = 0 };
        var (bank, seeds) = (await OpenBankAsync(), new Random(settings.Seed));
        var drill = new ConsensusDrill(new Hosts(Nodes, Router), settings, line => Say($"{line}; transactions: {bank.TakeOutcomes()}"));
        using var stop = new CancellationTokenSource();
        var clients = Task.WhenAll(Enumerable.Range(0, count)
            .Select(client => bank.RunClientAsync(client, client % Nodes.Length, new Random(seeds.Next()), stop.Token)));
        ConsensusReport report;
        try
        {
            report = await drill.RunAsync(history: null, CancellationToken.None);
        }
        finally
        {
            await stop.CancelAsync();
            await clients;
        }

        foreach (var line in report.Lines) Say($"One key | {line}");
        await CloseAsync(bank);
        // About two cycles of faults. Most faults keep some clients from some accounts.
        bank.AssertProgress(TimeSpan.FromMinutes(4));
        Assert.True(isTimed ? report.IsWell : report.IsCorrect, string.Join('\n', report.Lines));
    }

    [NetworkFact]
    public async Task Keys_are_free_within_three_seconds_after_their_coordinator_is_killed_or_frozen()
    {
        const int MaxTurns = 12;
        var (bank, times) = (await OpenBankAsync(), new List<TimeSpan>());
        (bool Kills, bool IsOneTransaction)[] cases = [(false, false), (false, true), (true, false), (true, true)];
        for (var turn = 0; times.Count < cases.Length; turn++)
        {
            Assert.True(turn < MaxTurns, "Too few faults met a coordinator with intents.");
            var (kills, isOneTransaction) = cases[times.Count];
            if (await TimeToFreeAsync(bank, turn % Nodes.Length, kills, isOneTransaction) is { } time) times.Add(time);
        }

        await CloseAsync(bank);
        Assert.InRange(times.Max(), TimeSpan.Zero, TimeSpan.FromSeconds(3));
    }

    /// <summary>From the fault until another node has written all accounts. Null if the coordinator held none.</summary>
    private async Task<TimeSpan?> TimeToFreeAsync(Bank bank, int node, bool kills, bool isOneTransaction)
    {
        const int Clients = 8, TransfersBefore = 50;
        var (coordinator, next, enough) = (Nodes[node], (node + 1) % Nodes.Length, bank.Acknowledged + TransfersBefore);
        var others = Array.FindAll(Nodes, other => other != coordinator);
        for (var each = 0; each < Nodes.Length; each++) await bank.WriteAllAsync(each);
        using var stop = new CancellationTokenSource();
        var clients = Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
        {
            while (!stop.IsCancellationRequested) await bank.TransferAsync(client, node, Random.Shared);
        }));
        Stopwatch clock;
        try
        {
            await ProcessCluster.EventuallyAsync("transfers run", () => Task.FromResult(bank.Acknowledged >= enough));
        }
        finally
        {
            await stop.CancelAsync();
            clock = Stopwatch.StartNew();
            if (kills) coordinator.Kill();
            else coordinator.Freeze();
        }

        // Its last messages may still settle keys. This wait and the copy count towards the limit.
        await ProcessCluster.EventuallyAsync("its messages have arrived", () => Task.FromResult(clock.ElapsedMilliseconds >= 200));
        StoredRegister.CopyLogs(others);
        var began = clock.Elapsed;
        await (isOneTransaction ? bank.WriteAllAsync(next) : bank.WriteEachAsync(next));
        clock.Stop();

        // No other node had a transaction running.
        var newest = (await StoredRegister.ReadCopiesAsync(others))
            .GroupBy(static each => each.Key, static (_, replicas) => replicas.MaxBy(static each => each.Ballot)!).ToList();
        var held = newest.Count(static each => each is { Key.Bucket: Bank.Bucket, HasIntent: true });
        Say($"{coordinator.Name} was {(kills ? "killed" : "frozen")} with intents on {held} accounts. "
            + $"{(isOneTransaction ? "A transaction" : "Requests for one key")} began after {began.TotalSeconds:0.00} s, "
            + $"and had written all after {clock.Elapsed.TotalSeconds:0.00} s.");
        if (kills) coordinator.Start();
        else coordinator.Thaw();
        await clients;
        await AwaitWholeAsync("the fault");
        return held > 0 && newest.Exists(static each => each.HasEntries) ? clock.Elapsed : null;
    }

    private async Task<Bank> OpenBankAsync()
    {
        await StartNodesAsync();
        var bank = new Bank(Nodes, Say);
        await bank.OpenAsync();
        return bank;
    }

    /// <summary>The audit comes last, because its reads would settle the intents that the nodes must clear by themselves.</summary>
    private async Task CloseAsync(Bank bank)
    {
        bank.Report();
        foreach (var node in Nodes) node.AssertNotEnded();
        var clock = Stopwatch.StartNew();
        await ProcessCluster.EventuallyAsync(
            "the gauges are at 0", async () => !(await Task.WhenAll(Nodes.Select(HasRecordsAsync))).Contains(true));
        Say($"The gauges were at 0 after {clock.Elapsed.TotalSeconds:0.0} s.");
        // A replica that missed a table's last round keeps the old entries until anti-entropy. The gauge leaves those out.
        await ProcessCluster.EventuallyAsync("no replica has an intent or an entry", async () => await FindLeftoversAsync() is []);
        Say($"No replica had an intent or a table entry after {clock.Elapsed.TotalSeconds:0.0} s.");

        await Task.WhenAll(Nodes.Select(static node => node.StopAsync()));
        Assert.Empty(await FindLeftoversAsync());
        foreach (var node in Nodes) node.Start();
        await bank.AuditAsync();
    }

    private async Task<List<StoredRegister>> FindLeftoversAsync()
    {
        StoredRegister.CopyLogs(Nodes);
        var stored = await StoredRegister.ReadCopiesAsync(Nodes);
        Assert.Equal(Bank.Accounts, stored.Select(static each => each.Key).Distinct().Count(static key => key.Bucket == Bank.Bucket));
        var left = stored.FindAll(static each => each.HasIntent || each.HasEntries);
        if (left.Count != _leftovers) Say($"{left.Count} of {stored.Count} records have an intent or entries. {left.FirstOrDefault()}");
        _leftovers = left.Count;
        return left;
    }

    private static async Task<bool> HasRecordsAsync(Server node)
    {
        var lines = (await node.Http.GetStringAsync("/metrics")).Split('\n');
        return Gauges.Any(gauge => Assert.Single(lines, line => line.StartsWith(gauge, StringComparison.Ordinal)) is not [.., ' ', '0']);
    }
}
