using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Keys lie where their bucket's n puts them.</summary>
internal sealed class BucketsKeepTheirN : ICheck
{
    public string Name => "buckets-keep-their-n";

    public string Promise => "Whoever asks for another n of a bucket that has keys is refused, for that reason or because nodes cannot be asked, and the bucket has the n that it had.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        foreach (var answer in history.BucketAnswers)
        {
            if (history.LostProperties(answer.Bucket)) continue;
            var n = history.Plan.Buckets[answer.Bucket].N;
            if (answer.N is { } present && present != n)
                yield return (answer.At, $"{answer.Client} was told that {answer.Bucket}, which has keys with n={n}, now has n={present}");
            // A node that goes by an older ring may know of fewer members than the n that is asked for.
            else if (answer is { AskedN: { } asked, Error: { } error } && !(error == KvErrorCode.InvalidArgument && history.HadAnOlderRing)
                && error is not (KvErrorCode.BucketInUse or KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded or KvErrorCode.Overloaded))
                yield return (answer.At, $"{answer.Client}, who asked for n={asked} of {answer.Bucket}, was refused as {error}");
        }
    }
}
