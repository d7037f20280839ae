using System.Text;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Trips;

namespace OrleansKv.Client.Http;

/// <summary>Writes request targets: every byte of a bucket or a key that could mean something else in a path is encoded, and nothing is normalised away.</summary>
internal static class TargetWriter
{
    /// <summary>A time to live that is longer is written in seconds: the API takes nine digits.</summary>
    private const long MostUnits = 999_999_999;

    private static readonly UriCreationOptions AsWritten = new() { DangerousDisablePathAndQueryCanonicalization = true };

    public static Uri Object(
        string address, ObjectKey key, char quorumName, QuorumSize? quorum, TimeSpan? timeout, bool? sloppy, TimeSpan? ttl = null,
        string action = "", bool withValue = false, KvGetOptions? part = null)
    {
        var target = new StringBuilder(address).Append("/v1/buckets/").Append(Uri.EscapeDataString(key.Bucket)).Append("/keys/").Append(KeyOf(key.Key)).Append(action);
        var separator = '?';
        void Add(string name, string value)
        {
            target.Append(separator).Append(name).Append('=').Append(value);
            separator = '&';
        }

        if (quorum is { } size)
            Add(quorumName.ToString(), size.ToString());
        if (timeout is { } time)
            Add("timeout", string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:0}ms"));
        if (sloppy is { } isSloppy)
            Add("sloppy", isSloppy ? "true" : "false");
        if (ttl is { } life)
            Add("ttl", life == TimeSpan.Zero ? "none" : life == KeptTtl.Value ? KeptTtl.Text : TtlOf(life));
        if (withValue)
            Add("value", "true");
        foreach (var field in part?.Field ?? [])
            Add("field", Uri.EscapeDataString(field));
        if (part?.Element is { } element)
            Add("contains", Uri.EscapeDataString(element));
        if (part is { IsCount: true })
            Add("count", "true");
        if (part?.Limit is { } limit)
            Add("limit", limit.ToString(CultureInfo.InvariantCulture));
        if (part?.After is { } after)
            Add("after", Uri.EscapeDataString(after));
        return new Uri(target.ToString(), AsWritten);
    }

    public static Uri Touch(string address, ObjectKey key, TimeSpan ttl, KvTouchOptions options) =>
        Object(address, key, 'w', options.W, options.Timeout, options.Sloppy, ttl, "/touch");

    public static Uri Bucket(string address, string bucket, BucketProperties? written = null) => List(
        $"{address}/v1/buckets/{Uri.EscapeDataString(bucket)}",
        ("dead", written?.DeadNodes), ("discard", written?.DiscardSiblings == true ? "siblings" : null));

    public static Uri Buckets(string address, string? after, string? usage = null) =>
        List($"{address}/v1/buckets", ("after", after), ("usage", usage));

    public static Uri Usage(string address, string bucket) => List($"{address}/v1/buckets/{Uri.EscapeDataString(bucket)}/usage");

    public static Uri Keys(string address, string bucket, KvListOptions options, string? after, string? values = null) => List(
        $"{address}/v1/buckets/{Uri.EscapeDataString(bucket)}/keys",
        ("prefix", options.Prefix), ("after", after), ("limit", options.PageSize.ToString(CultureInfo.InvariantCulture)),
        ("values", values), ("from", options.From), ("to", options.To), ("reverse", options.Reverse ? "true" : null),
        ("wait", options.Wait > TimeSpan.Zero ? TtlOf(options.Wait) : null));

    public static Uri Append(string address, ObjectKey partition, bool isBatch, KvAppendOptions options) => List(
        Partition(address, partition) + (isBatch ? "/batch" : ""), ("expect", options.Expect?.ToString(CultureInfo.InvariantCulture)),
        ("ttl", options.Ttl is not { } ttl ? null : ttl == TimeSpan.Zero ? "none" : TtlOf(ttl)));

    public static Uri Trim(string address, ObjectKey partition, string? to) => List(Partition(address, partition), ("to", to));

    public static Uri Bulk(string address, string bucket, KvPutOptions? options) => List(
        $"{address}/v1/buckets/{Uri.EscapeDataString(bucket)}/keys",
        ("w", options?.W?.ToString()), ("sloppy", options?.Sloppy?.ToString().ToLowerInvariant()));

    public static Uri Values(string address, string bucket, string form) =>
        List($"{address}/v1/buckets/{Uri.EscapeDataString(bucket)}/keys", ("values", form));

    public static Uri Deletions(string address, string bucket) => List($"{address}/v1/buckets/{Uri.EscapeDataString(bucket)}/deletions");

    public static Uri Changes(string address, string bucket, KvWatchOptions options, TimeSpan wait) => List(
        $"{address}/v1/buckets/{Uri.EscapeDataString(bucket)}/changes",
        ("since", options.Since), ("prefix", options.Prefix), ("limit", options.PageSize.ToString(CultureInfo.InvariantCulture)),
        ("wait", TtlOf(wait)), ("values", options.WithValues ? "true" : null));

    public static Uri Transactions(string address) => List($"{address}/v1/transactions");

    public static Uri Trips(string address) => new(address + TripFormat.Path, AsWritten);

    public static Uri Ring(string address) => new($"{address}/v1/cluster/ring", AsWritten);

    /// <summary>A time to live of whole milliseconds, or of whole seconds when it is long, as the API reads it.</summary>
    public static string TtlOf(TimeSpan ttl) => ttl.TotalMilliseconds <= MostUnits
        ? string.Create(CultureInfo.InvariantCulture, $"{ttl.Ticks / TimeSpan.TicksPerMillisecond}ms")
        : ttl.TotalSeconds <= MostUnits ? string.Create(CultureInfo.InvariantCulture, $"{ttl.Ticks / TimeSpan.TicksPerSecond}s")
        : string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(ttl.TotalMinutes):0}m");

    private static string Partition(string address, ObjectKey partition) =>
        $"{address}/v1/buckets/{Uri.EscapeDataString(partition.Bucket)}/partitions/{KeyOf(partition.Key)}";

    private static Uri List(string path, params (string Name, string? Value)[] parameters)
    {
        var given = parameters.Where(static parameter => parameter.Value is { Length: > 0 }).Select(static parameter => $"{parameter.Name}={Uri.EscapeDataString(parameter.Value!)}");
        return new Uri(string.Join('?', new[] { path, string.Join('&', given) }.Where(static part => part.Length > 0)), AsWritten);
    }

    /// <summary>The dots of <c>.</c> and <c>..</c> are encoded too, for those on the way that resolve such segments.</summary>
    private static string KeyOf(string key) => key is "." or ".." ? key.Replace(".", "%2E", StringComparison.Ordinal) : Uri.EscapeDataString(key);
}
