using System.Collections.Immutable;
using System.Text.Json.Serialization;
using OrleansKv.Ring;

namespace OrleansKv.Client.Api.Plans;

/// <summary>The plans as the API shows them.</summary>
/// <param name="RingVersion">The version of the ring.</param>
/// <param name="Plans">Those that are not over, and the last ones that are, the oldest first.</param>
internal sealed record PlansDocument(long RingVersion, ImmutableArray<PlanDocument> Plans)
{
    /// <summary>Makes the document of an answer.</summary>
    public static PlansDocument Of(RingPlanReply reply) => new(reply.RingVersion, [.. reply.Plans.Select(PlanDocument.Of)]);
}

/// <summary>A plan as the API shows it; see <see cref="RingPlanView"/>.</summary>
internal sealed record PlanDocument(
    string Id,
    RingPlanStatus Status,
    ImmutableArray<ChangeDocument> Changes,
    DateTimeOffset CreatedAt,
    DateTimeOffset? CommittedAt,
    DateTimeOffset? EndedAt,
    ImmutableArray<NodeGain> Nodes,
    double BalanceBefore,
    double BalanceAfter,
    double SpreadBefore,
    double SpreadAfter,
    int MovedReplicas,
    int LeastReplicas,
    long MovedBytes,
    double ExpectedSeconds,
    double LongestSeconds,
    int SettledRanges,
    ImmutableArray<RangeMoveView> Moving)
{
    /// <summary>Makes the document of a view.</summary>
    public static PlanDocument Of(RingPlanView view) => new(
        view.Plan.Id, view.Plan.Status, [.. view.Plan.Changes.Select(ChangeDocument.Of)], view.Plan.CreatedAt, view.Plan.CommittedAt, view.Plan.EndedAt, view.Nodes,
        view.BalanceBefore, view.BalanceAfter, view.SpreadBefore, view.SpreadAfter, view.MovedReplicas, view.LeastReplicas, view.MovedBytes, view.ExpectedSeconds, view.LongestSeconds,
        view.SettledRanges, view.Moving);
}

/// <summary>A change of the ring as the API shows it: as it may be sent again. What it does not name is left out.</summary>
internal sealed record ChangeDocument(RingChangeKind Change, string Node)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? By { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Weight { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Zone { get; init; }

    /// <summary>Makes the document of a change.</summary>
    public static ChangeDocument Of(RingChange change) => new(change.Kind, change.Node) { By = change.By, Weight = change.Weight, Zone = change.Zone };
}
