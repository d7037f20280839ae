using System.Text.Json.Serialization;
using OrleansKv.Membership;
using static System.FormattableString;

namespace OrleansKv.Client.Api.Cluster;

/// <summary>Why a node leaves its roles to others, as the API shows it; see <see cref="NodeCondition"/>.</summary>
/// <param name="Cause">Its sickness; null if it is only drained.</param>
/// <param name="Drained">An operator has drained it.</param>
/// <param name="HandedOver">No write depends on its roles any more.</param>
/// <param name="Since">When it gave them up.</param>
/// <param name="MeasuredSeconds">The latency for which it was called sick.</param>
/// <param name="UsualSeconds">The other nodes' latency at that time.</param>
/// <param name="Detail">The sickness in words, the same for <c>kv status</c> and the live page.</param>
internal sealed record ConditionDocument(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Cause,
    bool Drained,
    bool HandedOver,
    DateTimeOffset Since,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] double? MeasuredSeconds = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] double? UsualSeconds = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Detail = null)
{
    public static ConditionDocument Of(NodeCondition condition) => condition.Cause == Ailment.None
        ? new(null, condition.IsDrained, condition.Handover > 0, condition.Since)
        : new(
            EnumText.Of(condition.Cause), condition.IsDrained, condition.Handover > 0, condition.Since,
            Math.Round(condition.Measured.TotalSeconds, 6), Math.Round(condition.Usual.TotalSeconds, 6), DetailOf(condition));

    private static string DetailOf(NodeCondition condition)
    {
        var what = condition.Cause switch
        {
            Ailment.DiskWrites => "its disk writes slowly, or hangs",
            Ailment.DiskReads => "its disk reads slowly, or hangs",
            Ailment.Stalls => "it pauses, or its network loses packets",
            Ailment.Far => "it is far away",
            _ => "it is slow",
        };
        var usual = condition.Usual > TimeSpan.Zero ? $", against {TextOf(condition.Usual)} on other nodes" : "";
        return $"{what} ({TextOf(condition.Measured)}{usual})";
    }

    private static string TextOf(TimeSpan time) => time.TotalMilliseconds switch
    {
        < 1 and var milliseconds => Invariant($"{milliseconds:0.###} ms"),
        < 10 and var milliseconds => Invariant($"{milliseconds:0.#} ms"),
        < 1_000 and var milliseconds => Invariant($"{milliseconds:0} ms"),
        _ => Invariant($"{time.TotalSeconds:0.#} s"),
    };
}
