using OrleansKv.Coordination;
using static System.FormattableString;

namespace OrleansKv.Commands.Plans;

/// <summary>The warning about buckets whose N is below the cluster's default.</summary>
internal static class FewerCopiesText
{
    public const int MostNames = 100;

    public static IEnumerable<string> LinesOf(ImmutableArray<BucketCopies>? found)
    {
        if (found is not { } buckets) yield break;
        yield return "warning: these buckets have fewer copies than the cluster's default:";
        foreach (var (bucket, n) in buckets.Take(MostNames))
            yield return Invariant($"  {bucket}: n={n}{(n == 1 ? ", so one lost disk loses keys" : "")}");
        if (buckets.Length > MostNames) yield return Invariant($"  and {buckets.Length - MostNames} more: 'kv status --json' lists all");
        yield return "  More nodes do not change that, but 'kv bucket NAME n=3' does. See docs/operate/scaling.md#fewer-copies";
    }
}
