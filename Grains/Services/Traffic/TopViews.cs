using OrleansKv.Admission.Queue;
using OrleansKv.Traffic;
using static System.FormattableString;

namespace OrleansKv.Services.Traffic;

/// <summary>Adds up the reports of all nodes, and names the cause of waiting. Pure.</summary>
internal static class TopViews
{
    /// <param name="reports">One of each process.</param>
    /// <param name="unanswered">The nodes without one.</param>
    /// <param name="sick">The nodes that are sick.</param>
    /// <param name="rows">How many rows each table may have.</param>
    public static TopView Of(IReadOnlyList<TrafficReport> reports, ImmutableArray<string> unanswered, IReadOnlyList<string> sick, int rows)
    {
        var parts = reports.SelectMany(static report => report.Flows, static (report, flow) => new Part(report, flow)).ToList();
        var work = parts.Sum(static part => part.Flow.Work);
        var slow = reports.SelectMany(static report => report.Slow).OrderByDescending(static each => each.At.AddMilliseconds(each.TotalMs));
        ImmutableArray<PartitionRate> partitions =
        [
            .. reports.SelectMany(static report => report.Partitions ?? []).GroupBy(static rate => rate with { RequestsPerSecond = 0 })
                .Select(static rates => rates.Key with { RequestsPerSecond = Math.Round(rates.Sum(RateOf), 1) })
                .OrderByDescending(static rate => rate.RequestsPerSecond).Take(rows),
        ];
        return new(
            SummaryOf(parts, work, sick), Table(static part => part.Flow.Bucket), Table(static part => part.Flow.Client),
            Table(static part => part.Report.Node), [.. slow.Take(rows)], unanswered)
        {
            Partitions = partitions.IsEmpty ? null : partitions,
        };

        ImmutableArray<TopRow> Table(Func<Part, string> nameOf) =>
            [.. Ranked(parts, nameOf).Take(rows).Select(group => RowOf(group, work))];
    }

    private static double RateOf(PartitionRate partition) => partition.RequestsPerSecond;

    /// <summary>Who waits now goes first: the work of the last seconds may be that of a load which has ended.</summary>
    private static IEnumerable<IGrouping<string, Part>> Ranked(IEnumerable<Part> parts, Func<Part, string> nameOf) => parts.GroupBy(nameOf)
        .OrderByDescending(static group => group.Sum(static part => part.Flow.Waiting) is var waiting and > 1 ? waiting : 0)
        .ThenByDescending(static group => group.Sum(static part => part.Flow.Work))
        .ThenBy(static group => group.Key, StringComparer.Ordinal);

    private static TopRow RowOf(IGrouping<string, Part> parts, double work)
    {
        var latencies = Latencies.Sum(parts.Select(static part => (IReadOnlyList<int>)part.Flow.Latencies));
        return new(
            parts.Key, work > 0 ? Math.Round(100 * parts.Sum(static part => part.Flow.Work) / work, 1) : 0,
            Rate(static flow => flow.Requests), Rate(static flow => flow.Bytes),
            Latencies.Quantile(latencies, 0.5), Latencies.Quantile(latencies, 0.99),
            parts.Sum(static part => part.Flow.Waiting), Rate(static flow => flow.Refused));

        double Rate(Func<FlowReport, long> count) => Math.Round(parts.Sum(part => count(part.Flow) / part.Report.Seconds), 1);
    }

    private static string SummaryOf(List<Part> parts, double work, IReadOnlyList<string> sick)
    {
        var sickness = sick.Count == 0 ? "" : $"{string.Join(", ", sick)} {(sick.Count == 1 ? "is" : "are")} sick: see 'kv status'. ";
        if (Ranked(parts, static part => part.Flow.Client).FirstOrDefault() is not { } client)
            return $"{sickness}No client has sent requests.";
        var buckets = Ranked(client, static part => part.Flow.Bucket).ToList();
        var isSpread = buckets.Count > 2
            && 3 * buckets[0].Sum(static part => part.Flow.Work) < client.Sum(static part => part.Flow.Work);
        var cause = isSpread ? client : buckets[0];
        var (row, flow) = (RowOf(cause, work), cause.First().Flow);
        var who = flow.HasKey ? $"the access key '{client.Key}'{(flow.Address is null ? "" : $" from {flow.Address}")}" : client.Key;
        var where = isSpread ? $"{buckets.Count} buckets, such as '{buckets[0].Key}'" : $"the bucket '{cause.Key}'";
        var load = Invariant($"{who} in {where}: {row.WorkPercent:0} % of the work, ")
            + Invariant($"{row.RequestsPerSecond:N0} requests/s, {row.BytesPerSecond / 1e6:0.0} MB/s");
        // A queue may be empty at this moment, and yet have been long.
        return row.Waiting > 0 || cause.Sum(static part => part.Flow.Waited / part.Report.Seconds) >= 1
            ? Invariant($"Overload by {load}, {row.Waiting:N0} waiting. {sickness}").TrimEnd()
            : $"{sickness}No overload. Busiest is {load}.";
    }

    private readonly record struct Part(TrafficReport Report, FlowReport Flow);
}
