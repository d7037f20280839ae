using OrleansKv.Client;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Plans;

namespace OrleansKv.Commands.Data.Buckets;

/// <summary>The keys and bytes of buckets, as <c>kv ls</c> shows them.</summary>
internal static class UsageList
{
    public static async Task ShowAsync(
        DataConsole console, IKvClient client, string? bucket, bool isJson, CancellationToken cancellationToken)
    {
        var all = bucket is null
            ? await client.ListBucketUsageAsync(cancellationToken).ToListAsync(cancellationToken)
            : [await client.GetBucketUsageAsync(bucket, cancellationToken)];
        if (all.Count == 0) return;
        var lines = isJson ? all.Select(static each => JsonSerializer.Serialize(each, JsonSerializerOptions.Web)) : TableOf(all);
        await console.WriteLineAsync(string.Join('\n', lines), cancellationToken);
        if (all.Exists(static each => each.IsPartial))
            await console.SayAsync("kv: no replica could count some key ranges, so the buckets may hold more.");
    }

    /// <summary>False if the cluster cannot count.</summary>
    public static async Task<bool> TryShowAsync(DataConsole console, IKvClient client, CancellationToken cancellationToken)
    {
        try
        {
            await ShowAsync(console, client, bucket: null, isJson: false, cancellationToken);
            return true;
        }
        catch (KvException exception) when (exception.Code is KvCodes.QuorumNotMet)
        {
            await console.SayAsync("kv: the sizes are not known: nodes are down.");
            return false;
        }
    }

    /// <summary>A long name is never wrapped, so that each bucket keeps its own line.</summary>
    private static IEnumerable<string> TableOf(List<KvBucketUsage> all)
    {
        List<string[]> rows = [["bucket", "keys", "size", "quota", "used"], .. all.Select(RowOf)];
        var widths = rows[0].Select((_, column) => rows.Max(row => row[column].Length)).ToArray();
        return rows.Select(row => string.Join("  ", row.Select((cell, i) => i == 0 ? cell.PadRight(widths[i]) : cell.PadLeft(widths[i]))));
    }

    private static string[] RowOf(KvBucketUsage usage)
    {
        var least = usage.IsPartial ? ">=" : "";
        var (quota, used) = usage.QuotaBytes is > 0 and { } most ? (PlanText.Bytes(most), $"{100 * usage.Bytes / most}%") : ("-", "-");
        var keys = FormattableString.Invariant($"{least}{usage.Keys:N0}");
        return [TerminalText.OneLine(usage.Bucket), keys, least + PlanText.Bytes(usage.Bytes), quota, used];
    }
}
