using System.Buffers;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Tool.Drill.Consensus;

/// <summary>The verdict of the linearizable story.</summary>
internal sealed class ConsensusReport
{
    private const int Shown = 5;
    private static readonly TimeSpan FailoverLimit = TimeSpan.FromSeconds(3);

    public ConsensusReport(IReadOnlyCollection<RecordedCall> calls, IReadOnlyList<TimeSpan> failovers, IReadOnlyCollection<string> problems)
    {
        var keys = calls.ToLookup(static recorded => recorded.Key, static recorded => recorded.Call);
        var violations = keys.AsParallel().AsOrdered()
            .Select(static key => HistoryChecker.Check(key) is { } why ? $"{key.Key}: {why}" : null).OfType<string>().ToList();
        var winners = keys.Where(static key => key.Key.StartsWith(ConsensusLoad.NamePrefix, StringComparison.Ordinal))
            .Select(static key => key.Count(static call => call is { IfAbsent: true, Outcome: CallOutcome.Ok })).ToList();
        var numbers = calls.Where(static recorded => recorded.Call is { Kind: CallKind.Increment, Outcome: CallOutcome.Ok })
            .Select(static recorded => (recorded.Key, recorded.Call.Value)).ToList();
        var swaps = calls.Count(static recorded => recorded.Call is { IfRevision: not null, Outcome: CallOutcome.Ok });
        var slowest = failovers.DefaultIfEmpty().Max();

        // Two winners, or a number given twice, are violations too. They are counted only for the reader.
        IsCorrect = violations.Count == 0 && problems.Count == 0;
        IsWell = IsCorrect && slowest <= FailoverLimit;
        Lines =
        [
            .. violations.Take(Shown),
            .. problems.Take(Shown),
            $"Calls: {Outcomes(calls)}; {swaps} compare-and-sets succeeded",
            $"Keys: {keys.Count}, not linearizable: {violations.Count}",
            $"Names: {winners.Count}, with one acknowledged winner: {winners.Count(static count => count == 1)}, "
                + $"with more: {winners.Count(static count => count > 1)}",
            $"Increments: {numbers.Count}, numbers given twice: {numbers.Count - numbers.Distinct().Count()}",
            $"Kills of one node: {failovers.Count}, writes resumed within {slowest.TotalSeconds:0.00} s "
                + $"(limit: {FailoverLimit.TotalSeconds:0} s)",
            $"Other problems: {problems.Count}",
            IsWell ? "Passed." : "FAILED.",
        ];
    }

    /// <summary>All was linearizable, and the cluster recovered from each fault, however long a failover took.</summary>
    public bool IsCorrect { get; }

    public bool IsWell { get; }

    public IReadOnlyList<string> Lines { get; }

    public static string Outcomes(IEnumerable<RecordedCall> calls)
    {
        var counts = calls.CountBy(static recorded => recorded.Call.Outcome).ToDictionary();
        var (notDone, unknown) = (counts.GetValueOrDefault(CallOutcome.NotDone), counts.GetValueOrDefault(CallOutcome.Unknown));
        return $"{counts.Values.Sum() - notDone - unknown} answered, {notDone} not done, {unknown} unknown";
    }
}

/// <summary>The history as JSON lines, as docs/reference/drill.md describes them.</summary>
internal static class HistoryFile
{
    public static void Write(IEnumerable<RecordedCall> calls, Stream file)
    {
        var line = new ArrayBufferWriter<byte>();
        foreach (var (key, node, sending, call) in calls.OrderBy(static recorded => recorded.Call.Start))
        {
            using var json = new Utf8JsonWriter(line);
            json.WriteStartObject();
            json.WriteString("key", key);
            json.WriteNumber("client", call.Client);
            json.WriteString("node", $"node-{node + 1}");
            json.WriteString("sent", NameOf(sending));
            json.WriteNumber("start", call.Start);
            json.WriteNumber("end", call.End);
            json.WriteString("op", NameOf(call.Kind));
            if (call.IfAbsent) json.WriteBoolean("ifAbsent", true);
            if (call.IfRevision is { } expected) json.WriteNumber("ifRevision", expected);
            if (call.Expires) json.WriteBoolean("expires", true);
            if (call.Value is not null) json.WriteString("value", call.Value);
            json.WriteString("outcome", NameOf(call.Outcome));
            if (call.Revision is { } revision) json.WriteNumber("revision", revision);
            json.WriteEndObject();
            json.Flush();
            file.Write([.. line.WrittenSpan, (byte)'\n']);
            line.ResetWrittenCount();
        }

        file.Flush();
    }

    private static string NameOf(Enum value) => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());
}
