using System.Collections.Immutable;
using System.Globalization;
using OrleansKv.Admission.Load;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Access.Hot;

/// <summary>
/// Shows which keys are requested most at this front door. It counts only while somebody looks; keys are in this answer alone, and in no
/// log and no metric.
/// </summary>
internal sealed class HotKeysEndpoint(HotKeys hot, ProblemWriter problems)
{
    private const int MaxSeconds = 60;
    private const int MaxKeys = 100;

    /// <summary>GET: counts for some seconds, then answers.</summary>
    public async Task GetAsync(HttpContext context)
    {
        if (!TryParse(context.Request.QueryString.Value, out var seconds, out var limit))
            throw new BadInputException(
                $"seconds must be 1 to {MaxSeconds}, limit 1 to {MaxKeys}, and there are no other query parameters.");
        if (await hot.CountAsync(TimeSpan.FromSeconds(seconds), context.RequestAborted) is not { } look)
        {
            await problems.WriteAsync(
                context, ProblemKind.Overloaded, $"{HotKeys.MaxLooks} others look at the same time. Try again when they have ended.");
            return;
        }
        var keys = look.Top(limit).Select(
            entry => new HotKeyDocument(entry.Item.Bucket, entry.Item.Key, RateOf(entry.Most), RateOf(entry.Least)));
        await JsonText.WriteAsync(context, new HotKeysDocument(seconds, [.. keys]), ApiJson.Default.HotKeysDocument);

        double RateOf(long count) => Math.Round((double)count / seconds, 2);
    }

    private static bool TryParse(string? query, out int seconds, out int limit)
    {
        (seconds, limit) = (10, 20);
        var reader = new QueryReader(query);
        while (reader.Read())
        {
            if (!reader.TryDecodeValue(out var text, out _)
                || !int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value))
                return false;
            if (reader.Name is "seconds")
                seconds = value;
            else if (reader.Name is "limit")
                limit = value;
            else
                return false;
        }
        return seconds is >= 1 and <= MaxSeconds && limit is >= 1 and <= MaxKeys;
    }
}

/// <summary>The keys that were requested most.</summary>
/// <param name="Seconds">How long was counted.</param>
/// <param name="Keys">The keys, the most requested first.</param>
internal sealed record HotKeysDocument(int Seconds, ImmutableArray<HotKeyDocument> Keys);

/// <summary>A key that was requested often.</summary>
/// <param name="Bucket">Its bucket.</param>
/// <param name="Key">The key.</param>
/// <param name="PerSecond">Requests a second, at most.</param>
/// <param name="AtLeast">Requests a second, at least.</param>
internal sealed record HotKeyDocument(string Bucket, string Key, double PerSecond, double AtLeast);
