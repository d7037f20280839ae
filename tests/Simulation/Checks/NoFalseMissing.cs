using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Who never had a key cannot say that there is none.</summary>
internal sealed class NoFalseMissing : ICheck
{
    public string Name => "no-false-missing";

    public string Promise =>
        "No answer, also where fallbacks count, says that nothing is known of a key of which home replicas had acknowledged a write before, so many that any R of them include one, unless the key was forgotten at its end. Not judged where W home replicas lost their data; nor, of answers for which one replica is enough, where a node went by an older ring: it may have asked itself.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        foreach (var lineage in lineages.All)
        {
            foreach (var answer in lineage.Operations)
            {
                if (SaysMissing(lineage, answer) && KnownBefore(history, lineage, answer) is { } write)
                    yield return (answer.Ended!.Value, $"{answer} was answered that there is nothing, and {write.Needed} home replicas had acknowledged {write} {answer.Started - write.Ended} earlier");
            }
        }
    }

    /// <summary>A read without a context, which a deleted key has, or a delete that found nothing to delete.</summary>
    private static bool SaysMissing(Lineage lineage, Operation operation) =>
        operation is { Kind: not OperationKind.Put, Outcome: OperationOutcome.Ok, Returned: null, Read.IsEmpty: true } && lineage.Of(operation).Count == 0;

    private static Operation? KnownBefore(History history, Lineage lineage, Operation answer)
    {
        var replicas = answer.Kind == OperationKind.Get ? answer.Needed : QuorumArithmetic.Resolve(answer.Bucket.R, answer.Bucket.N);
        if (replicas == 1 && history.HadAnOlderRing) return null;
        return lineage.Acknowledged.FirstOrDefault(write =>
            write.Ended <= answer.Started && !write.IsSloppy && !lineage.MayBeLost(write) && QuorumArithmetic.Intersect(replicas, write.Needed, write.Bucket.N)
            && lineage.OfAcknowledged(write).Any() && !lineage.Of(write).Any(version => lineage.WasReaped(version.Dot, answer.Ended!.Value)));
    }
}
