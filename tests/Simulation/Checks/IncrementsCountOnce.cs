using System.Text.Json;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Workloads;

namespace OrleansKv.Simulation.Checks;

/// <summary>Counters are exact.</summary>
internal sealed class IncrementsCountOnce : ICheck
{
    public string Name => "increments-count-once";

    public string Promise =>
        "In the end a counter has every increment since its last delete that was acknowledged, however often it was sent, and of the "
        + "others each at most once. So has each strict read of a strong bucket, and each answer with the value, of those before it, "
        + "unless W replicas lost their data. Where nodes forget ids soon, one that was not acknowledged may count once for each home "
        + "replica.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var changes = history.Data.Where(static record => record.Action is DataAction.Increment or DataAction.Delete)
            .ToLookup(static record => record.Key);
        foreach (var final in history.FinalData.Where(final => changes.Contains(final.Key)))
        {
            var (all, number) = (changes[final.Key].ToList(), NumberOf(final));
            var wrong = final.Key.Key.StartsWith(DataRecord.OwnCounter, StringComparison.Ordinal)
                ? JudgeEach(history, all, number)
                : JudgeSum(history, all, number);
            if (wrong is not null) yield return (history.Healed, $"{final.Key.Bucket}/{final.Key.Key} is {number} in the end; {wrong}");
        }

        foreach (var read in history.Data.Where(static record => record.Count is not null))
        {
            if (history.LostAQuorum(read.Key, history.Plan.DataBuckets[read.Key.Bucket])) continue;
            var least = changes[read.Key].Count(record => record.Done <= read.Started || record == read);
            var most = MostOf(history, changes[read.Key].Where(record => record.Started <= read.Done));
            if (read.Count < least || read.Count > most)
                yield return (
                    read.Done!.Value, $"{read} returned {read.Count}; {least} increments had been acknowledged before it, and {most} sent");
        }
    }

    /// <summary>What is wrong with a counter on which all clients count by one, and that nobody deletes; null when nothing is.</summary>
    private static string? JudgeSum(History history, List<DataRecord> all, long number)
    {
        var (least, most) = (all.Count(static record => record.IsDone), MostOf(history, all));
        return number < least || number > most ? $"{least} increments were acknowledged, and {most} sent" : null;
    }

    /// <summary>The same for one that belongs to a client: two bits of the number tell how often each increment counted.</summary>
    private static string? JudgeEach(History history, List<DataRecord> all, long number)
    {
        var delete = all.FindLastIndex(static record => record.Action == DataAction.Delete);
        for (var i = 0; i < all.Count; i++)
        {
            if (all[i].Action == DataAction.Delete) continue;
            var (record, times) = (all[i], number / all[i].Amount & 3);
            // One that was not acknowledged when the delete began may come after it.
            var isKnown = record.IsDone && (delete < 0 || (all[delete].IsDone && (i > delete || record.Done <= all[delete].Started)));
            var (least, most) = !isKnown ? (0, MostOf(history, [record])) : i < delete ? (0, 0) : (1, 1);
            if (times < least || times > most)
                return $"{record}, which added {record.Amount}, counted {times} times, and not {least} to {most}";
        }

        return null;
    }

    private static int MostOf(History history, IEnumerable<DataRecord> records)
    {
        var ofUnknown = history.Plan.ForgetsSoon ? history.Plan.DataBuckets[DataClients.Counters].N : 1;
        return records.Where(static record => record is { Action: DataAction.Increment, Attempts: > 0 })
            .Sum(record => record.IsDone ? 1 : ofUnknown);
    }

    private static long NumberOf(FinalValue final)
    {
        if (final.Json.Length == 0) return 0;
        using var json = JsonDocument.Parse(final.Json);
        if (final.Key.Bucket != DataClients.Maps) return json.RootElement.GetInt64();
        return json.RootElement.TryGetProperty("visits", out var visits) ? visits.GetInt64() : 0;
    }
}
