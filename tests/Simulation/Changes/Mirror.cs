using System.Text;
using OrleansKv.Changes;

namespace OrleansKv.Simulation.Changes;

/// <summary>A copy of a bucket, or of a prefix, that is built from the feed alone.</summary>
internal sealed class Mirror(string bucket, ChangesRequest first)
{
    public string Bucket => bucket;

    public ChangesRequest Request { get; private set; } = first;

    public bool IsFromNow { get; } = first.Since is not null;

    public SortedDictionary<string, string> Keys { get; } = new(StringComparer.Ordinal);

    /// <summary>What reads showed when the run was over; null before.</summary>
    public SortedDictionary<string, string>? Truth { get; set; }

    /// <summary>Each with the cursor that was sent.</summary>
    public List<(TimeSpan At, RequestError Error, string? Since)> Refusals { get; } = [];

    public List<(TimeSpan At, string Key)> Deliveries { get; } = [];

    public string TextOf(IEnumerable<ValueContent> values) => Request.WithValues
        ? string.Join(" & ", values.Select(static value => Encoding.UTF8.GetString(value.Value.AsSpan())).Order(StringComparer.Ordinal))
        : "a value";

    public void Apply(ChangePage page, TimeSpan at)
    {
        if (page.Error is { Code: not KvErrorCode.QuorumNotMet } error) Refusals.Add((at, error, Request.Since));
        if (page.Error?.Code == KvErrorCode.CursorExpired)
        {
            Keys.Clear();
            Request = Request with { Since = IsFromNow ? ChangesRequest.Now : null };
        }

        foreach (var change in page.Changes)
        {
            Deliveries.Add((at, change.Key));
            if (change.IsDeleted) Keys.Remove(change.Key);
            else Keys[change.Key] = TextOf(change.Versions);
        }
        if (page.Next is not null) Request = Request with { Since = page.Next };
    }
}
