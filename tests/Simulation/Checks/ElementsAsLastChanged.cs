using System.Text.Json;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Workloads;

namespace OrleansKv.Simulation.Checks;

/// <summary>Sets have what was added and not removed.</summary>
internal sealed class ElementsAsLastChanged : ICheck
{
    public string Name => "elements-as-last-changed";

    public string Promise =>
        "In the end a set has an element, once, when its only writer last added it, and not when that last removed it. Not judged where "
        + "one of its operations was not acknowledged, nor where W home replicas lost their data.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        foreach (var final in history.FinalData)
        {
            if (history.LostAQuorum(final.Key, history.Plan.DataBuckets[final.Key.Bucket])) continue;
            var changes = history.Data.Where(
                record => record.Key == final.Key && record.Action is DataAction.Add or DataAction.Remove or DataAction.RemoveField);
            var elements = ElementsOf(final);
            foreach (var element in changes.GroupBy(static record => record.Text))
            {
                if (element.Any(static record => !record.IsDone)) continue;
                var (last, count) = (element.Last(), elements.Count(text => text == element.Key));
                if (count != (last.Action == DataAction.Add ? 1 : 0))
                    yield return (
                        last.Ended!.Value, $"{final.Key.Bucket}/{final.Key.Key} has {element.Key} {count} times in the end, after {last}");
            }
        }
    }

    /// <summary>The elements of a set, or of all sets in a map.</summary>
    private static List<string> ElementsOf(FinalValue final)
    {
        if (final.Json.Length == 0 || final.Key.Bucket is not (DataClients.Sets or DataClients.Maps)) return [];
        using var json = JsonDocument.Parse(final.Json);
        var sets = final.Key.Bucket == DataClients.Sets
            ? [json.RootElement]
            : json.RootElement.EnumerateObject().Select(static field => field.Value);
        return
        [
            .. sets.Where(static set => set.ValueKind == JsonValueKind.Array).SelectMany(static set => set.EnumerateArray())
                .Select(static element => element.GetString()!),
        ];
    }
}
