using OrleansKv.Commands.Data.Screen;
using OrleansKv.Ring;

namespace OrleansKv.Commands.Plans;

/// <summary>What giving up dead nodes may lose, for people at a terminal.</summary>
internal static class RiskText
{
    public static IEnumerable<string> LinesOf(PlanRisk? risk)
    {
        if (risk is null) yield break;
        yield return $"Giving up {Names(risk.Dead)} may lose acknowledged writes, and bring older values back.";
        if (!risk.Incomplete.IsEmpty) yield return $"The copies of {Names(risk.Incomplete)} are not restored yet.";
        foreach (var line in TableOf(risk.KeyRanges, risk.Buckets)) yield return line;
    }

    public static IEnumerable<string> TableOf(int keyRanges, ImmutableArray<BucketRisk> buckets)
    {
        yield return $"What may be lost, of {keyRanges} key ranges:";
        var width = buckets.Select(NameOf).Append("bucket").Max(static name => name.Length);
        yield return $"  {"bucket".PadRight(width)}  all keys  recent writes";
        foreach (var each in buckets) yield return $"  {NameOf(each).PadRight(width)}  {each.LostRanges,8}  {each.StaleRanges,13}";

        static string NameOf(BucketRisk risk) => risk.Bucket ?? "(default properties)";
    }

    public static string Names(IEnumerable<string> nodes) => TerminalText.OneLine(string.Join(", ", nodes));
}
