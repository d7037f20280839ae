using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>Joins plans that only read into one, and takes its result apart again.</summary>
internal sealed class ReadGroup
{
    private const int MaxSteps = 1_024;
    private const long MaxBytes = 32 << 20;

    private readonly OrderedDictionary<ObjectKey, (DataTarget Target, List<RegisterOperation> Steps)> _keys = [];
    private long _steps, _bytes;

    public Task<PlanResult> Result { get; set; } = null!;

    public IEnumerable<DataTarget> Targets => _keys.Values.Select(static key => key.Target);

    public bool IsFull => _steps >= MaxSteps;

    /// <summary>Returns how to get the run's result from the group's. That is null after an error that may be another run's.</summary>
    public Func<PlanResult, PlanResult?> Add(TransactionRun run)
    {
        _bytes = Math.Min(_bytes + run.Plan.MaxBytes, MaxBytes);
        var parts = run.Targets.Zip(run.Plan.Keys, Add).ToArray();
        return all => all.Answers.Any(Register.MetLimit) ? null
            : all.Error is null ? KeyRounds.ResultOf([.. parts.Select(part => PartOf(all, part))], run.Plan.MaxBytes)
            : !run.HasDeadline && all.Error.Code == KvErrorCode.QuorumNotMet && parts.Length == _keys.Count ? all
            : null;
    }

    public TransactionPlan Plan() =>
        new([.. _keys.Select(static key => new KeySteps(key.Key, [.. key.Value.Steps]))]) { MaxBytes = _bytes };

    private static RegisterResult PartOf(PlanResult all, (int Key, Range Steps) part) =>
        new(null, all.Answers[part.Key]! with { Steps = all.Answers[part.Key]!.Steps!.Value[part.Steps] });

    private (int Key, Range Steps) Add(DataTarget target, KeySteps own)
    {
        _keys.TryAdd(target.Key, (target, []), out var index);
        var steps = _keys.GetAt(index).Value.Steps;
        steps.AddRange(own.Steps);
        _steps += own.Steps.Length;
        return (index, (steps.Count - own.Steps.Length)..steps.Count);
    }
}
