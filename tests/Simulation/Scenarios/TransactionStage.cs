using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Simulation.World;
using OrleansKv.Transactions;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>A transaction that has prepared its first stage, and waits there. Its coordinator keeps it alive.</summary>
internal sealed record HeldTransaction(TaskCompletionSource<bool> GoesOn, Task<ListTransaction> Answer)
{
    public Task<ListTransaction> CommitAsync()
    {
        GoesOn.SetResult(true);
        return Answer;
    }

    public Task RollBackAsync()
    {
        GoesOn.SetResult(false);
        return Answer;
    }
}

/// <summary>The steps of scenarios with transactions. The proposers of the keys X, Y and Z are the nodes A, B and C.</summary>
/// <param name="stage">The nodes.</param>
/// <param name="isChecked">False where lists are deleted, which the checker would take for a loss.</param>
internal sealed class TransactionStage(Stage stage, bool isChecked)
{
    public ListSender Sender { get; } = new(stage.World, isChecked ? stage.World.History.Transactions : []);

    public ObjectKey X { get; } = KeyAt(stage, stage.A);

    public ObjectKey Y { get; } = KeyAt(stage, stage.B);

    public ObjectKey Z { get; } = KeyAt(stage, stage.C);

    public static Func<Stage, Task> With(Func<Stage, TransactionStage, Task> run, bool isChecked = true) =>
        stage => run(stage, new(stage, isChecked));

    public ListStep[] Appends(params ObjectKey[] keys) => Array.ConvertAll(keys, Sender.Append);

    /// <summary>Makes one attempt, which may fail.</summary>
    public Task<ListTransaction> TryAsync(SimulatedNode node, params ListStep[] steps) =>
        Sender.SendAsync(node, Sender.New(steps.Length == 1 ? TransactionPath.OneKey : TransactionPath.OneStage, steps));

    public Task AppendAsync(SimulatedNode node, params ObjectKey[] keys) => Sender.InsistAsync(() => TryAsync(node, Appends(keys)));

    /// <summary>The lengths of X and Y, in one read.</summary>
    public async Task<(int X, int Y)> ReadAsync(SimulatedNode node)
    {
        var steps = await Sender.ReadAsync(node, X, Y);
        return (steps[0].Seen!.Length, steps[1].Seen!.Length);
    }

    public void Delay(SimulatedNode from, SimulatedNode to, double seconds) =>
        stage.World.Network.Link(from.Name, to.Name).ExtraDelay = TimeSpan.FromSeconds(seconds);

    /// <summary>Prepares the first steps. The later ones must be appends.</summary>
    public async Task<HeldTransaction> HoldAsync(SimulatedNode node, ListStep[] first, params ListStep[] later)
    {
        var (prepared, goesOn) = (new TaskCompletionSource(), new TaskCompletionSource<bool>());
        var others = later.Select(static step => new KeySteps(step.Key, []));
        var plan = new TransactionPlan([.. ListRequests.PlanOf(first).Keys.UnionBy(others, static each => each.Key)])
        {
            Timeout = TimeSpan.FromMinutes(1),
            Then = async _ =>
            {
                prepared.TrySetResult();
                return await goesOn.Task ? ListRequests.PlanOf(later).Keys : null;
            },
        };
        var transaction = Sender.New(TransactionPath.TwoStages, [.. first, .. later]);
        var answer = Sender.SendAsync(node, transaction, async () =>
        {
            var reply = await ListRequests.RunPlanAsync(node, plan, transaction.Steps);
            return reply.Error is not null || await goesOn.Task ? reply : new(new(KvErrorCode.PreconditionFailed, "Undone."));
        });
        if (await Task.WhenAny(prepared.Task, answer) == answer) throw new SimulationStalledException($"{transaction} did not prepare.");
        await stage.PassAsync(0.05);
        return new(goesOn, answer);
    }

    /// <summary>Lets held transactions go on at once. All must commit within a second.</summary>
    public async Task CommitAsync(string otherwise, params HeldTransaction[] held)
    {
        var answers = Task.WhenAll(held.Select(static each => each.CommitAsync()));
        await Task.WhenAny(answers, stage.PassAsync(1));
        stage.Expect(answers.IsCompleted && (await answers).All(static each => each.IsAcknowledged), otherwise);
    }

    private static ObjectKey KeyAt(Stage stage, SimulatedNode proposer) => Enumerable.Range(0, 1_000)
        .Select(static i => Stage.Key with { Key = $"k{i}" }).First(key => stage.World.Plan.HomesOf(key, 1).Single() == proposer.Name);
}
