using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Transactions;

/// <summary>Numbers transactions and elements, gives transactions to nodes, and records them in a history.</summary>
internal sealed class ListSender(SimulatedWorld world, List<ListTransaction> history)
{
    private static readonly TimeSpan RecoveryLimit = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(50);

    private readonly RegisterSender _nodes = new(world);
    private int _transactions;
    private int _elements;
    private RequestError? _lastError;

    public ListStep Append(ObjectKey key) => new(key, ++_elements);

    public ListTransaction New(TransactionPath path, params IEnumerable<ListStep> steps) => new(++_transactions, path, [.. steps]);

    /// <summary>Makes one attempt, by the transaction's path unless <paramref name="run"/> is given.</summary>
    public async Task<ListTransaction> SendAsync(SimulatedNode node, ListTransaction transaction, Func<Task<ListReply>>? run = null)
    {
        var (index, start) = (transaction.Attempts.Count, world.Now);
        if (index == 0) history.Add(transaction);
        transaction.Attempts.Add(new(start, start, CallOutcome.Unknown, transaction.Steps));
        world.Trace.Add(start, "transaction", node.Name, $"T{transaction.Number} {transaction.Path}");
        var reply = await _nodes.AskAsync(node, run ?? (() => ListRequests.RunAsync(node, transaction)));
        var outcome = reply switch
        {
            { Error: null } => CallOutcome.Ok,
            { Error.Code: KvErrorCode.PreconditionFailed } => CallOutcome.ConditionFailed,
            { Error.Outcome: FailureOutcome.NotDone } => CallOutcome.NotDone,
            _ => CallOutcome.Unknown,
        };
        transaction.Attempts[index] = new(start, world.Now, outcome, reply?.Steps ?? transaction.Steps);
        _lastError = reply?.Error ?? _lastError;
        world.Trace.Add(world.Now, "answer", node.Name, $"T{transaction.Number} {transaction.Attempts[index]} {reply?.Error?.Detail}");
        if (reply?.Error is { Code: KvErrorCode.InvalidArgument } refusal)
            world.History.Unexpected.Add((world.Now, $"{transaction} was refused: {refusal.Detail}"));
        return transaction;
    }

    /// <summary>Sends new transactions until one commits, and returns its steps.</summary>
    /// <exception cref="SimulationStalledException">None did in time.</exception>
    public async Task<ListStep[]> InsistAsync(Func<Task<ListTransaction>> send)
    {
        for (var end = world.Now + RecoveryLimit; world.Now < end; await world.DelayAsync(Retry))
            if (await send() is { IsAcknowledged: true } done) return done.Result.Steps;
        throw new SimulationStalledException($"No transaction committed within {RecoveryLimit}: {_lastError?.Detail}");
    }

    public Task<ListStep[]> ReadAsync(SimulatedNode node, params ObjectKey[] keys) =>
        InsistAsync(() => SendAsync(node, New(TransactionPath.Grain, keys.Select(static key => new ListStep(key)))));
}
