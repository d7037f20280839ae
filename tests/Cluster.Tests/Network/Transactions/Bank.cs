using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Cluster.Network.Transactions;

/// <summary>
/// Clients that move amounts among ten accounts. Each transfer also increments a receipt of its own, in another bucket. So the audit knows
/// how often it happened, even if its client does not.
/// </summary>
internal sealed class Bank(Server[] nodes, Action<string> say)
{
    public const string Bucket = "accounts";
    public const int Accounts = 10;

    private const string Receipts = "receipts", ReadOfAll = "read of all";
    private const int OpeningBalance = 100, MaxAmount = 30, MaxOperations = 100;

    /// <summary>A client pauses for up to so long, or it would spin at a dead node.</summary>
    private const int PauseMilliseconds = 100;

    private static readonly int[] All = [.. Enumerable.Range(0, Accounts)];

    private readonly Teller _teller = new(nodes);
    private readonly ConcurrentQueue<Call> _calls = [];
    private readonly ConcurrentQueue<Transfer> _transfers = [];
    private readonly ConcurrentDictionary<int, long> _newestRevisions = [];
    private readonly Stopwatch _clock = new();
    private int _reported;

    public int Acknowledged => _transfers.Count(static transfer => transfer.Outcome == CallOutcome.Ok);

    public async Task OpenAsync()
    {
        foreach (var bucket in (string[])[Bucket, Receipts])
        {
            await ProcessCluster.EventuallyAsync($"{bucket} is created", async () =>
            {
                using var answer = await nodes[0].Http.PutAsJsonAsync($"/v1/buckets/{bucket}", new { consistency = "linearizable" });
                return answer.IsSuccessStatusCode;
            });
        }

        await _teller.InsistAsync(
            0, [.. All.Select(static key => new { op = "put", bucket = Bucket, key = $"{key}", text = $"{OpeningBalance}" })]);
        _clock.Start();
    }

