using System.Globalization;
using System.Text;
using OrleansKv.Redis;
using OrleansKv.Simulation.World;
using OrleansKv.Transactions;

namespace OrleansKv.Simulation.Transactions;

/// <summary>A node's answer: an error, or the steps with what their reads saw.</summary>
internal sealed record ListReply(RequestError? Error, ListStep[]? Steps = null);

/// <summary>Turns steps into the requests of each path. A list is a string of numbers, so all paths can share a key.</summary>
internal static class ListRequests
{
    public static Task<ListReply> RunAsync(SimulatedNode node, ListTransaction transaction) => transaction.Path switch
    {
        TransactionPath.OneKey => RunCommandAsync(node, transaction.Steps.Single()),
        TransactionPath.OneStage => RunPlanAsync(node, PlanOf(transaction.Steps) with { Timeout = transaction.Timeout }, transaction.Steps),
        TransactionPath.TwoStages => RunStagesAsync(node, transaction),
        _ => TransactAsync(node, transaction),
    };

    public static int[] ListOf(ValueContent? content) => content?.ContentType == RedisLists.MediaType
        ? RedisLists.Read(content, static _ => null)
        : Parse(content is null ? "" : Encoding.ASCII.GetString(content.Value.AsSpan()));

    public static TransactionPlan PlanOf(IEnumerable<ListStep> steps) =>
        new([.. steps.GroupBy(static step => step.Key, OperationOf).Select(static key => new KeySteps(key.Key, [.. key]))]);

    /// <summary>Runs a plan whose first stage has all the reads among these steps.</summary>
    public static async Task<ListReply> RunPlanAsync(SimulatedNode node, TransactionPlan plan, ListStep[] steps)
    {
        var (error, answers) = await node.Service<ITransactionRunner>().RunAsync(plan, default);
        if (error is not null) return new(error);
        var byKey = plan.Keys.Select(static key => key.Key).Zip(answers).ToDictionary();
        return new(null, [.. steps.Select((step, i) => step.Element is not null ? step : step with
        {
            Seen = ListOf(byKey[step.Key]!.Steps!.Value[steps[..i].Count(earlier => earlier.Key == step.Key)].Replies!.Value),
        })]);
    }

    private static int[] ListOf(ByteStrings replies) =>
        replies.Items[0] is [(byte)'$', ..] and var text
            ? Parse(Encoding.ASCII.GetString(text).Split("\r\n")[1])
            : RedisLists.Parse(replies.Items[0]);

    private static int[] Parse(string text) =>
        [.. text.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(static each => int.Parse(each, CultureInfo.InvariantCulture))];

    private static ImmutableArray<byte> BytesOf(int[] list) => [.. Encoding.ASCII.GetBytes($"{string.Join(',', list)},")];

    private static RegisterOperation OperationOf(ListStep step)
    {
        var (action, line) = step.Element is null ? (RegisterAction.Read, "GET k") : (RegisterAction.Commands, $"APPEND k {step.Element},");
        var command = RedisLists.Has(step.Key) ? RedisLists.CommandOf(step) : [.. line.Split(' ').Select(Encoding.ASCII.GetBytes)];
        return new(action) { Commands = CommandBatch.Of([command]) };
    }

    private static async Task<ListReply> RunCommandAsync(SimulatedNode node, ListStep step)
    {
        var grain = node.Service<IGrainFactory>().GetGrain<IRedisGrain>(0);
        var (error, replies, _) = await grain.RunAsync(step.Key, OperationOf(step).Commands!, default);
        return error is not null ? new(error) : new(null, [step.Element is null ? step with { Seen = ListOf(replies) } : step]);
    }

