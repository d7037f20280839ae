using OrleansKv.Commands.Plans;
using OrleansKv.Partitions;
using OrleansKv.Scrub;
using static System.FormattableString;

namespace OrleansKv.Commands.Data.Status;

/// <summary>Scrubs in words.</summary>
internal static class ScrubText
{
    private const string Unsupported = "only the log store has a scrub";

    /// <summary>One line for <c>kv status</c>; null if no node says anything.</summary>
    public static string? Summary(ImmutableArray<NodeState> nodes)
    {
        var all = nodes.Where(static node => node.Role != "spare").Select(static node => node.Scrub).OfType<ScrubStatus>().ToList();
        if (all.Count == 0) return null;
        if (all.RemoveAll(static scrub => !scrub.Supported) > 0 && all.Count == 0) return $"none, {Unsupported}";
        var never = all.Count(static scrub => scrub.AgeSeconds is null);
        List<string> parts = [];
        if (all.Max(static scrub => scrub.AgeSeconds) is { } oldest) parts.Add($"the oldest pass ended {AgeOf(oldest)} ago");
        if (never > 0) parts.Add(Invariant($"no pass yet on {never} of {all.Count} nodes"));
        if (all.Count(static scrub => scrub.Percent is not null) is > 0 and var running) parts.Add(Invariant($"running on {running}"));
        if (all.Sum(static scrub => scrub.DamagedKeys) is > 0 and var damaged) parts.Add(Invariant($"{damaged} copies are damaged"));
        return string.Join(", ", parts);
    }

    /// <summary>A line for each node, and with the results, one for each lost key.</summary>
    public static IEnumerable<string> LinesOf(ImmutableArray<NodeScrubAnswer> nodes, bool withResults)
    {
        foreach (var (node, failure, scrub) in nodes)
            yield return $"{node}: {(scrub is null ? $"not scrubbed, {failure}" : TextOf(scrub, withResults))}";
        var results = nodes.Select(static node => node.Scrub?.Last).OfType<ScrubResult>().ToList();
        if (!withResults || !results.Exists(static result => result.Lost > 0)) yield break;
        yield return "No replica has a sound copy of these keys. Write them again, delete them, or restore them from a backup:";
        foreach (var (bucket, key) in results.SelectMany(static result => result.LostKeys).Distinct())
            yield return $"  {bucket} {(PartitionNames.IsHead(key) ? HeadText(PartitionNames.PrefixOfHead(key)) : OwnerText(key))}";
        if (results.Exists(static result => result.Lost > result.LostKeys.Length)) yield return "  The next scrub may name more.";
    }

    private static string HeadText(string prefix) => $"(the head of the partition {prefix}; a trim with to={prefix} writes a new one)";

    private static string TextOf(ScrubStatus scrub, bool withResults)
    {
        if (!scrub.Supported) return $"not scrubbed, {Unsupported}";
        List<string> parts = [];
        if (withResults && scrub is { Last: { } last, AgeSeconds: { } age })
        {
            parts.Add(
                Invariant($"{PlanText.Bytes(last.Bytes)} verified {AgeOf(age)} ago, {last.Damaged} damaged, {last.Repaired} repaired, ")
                + Invariant($"{last.Lost} lost")
                + (last.Waiting > 0 ? Invariant($", {last.Waiting} waiting for a replica") : "")
                + (last.Harmless > 0 ? Invariant($", {last.Harmless} harmless") : ""));
        }

        if (scrub.Percent is { } percent) parts.Add(Invariant($"scrubbing, at {percent} %{(scrub.Queued ? ", and then once more" : "")}"));
        return parts.Count == 0 ? "no pass yet" : string.Join("; ", parts);
    }

    private static string AgeOf(long seconds) => seconds switch
    {
        < 120 => Invariant($"{seconds} s"),
        < 7_200 => Invariant($"{seconds / 60} min"),
        < 172_800 => Invariant($"{seconds / 3_600} h"),
        _ => Invariant($"{seconds / 86_400} days"),
    };

    private static string OwnerText(string key) => PartitionNames.IsPage(key) ? $"{PartitionNames.OwnerOf(key)} (a page of it)" : key;
}