    /// <summary>Makes one call at a time, until it is stopped.</summary>
    public async Task RunClientAsync(int client, int node, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var kind = random.Next(4);
            if (kind == 0) await ReadAsync(client, node, All);
            else await TransferAsync(client, node, random, readsFirst: kind == 1, isRepeated: random.Next(2) == 0);
            await Task.Delay(random.Next(PauseMilliseconds), CancellationToken.None);
        }
    }

    public async Task TransferAsync(int client, int node, Random random, bool readsFirst = false, bool isRepeated = false)
    {
        var (from, amount, receipt) = (random.Next(Accounts), random.Next(1, MaxAmount + 1), $"{Guid.NewGuid():N}");
        var to = (from + random.Next(1, Accounts)) % Accounts;
        object[] operations =
        [
            new { op = "increment", bucket = Bucket, key = $"{from}", by = -amount, ifAtLeast = amount },
            Increment(Bucket, $"{to}", amount),
            Increment(Receipts, receipt, 1),
        ];
        if (readsFirst)
        {
            if (await ReadAsync(client, node, [from, to]) is not { Outcome: CallOutcome.Ok } read || read.Numbers[0] < amount) return;
            operations[0] = Put(from, read.Numbers[0] - amount, read.Revisions[0]);
            operations[1] = Put(to, read.Numbers[1] + amount, read.Revisions[1]);
        }

        var began = _clock.Elapsed;
        var answer = await (isRepeated ? _teller.RepeatAsync(node, operations, receipt) : _teller.SendAsync(node, operations));
        var kind = $"transfer by {(readsFirst ? "ifMatch" : "increments")}{(isRepeated ? ", idempotency key" : "")}";
        Record(client, kind, began, answer, [from, to]);
        _transfers.Enqueue(new(receipt, kind, from, to, amount, answer.Outcome));
        if (!isRepeated || answer.Outcome != CallOutcome.Ok || random.Next(10) > 0) return;
        if (await _teller.SendAsync(node + 1, operations, receipt) is { IsDecided: true } again && again != answer)
            _teller.Problems.Enqueue($"A repeat got another answer: {answer.Body}, then {again.Body}");
    }

    /// <summary>Adds 0 to all accounts in one transaction.</summary>
    public Task WriteAllAsync(int node) => _teller.InsistAsync(node, [.. All.Select(static key => Increment(Bucket, $"{key}", 0))]);

    /// <summary>Adds 0 to each account with a request for one key.</summary>
    public Task WriteEachAsync(int node) => Task.WhenAll(All.Select(key => ProcessCluster.EventuallyAsync($"{key} is written", async () =>
    {
        using var answer = await nodes[node].Http.PostAsJsonAsync($"/v1/buckets/{Bucket}/keys/{key}", new { increment = 0 });
        return answer.IsSuccessStatusCode;
    })));

    /// <summary>The outcomes since the last such call.</summary>
    public string TakeOutcomes()
    {
        var calls = _calls.Skip(_reported).ToList();
        _reported += calls.Count;
        return Outcomes(calls);
    }

    public void Report()
    {
        foreach (var kind in _calls.GroupBy(static call => call.Kind).OrderBy(static kind => kind.Key, StringComparer.Ordinal))
        {
            var times = kind.Where(static call => call.Outcome == CallOutcome.Ok)
                .Select(static call => (call.Ended - call.Began).TotalMilliseconds).DefaultIfEmpty().Order().ToList();
            say($"{kind.Key}: {Outcomes(kind)}; "
                + $"p50 {times[times.Count / 2]:0} ms, p99 {times[times.Count * 99 / 100]:0} ms, longest {times[^1]:0} ms");
        }

        _teller.AssertNoProblem();
    }

    /// <summary>Every kind of call has succeeded, and no client was without a transfer or a read of all for so long.</summary>
    public void AssertProgress(TimeSpan limit)
    {
        var end = _calls.Max(static call => call.Ended);
        foreach (var kind in (string[])["transfer", ReadOfAll])
        {
            var clients = _calls.GroupBy(static call => call.Client, (_, calls) => calls
                .Where(call => call.Outcome == CallOutcome.Ok && call.Kind.StartsWith(kind, StringComparison.Ordinal))
                .Select(static call => call.Ended).ToList()).ToList();
            var gap = clients.Max(times => times.Append(end).Zip(times.Prepend(default), static (next, last) => next - last).Max());
            var (fewest, most) = (clients.Min(static times => times.Count), clients.Max(static times => times.Count));
            say($"{kind}: each client had {fewest} to {most} successes, at most {gap.TotalSeconds:0.0} s apart");
            Assert.True(fewest > 0 && gap <= limit, $"A client had no successful {kind} for {gap}.");
        }

        foreach (var kind in _calls.GroupBy(static call => call.Kind))
            Assert.True(kind.Any(static call => call.Outcome == CallOutcome.Ok), $"No {kind.Key} succeeded.");
    }

    /// <summary>Checks each receipt against its client's answer, and the balances against the receipts. Nothing may still run.</summary>
    public async Task AuditAsync()
    {
        var (expected, unknown, happened) = (Array.ConvertAll(All, static _ => (long)OpeningBalance), 0, 0L);
        foreach (var transfers in _transfers.Chunk(MaxOperations))
        {
            var read = await _teller.InsistAsync(0, [.. transfers.Select(static transfer => Get(Receipts, transfer.Receipt))]);
            foreach (var (transfer, times) in transfers.Zip(read.Numbers))
            {
                var isRight = transfer.Outcome switch { CallOutcome.Ok => times == 1, CallOutcome.Unknown => times <= 1, _ => times == 0 };
                Assert.True(isRight, $"{transfer} happened {times} times.");
                expected[transfer.From] -= times * transfer.Amount;
                expected[transfer.To] += times * transfer.Amount;
                if (transfer.Outcome == CallOutcome.Unknown) (unknown, happened) = (unknown + 1, happened + times);
            }
        }

        Assert.Equal(expected, (await _teller.InsistAsync(0, [.. All.Select(static key => Get(Bucket, $"{key}"))])).Numbers);
        Assert.DoesNotContain(expected, static balance => balance < 0);
        say($"The balances fit {Acknowledged} acknowledged transfers, and {happened} of {unknown} with an unknown outcome.");
    }

    private async Task<Answer> ReadAsync(int client, int node, int[] accounts)
    {
        var (began, known) = (_clock.Elapsed, Array.ConvertAll(accounts, account => _newestRevisions.GetValueOrDefault(account)));
        var answer = await _teller.SendAsync(node, [.. accounts.Select(static key => Get(Bucket, $"{key}"))]);
        Record(client, accounts == All ? ReadOfAll : "read of two", began, answer, accounts);
        if (answer.Outcome != CallOutcome.Ok) return answer;
        var balances = answer.Numbers;
        if (balances.Min() < 0 || (accounts == All && balances.Sum() != Accounts * OpeningBalance))
            _teller.Problems.Enqueue($"A read found {string.Join(" + ", balances)} = {balances.Sum()}.");
        // A stale snapshot has the right sum too.
        if (answer.Revisions.Zip(known).Any(static pair => pair.First < pair.Second))
            _teller.Problems.Enqueue($"A read began after the revisions {string.Join(", ", known)}, and found {answer.Body}");
        return answer;
    }

    private void Record(int client, string kind, TimeSpan began, Answer answer, int[] accounts)
    {
        _calls.Enqueue(new(client, kind, answer.Outcome, began, _clock.Elapsed));
        if (answer.Outcome != CallOutcome.Ok) return;
        foreach (var (account, revision) in accounts.Zip(answer.Revisions))
            _newestRevisions.AddOrUpdate(account, revision, (_, known) => Math.Max(known, revision));
    }

    private static string Outcomes(IEnumerable<Call> calls)
    {
        var of = calls.ToLookup(static call => call.Outcome);
        return $"{of[CallOutcome.Ok].Count()} done, {of[CallOutcome.ConditionFailed].Count()} failed conditions, "
            + $"{of[CallOutcome.NotDone].Count()} not done, {of[CallOutcome.Unknown].Count()} unknown";
    }

    private static object Get(string bucket, string key) => new { op = "get", bucket, key };

    private static object Increment(string bucket, string key, int by) => new { op = "increment", bucket, key, by };

    private static object Put(int account, long balance, long ifMatch) =>
        new { op = "put", bucket = Bucket, key = $"{account}", text = $"{balance}", ifMatch };

    private sealed record Call(int Client, string Kind, CallOutcome Outcome, TimeSpan Began, TimeSpan Ended);

    private sealed record Transfer(string Receipt, string Kind, int From, int To, int Amount, CallOutcome Outcome);
}
