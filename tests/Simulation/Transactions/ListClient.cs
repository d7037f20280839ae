using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Transactions;

/// <summary>Sends transactions by all paths, each to any node, over the links of the client with its number.</summary>
internal sealed class ListClient(SimulatedWorld world, ListSender sender, Func<Random, ObjectKey> pickKey, int number)
{
    private readonly Random _random = Randomness.Stream(world.Plan.Seed, $"list client {number}");
    private readonly ClientTraits _traits = ClientTraits.Create(Randomness.Stream(world.Plan.Seed, $"list traits {number}"));
    private readonly List<ListTransaction> _repeatable = [];
    private readonly List<Task> _sent = [];

    public async Task RunAsync()
    {
        for (var started = 0; started < world.Plan.Operations && !world.IsSafetyOver; started++)
        {
            await (_repeatable.Count > 0 && _random.Chance(0.05) ? CallAsync(_random.Pick(_repeatable)) : NextAsync());
            // Clients wake at the same moments, so that their requests race.
            var beat = 2 * world.Plan.ThinkTime.Ticks;
            if (_random.Chance(0.5)) await world.DelayAsync(TimeSpan.FromTicks(beat - (world.Now.Ticks % beat)));
        }

        await Task.WhenAll(_sent);
    }

    private async Task NextAsync()
    {
        var path = _random.Pick(Enum.GetValues<TransactionPath>());
        var (count, appendShare) = (path == TransactionPath.OneKey ? 1 : _random.Next(2, 6), _random.Pick([0, 0.4, 0.6, 0.8]));
        // A transaction on one key skips the two-phase commit.
        var only = _random.Chance(0.15) ? pickKey(_random) : (ObjectKey?)null;
        var steps = Enumerable.Range(0, count).Select(_ => only ?? pickKey(_random))
            .Select(key => _random.Chance(appendShare) ? sender.Append(key) : new(key));
        // Beside a write, many keys that are only read get no locks.
        if (path == TransactionPath.OneStage && _random.Chance(0.4))
            steps = Enumerable.Range(0, 12).Select(_ => new ListStep(pickKey(_random))).Distinct().Append(sender.Append(pickKey(_random)));
        var transaction = sender.New(path, steps);
        await (path == TransactionPath.Grain && transaction.Writes ? CommitOptimisticallyAsync(transaction.Steps) : CallAsync(transaction));
    }

    /// <summary>Reads first. The commit checks those reads, so they count as its own.</summary>
    private async Task CommitOptimisticallyAsync(ListStep[] steps)
    {
        var checkedOnly = steps.Where(step => step.Element is null && _random.Chance(0.6)).ToList();
        var keys = steps.Where(static step => step.Element is not null).Concat(checkedOnly).Select(static step => step.Key).Distinct();
        var read = sender.New(TransactionPath.Grain, keys.Select(static key => new ListStep(key)));
        await CallAsync(read);
        if (!read.IsAcknowledged) return;
        var commit = sender.New(TransactionPath.Grain, [.. read.Result.Steps, .. steps.Except(checkedOnly)]);
        commit.HasIdempotencyKey = _random.Chance(0.6);
        if (commit.HasIdempotencyKey) _repeatable.Add(commit);
        await CallAsync(commit);
    }

    private async Task CallAsync(ListTransaction transaction)
    {
        var retries = transaction.HasIdempotencyKey ? _traits.Retries : 0;
        do
        {
            transaction.Timeout =
                _random.Chance(_traits.OwnTimeoutShare) ? TimeSpan.FromMilliseconds(_random.Pick([20, 200, 1_000])) : null;
            if (transaction.HasIdempotencyKey && _random.Chance(_traits.DuplicateShare)) _sent.Add(SendAsync(transaction));
            _sent.Add(SendAsync(transaction));
            var sending = _sent[^1];
            if (transaction is { Writes: true, Steps.Length: > 1 } && _random.Chance(0.5)) _sent.Add(WatchAsync(transaction, sending));
            await Task.WhenAny(sending, world.DelayAsync(_traits.Patience));
        }
        while (retries-- > 0 && !transaction.Answers.Any());
    }

    /// <summary>Reads a slow transaction's keys now and then. Random reads seldom fall between two of its settles.</summary>
    private async Task WatchAsync(ListTransaction watched, Task sending)
    {
        var reads = watched.Steps.Where(static step => step.Element is not null).Select(static step => new ListStep(step.Key)).Distinct();
        if (reads.Count() < 2) return;
        for (var pause = TimeSpan.FromMilliseconds(40); !sending.IsCompleted; pause *= 1.3)
        {
            await world.DelayAsync(pause);
            if (!watched.Answers.Any()) await Task.WhenAny(SendAsync(sender.New(TransactionPath.Grain, reads)), world.DelayAsync(pause));
        }
    }

    private async Task SendAsync(ListTransaction transaction)
    {
        var up = world.Nodes.Where(static node => node.IsUp).ToList();
        var node = _random.Pick(up.Count > 0 ? up : [.. world.Nodes]);
        if (world.Network.Send(SimulatedClient.NameOf(number), node.Name) is not { } delay) return;
        await world.DelayAsync(delay);
        if (node.IsUp) await sender.SendAsync(node, transaction);
    }
}