    private static async Task<ListReply> RunStagesAsync(SimulatedNode node, ListTransaction transaction)
    {
        var keys = transaction.Steps.Select(static step => step.Key).Distinct().ToList();
        ListStep[] done = [.. transaction.Steps];
        var hasGivenUp = false;
        var plan = new TransactionPlan([.. keys.Select(static key => new KeySteps(key, [RegisterOperation.Read]))])
        {
            Timeout = transaction.Timeout,
            Then = answers => RedisLists.Has(keys[0]) ? ComputeOnPagesAsync(answers) : new(Compute(answers)),
        };
        var (error, _) = await node.Service<ITransactionRunner>().RunAsync(plan, default);
        if (hasGivenUp) error ??= new RequestError(KvErrorCode.QuorumNotMet, "Pages could not be read or stored.").NotDone();
        return new(error, error is null ? done : null);

        async ValueTask<ImmutableArray<KeySteps>?> ComputeOnPagesAsync(ImmutableArray<RegisterAnswer?> answers)
        {
            var writes = ImmutableArray.CreateBuilder<KeySteps>();
            foreach (var (key, answer) in keys.Zip(answers))
            {
                var own = transaction.Steps.Index().Where(step => step.Item.Key == key).ToList();
                var ran = await RedisLists.RunAsync(node, answer!.Steps!.Value[0].Content, own.ConvertAll(static step => step.Item));
                if (hasGivenUp = ran is null) return null;
                foreach (var ((i, step), seen) in own.Zip(ran!.Value.Seen))
                    done[i] = step.Element is null ? step with { Seen = seen } : step;
                if (ran.Value.Write is { } write) writes.Add(new(key, [write]));
            }

            return writes.ToImmutable();
        }

        ImmutableArray<KeySteps> Compute(ImmutableArray<RegisterAnswer?> answers)
        {
            var lists = keys.Zip(answers.Select(static answer => ListOf(answer!.Steps!.Value[0].Content))).ToDictionary();
            foreach (var (i, step) in transaction.Steps.Index())
            {
                if (step.Element is { } element) lists[step.Key] = [.. lists[step.Key], element];
                else done[i] = step with { Seen = lists[step.Key] };
            }

            return [.. keys.Where(key => done.Any(step => step.Key == key && step.Element is not null)).Select(key =>
                new KeySteps(key, [new(RegisterAction.Put) { Content = ValueChecksum.Create(BytesOf(lists[key]), null) }]))];
        }
    }

    private static async Task<ListReply> TransactAsync(SimulatedNode node, ListTransaction transaction)
    {
        var lists = transaction.Steps.Where(static step => step.Seen is not null)
            .ToDictionary(static step => step.Key, static step => step.Seen!);
        var request = new TransactionRequest([.. transaction.Steps.Select(Translate)])
        {
            Timeout = transaction.Timeout,
            IdempotencyKey = transaction.HasIdempotencyKey ? $"T{transaction.Number}" : null,
        };
        var (error, results) = await node.Service<IGrainFactory>().GetGrain<ITransactionGrain>(0).TransactAsync(request, default);
        // It has committed, but the pages of what it read could not be had.
        if (error is null && results.Any(static result => PageNames.IsHead(result.Value?.Content)))
            error = new(KvErrorCode.QuorumNotMet, "A list was not read.") { Outcome = FailureOutcome.Unknown };
        return error is not null ? new(error) : new(null, [.. transaction.Steps.Zip(results, static (step, result) => step with
        {
            Seen = step.Element is null ? step.Seen ?? ListOf(result.Value?.Content) : null,
            Revision = result.Revision,
        })]);

        TransactionOperation Translate(ListStep step) => step switch
        {
            { Element: { } last } when RedisLists.Has(step.Key) => new(TransactionAction.Put, step.Key)
            {
                Value = RedisLists.BytesOf(lists[step.Key] = [.. lists[step.Key], last]),
                ContentType = RedisLists.MediaType,
            },
            { Element: { } last } => new(TransactionAction.Put, step.Key) { Value = BytesOf(lists[step.Key] = [.. lists[step.Key], last]) },
            { Seen: null } => new(TransactionAction.Get, step.Key),
            { Revision: null } => new(TransactionAction.Check, step.Key) { Condition = new(MustBeAbsent: true, []) },
            _ => new(TransactionAction.Check, step.Key) { Condition = new Precondition(MustBeAbsent: false, [$"{step.Revision}"]) },
        };
    }
}
